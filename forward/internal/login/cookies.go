package login

import (
	"net/http"
	"slices"
	"strings"
	"time"
)

// cookiesOf returns the Cookie header that follows an answer. A login often sets a cookie twice, or deletes one.
//
// It splits Set-Cookie as browsers do (RFC 6265, 5.2). net/http drops names such as auth[id], and values with JSON.
func cookiesOf(header http.Header) string {
	var pairs []string

	for _, line := range header.Values("Set-Cookie") {
		pair, attributes, _ := strings.Cut(line, ";")
		name, value, hasValue := strings.Cut(pair, "=")
		name = strings.Trim(name, " \t")
		if !hasValue || name == "" || strings.ContainsFunc(pair, isControl) {
			continue
		}

		prefix := name + "="
		pairs = slices.DeleteFunc(pairs, func(earlier string) bool { return strings.HasPrefix(earlier, prefix) })
		if !deletesCookie(attributes) {
			pairs = append(pairs, prefix+strings.Trim(value, " \t"))
		}
	}
	return strings.Join(pairs, "; ")
}

// isControl reports whether a header cannot carry a character.
func isControl(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }

// deletesCookie reports whether the attributes of Set-Cookie end the cookie. Max-Age takes precedence (RFC 6265, 5.3).
func deletesCookie(attributes string) bool {
	cookie, err := http.ParseSetCookie("name=value;" + attributes)
	if err != nil {
		return false
	}
	return cookie.MaxAge < 0 || cookie.MaxAge == 0 && hasCome(cookie.Expires, time.Now())
}
