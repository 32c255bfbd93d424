package publishrequest

import (
	"net/http"
	"strings"
)

// IgnoredBesideKey returns the names, in lower case, of the headers that are unknown or that an Idempotency-Key overrides.
func IgnoredBesideKey(header http.Header) (names []string) {
	for name := range header {
		lower := strings.ToLower(name)
		if !describesMessage(lower) || lower == "rabbitmq-message-id" {
			names = append(names, lower)
		}
	}
	return names
}
