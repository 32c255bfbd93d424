package forward

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"
	"strings"

	"rabbitonce/forward/internal/readable"
)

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
func (p *post) pageText(status int, body []byte) string {
	page, isPage := readable.ParsePage(body[:min(len(body), maxAnswerBody)])
	excerptSuffices := len(body) <= maxExcerpt && page.Error == "" && !p.request.Diagnose
	if !isPage || excerptSuffices {
		return ""
	}

	// A refused form keeps its usual title, whereas the title of a server's error page names the exception.
	lines := []string{page.Error, page.Title, page.Text}
	if status >= http.StatusInternalServerError {
		lines = []string{page.Title, page.Error, page.Text}
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })

	text := p.redactedExcerpt([]byte(strings.Join(slices.Compact(lines), "\n")))
	return strings.ToValidUTF8(string(text[:min(len(text), maxExcerpt)]), "")
}
