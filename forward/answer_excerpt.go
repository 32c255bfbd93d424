package forward

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"
	"sync"
	"unicode"

	"rabbitonce/forward/errorpage"
	"rabbitonce/forward/internal/readable"
	"rabbitonce/forward/internal/secret"
	"rabbitonce/forward/proxies"
)

// excerpt returns a copy of body for Result.Excerpt. The answer to a batch keeps its secrets, because it is yet to be
// judged: a key in its list may contain the same text.
func (p *post) excerpt(body []byte) []byte {
	if p.request.Batch != 0 {
		return append([]byte(nil), body...)
	}
	return p.redactedExcerpt(body)
}

// errorExcerpt is like excerpt, but condenses a long error page of the service for an operator. A proxy's page stays
// as it is, because its exact text names the proxy.
func (p *post) errorExcerpt(text []byte, origin Origin) []byte {
	if p.request.Diagnose || len(text) <= maxExcerpt || origin != FromService {
		return p.excerpt(text)
	}

	if errorpage.IsTraceback(text) { // its end is kept, and that cut could split a secret
		text = p.withoutSecrets(text, len(text))
	}
	return p.excerpt(errorpage.Condense(p.withShortStrings(text), maxExcerpt))
}

// withShortStrings brings the end of an application's long JSON answer into the excerpt. An ERP, for example, sends its
// traceback before its message. A handler usually begins with its message, which stays whole if the end is out of reach.
func (p *post) withShortStrings(text []byte) []byte {
	if p.request.Diagnose || p.request.Batch != 0 || len(text) <= maxExcerpt {
		return text
	}

	short := errorpage.ShortenStrings(p.withoutSecrets(text, len(text)), maxExcerpt) // a cut could split a secret

	callsApplication := p.client.config.LookupText != "" || p.client.config.Template != nil
	if len(short) > maxExcerpt && !callsApplication {
		return text
	}
	return short
}

// failTextExcerpt is like excerpt for a body that contains FORWARD_FAIL_TEXT. It shows the error, not the page before it.
func (p *post) failTextExcerpt(body []byte) []byte {
	if short := p.withShortStrings(body); bytes.Contains(short, p.client.failText) {
		body = short
	}

	if failTextAt := bytes.Index(body, p.client.failText); failTextAt > maxExcerpt/2 {
		body = body[failTextAt:]
	}
	return p.excerpt(body)
}

// redactedExcerpt returns as much of text as the request asks for, without secrets.
func (p *post) redactedExcerpt(text []byte) []byte {
	if p.request.Diagnose {
		return p.withoutSecrets(text, len(text))
	}
	return p.withoutSecrets(text, maxExcerpt)
}

// withoutSecrets returns a copy of at most limit bytes of text. It hides the client's secrets, and that of the report
// URL, which is its last path segment.
func (p *post) withoutSecrets(text []byte, limit int) []byte {
	if p.request.ReportURL != "" {
		text = bytes.ReplaceAll(text, []byte(path.Base(p.request.ReportURL)), []byte(secret.Mask))
	}
	return p.client.secrets.Excerpt(text, limit)
}

// Response returns what an operator needs of an answer that is no success: where a redirect points, and the text of a
// page or else the excerpt. Its first line is the best summary.
func (r Result) Response() []byte {
	text := r.Excerpt
	if r.PageText != "" {
		text = []byte(r.PageText)
	}
	if !is3xx(r.Status) {
		return text
	}

	heading := "redirect to " + cmp.Or(r.Location, "another page") + "\n"
	text = slices.Concat([]byte(heading), text)
	return bytes.TrimSpace(text[:min(len(text), maxExcerpt)])
}

// pageText returns Result.PageText for a body in UTF-8.
func (p *post) pageText(body []byte) string {
	page, isPage := errorpage.ParsePage(body[:min(len(body), maxAnswerBody)])
	excerptSuffices := len(body) <= maxExcerpt && !page.MarksError && !p.request.Diagnose
	if !isPage || excerptSuffices {
		return ""
	}

	text := p.withoutSecrets([]byte(strings.TrimSpace(page.Text)), maxExcerpt)
	return strings.ToValidUTF8(string(text), "")
}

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
	} else if page, isPage := errorpage.ParsePage(text[:min(len(text), maxAnswerBody)]); isPage {
		text = []byte(page.Text)
	}

	text = slices.Concat([]byte(answer.Header.Get("WWW-Authenticate")+" "), text)
	line := strings.ToValidUTF8(string(c.secrets.Excerpt(text, maxQuote)), "")

	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return strings.Join(words, " ")
}
