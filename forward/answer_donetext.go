package forward

import (
	"bytes"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"rabbitonce/forward/internal/readable"
)

var (
	// returnAddress matches a parameter with a slash, as in /login?next=/orders/new, even if it is percent-encoded.
	returnAddress = regexp.MustCompile(`([?&])[^&#]*(?:/|%(?:25)*2[Ff])[^&#]*`)
	schemeAndHost = regexp.MustCompile(`^(?i:https?:)?//[^/?#]*`)
)

// lacksDoneText reports whether an answer with a status of success fails to confirm the work. An error status that
// counts as done, such as 409, needs no text.
func (c *Client) lacksDoneText(status int, header http.Header, body []byte) bool {
	if c.config.DoneText == "" || status >= http.StatusBadRequest {
		return false
	}
	if is3xx(status) {
		return !strings.Contains(searchedLocation(header), c.config.DoneText)
	}
	return !c.hasDoneText(header, body)
}

// hasDoneText reports whether FORWARD_DONE_TEXT is set, and is in the start of a body.
func (c *Client) hasDoneText(header http.Header, body []byte) bool {
	if c.config.DoneText == "" {
		return false
	}

	text := []byte(c.config.DoneText)
	return bytes.Contains(body, text) || bytes.Contains(readable.Decode(header, body, maxAnswerBody), text)
}

// searchedLocation returns the part of a redirect's Location that can confirm the work. It leaves out what a redirect
// to a login has too: http://orders/login?next=/orders/new must not match /orders/.
func searchedLocation(header http.Header) string {
	location := schemeAndHost.ReplaceAllString(header.Get("Location"), "")
	return returnAddress.ReplaceAllString(location, "$1")
}

// checkDoneText refuses settings under which FORWARD_DONE_TEXT cannot confirm any work.
func (c *Config) checkDoneText() []error {
	switch {
	case c.DoneText == "":
		return nil

	case c.Batches() || c.LongWork():
		return []error{errors.New("FORWARD_DONE_TEXT cannot be combined with FORWARD_BATCH or FORWARD_WORK_MAX, " +
			"where a list or a report confirms the work: unset it")}

	case hasPlaceholder(c.DoneText):
		return []error{errors.New("FORWARD_DONE_TEXT takes no placeholder, because error pages echo their input: " +
			"set a fixed text that only a success has")}

	case c.AllowsContent(), c.StatusDone.contains(http.StatusOK): // checkStatuses reports if another list overrides that 200
		return nil

	case !c.allowsRedirect():
		return []error{errors.New("FORWARD_DONE_TEXT needs an answer with a body or a Location, and FORWARD_STATUS_DONE lists none: " +
			"list the status of a success, such as 200 or 302, or unset the text")}

	case schemeAndHost.MatchString(c.DoneText) || returnAddress.MatchString(c.DoneText):
		return []error{errors.New("FORWARD_DONE_TEXT has a host or a parameter with a slash, which are skipped in a Location: " +
			"set another part of it, such as /orders/")}
	}
	return nil
}

func hasPlaceholder(text string) bool {
	parsed, _ := parseTemplate(text, sampleQueue, strings.Clone)
	return parsed.sample() != text
}

// allowsRedirect reports whether any redirect means done.
func (c *Config) allowsRedirect() bool {
	for status := http.StatusMultipleChoices; is3xx(status); status++ {
		if c.OutcomeOf(status) == Done {
			return true
		}
	}
	return false
}
