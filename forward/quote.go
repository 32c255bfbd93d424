package forward

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"unicode"

	"rabbitonce/forward/internal/readable"
	"rabbitonce/forward/proxies"
)

// maxQuote limits the bytes of a quoted answer.
const maxQuote = 300

// Quotes are the beginnings of the service's failing answers, each as one line without the secrets of the settings.
// They are in no error, because they may hold the service's own secrets: show them only where Result.Excerpt may appear.
type Quotes struct {
	Health string // "" if the latest health check has passed, or its answer says nothing
	Search string // likewise
}

// quotes is safe for concurrent use.
type quotes struct {
	mu     sync.Mutex
	latest Quotes
}

// Quotes returns what the service has said to the latest health check and search.
func (c *Client) Quotes() Quotes {
	c.quotes.mu.Lock()
	defer c.quotes.mu.Unlock()

	return c.quotes.latest
}

func (q *quotes) setHealth(line string) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.latest.Health = line
}

func (q *quotes) setSearch(line string) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.latest.Search = line
}

// quote returns an answer's WWW-Authenticate and text as one line. A proxy's own page says no more than its status.
func (c *Client) quote(answer proxies.Answer) string {
	text, hadSource := withoutSourceCode(readable.Decode(answer.Header, answer.Body, maxAnswerBody))
	if c.seeksFailText(answer.Status) && !hadSource {
		found := new(readable.Finder).FindIn(answer.Header, answer.Body, c.failText)
		at := bytes.Index(text, c.failText)
		if isNearStart := at >= 0 && at <= maxQuote/2; found != nil && !isNearStart {
			text = found
		}
	}

	if proxies.IsStockPage(text) {
		text = nil
	} else if page, isPage := readable.ParsePage(text[:min(len(text), maxAnswerBody)]); isPage {
		text = []byte(page.Text)
	}

	text = slices.Concat([]byte(answer.Header.Get("WWW-Authenticate")+" "), text)
	line := strings.ToValidUTF8(string(c.secrets.Excerpt(text, maxQuote)), "")

	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return strings.Join(words, " ")
}
