package e2e

import (
	"net/http"
	"strings"
)

// asks makes the stand's service answer lookups. The ID that a replica makes up at its start is answered 404.
func (s *stand) asks(status int) {
	s.service.Other(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/of/rabbitonce-") {
			http.NotFound(w, r)
			return
		}
		w.WriteHeader(status)
	})
}

// lookingUp are the settings of a replica that looks up.
func (s *stand) lookingUp() env {
	return env{
		"FORWARD_ON_UNKNOWN": "lookup", "FORWARD_LOOKUP_URL": s.service.URL + "/of/{id}",
		"FORWARD_TIMEOUT": "1s", "DEDUP_LEASE": "2s", "RETRY_BACKOFF": "100ms,300ms,900ms",
	}
}
