// Package secret hides the credentials of requests in every text that is shown: errors, and what a service has answered.
//
// settings.go says which parts of a header or a URL are secrets, and a [Set] remembers them. It finds them in a text as
// it is (index.go), and after undoing the text's escapes (unescape.go). All other bytes of the text stay as they are.
//
// Judge an answer first, and hide secrets only in the copy that is shown. docs/3-run/security.md states the promise.
//
// Secrets are found in the escapes of JSON, URLs, forms, HTML and XML, up to two deep. Of the login's own answer, only
// the status, the error's code and a redirect's target without its query are shown.
//
// Beyond what that page lists, these are not hidden: the queue's name, the names of fields and elements, the path of a
// socket or a FastCGI script, and a token or cookie from before the last maxVersions sessions or versions of a file.
//
// An ordinary word has up to 15 characters, with no digit and no capital after the first. In a header, a query, a path
// or the login's body, it is hidden only as a password or a cookie, or if the header's or parameter's name suggests a
// secret, such as X-Api-Key. It is never hidden inside a longer word.
package secret

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
)

// Mask is shown in place of a secret.
const Mask = "***"

const (
	// maxVersions is how many lists of one source stay hidden. A slow request may still carry an earlier token.
	maxVersions = 16
	// maxGrowth is how many bytes two layers of escapes may make of one. A quote as \u0026\u0023x22\u003B has 21.
	maxGrowth = 36
)

// Set holds the secrets of one client. The zero value is empty. It is safe for concurrent use.
type Set struct {
	mu       sync.Mutex
	versions map[string][][]string // by source, oldest first
	index    atomic.Pointer[index]
}

// Remember adds the current secrets of a source, such as a setting or a session. They are given without escapes.
func (s *Set) Remember(source string, secrets ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.versions == nil {
		s.versions = map[string][][]string{}
	}

	count := len(s.versions[source])
	others := slices.DeleteFunc(s.versions[source], func(version []string) bool { return slices.Equal(version, secrets) })
	isNew := len(others) == count

	versions := append(others, slices.Clone(secrets))
	s.versions[source] = versions[max(0, len(versions)-maxVersions):]

	if isNew {
		s.reindexLocked()
	}
}

func (s *Set) reindexLocked() {
	var all []string
	for _, versions := range s.versions {
		all = append(all, slices.Concat(versions...)...)
	}
	s.index.Store(newIndex(all))
}

// Hide returns text with Mask in place of each secret.
func (s *Set) Hide(text string) string { return string(s.Excerpt([]byte(text), len(text))) }

// Excerpt returns a copy of the start of text, with at most limit bytes and without secrets. It reads only as far as a
// secret can reach that begins in the excerpt.
func (s *Set) Excerpt(text []byte, limit int) []byte {
	secrets := s.index.Load()
	if secrets == nil || secrets.longest == 0 || len(text) == 0 {
		return append([]byte(nil), text[:min(len(text), limit)]...)
	}

	kept := min(len(text), limit+secrets.longest) // a long token must not crowd out the error after it
	searched := min(len(text), kept+maxGrowth*secrets.longest)

	found := secrets.findEscaped(text[:searched], maxLayers)
	excerpt := mask(text[:kept], found)
	return excerpt[:min(len(excerpt), limit)]
}

// span is the position of a secret in a text.
type span struct {
	start int
	end   int
}

// mask returns a copy of text with one Mask for each group of overlapping spans. Spans may reach beyond the text.
func mask(text []byte, spans []span) []byte {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })

	masked := make([]byte, 0, len(text))
	position := 0
	for _, secret := range spans {
		if secret.start >= len(text) {
			break
		}

		if secret.start >= position {
			masked = append(masked, text[position:secret.start]...)
			masked = append(masked, Mask...)
		}
		position = max(position, secret.end)
	}

	return append(masked, text[min(position, len(text)):]...)
}
