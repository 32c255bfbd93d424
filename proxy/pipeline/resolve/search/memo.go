package search

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"rabbitonce/forward"
)

// memoRetention is how long a witness outlives the last replica that knows it.
const memoRetention = 30 * 24 * time.Hour

// memoNames returns the names of the memos, one for each witness. Another search gets other names, because it may cover
// other work. The server and the query's fixed text do not count: they can differ between replicas or hold secrets, and
// a corrected filter has to prove itself on the old witnesses.
func (s *Search) memoNames(cfg *forward.Config) []string {
	path, _, _ := strings.Cut(cfg.LookupURL, "?")
	if _, afterScheme, hasServer := strings.Cut(path, "://"); hasServer {
		_, path, _ = strings.Cut(afterScheme, "/")
	}

	if query, isSQL := s.transport.(*sqlTransport); isSQL {
		path = query.scope()
	}

	settings := append([]string{path, cfg.LookupText}, s.names...)
	digest := sha256.Sum256([]byte(strings.Join(settings, "\x00")))

	names := make([]string, maxWitnesses)
	for i := range names {
		names[i] = fmt.Sprintf("witness:%x:%d", digest[:8], i)
	}
	return names
}

// encode returns the text of a witness's memo: its time in Unix milliseconds, whether it was seen, and its terms.
func (s *Search) encode(w witness) string {
	return fmt.Sprintf("%d %t %s", w.at.UnixMilli(), w.seen, s.join(w.terms))
}

// decode reads a memo. It returns false for an empty or malformed one.
func (s *Search) decode(text string) (witness, bool) {
	fields := strings.Split(text, " ")
	if len(fields) != 2+len(s.names) {
		return witness{}, false
	}

	millis, err := strconv.ParseInt(fields[0], 10, 64)
	if err != nil {
		return witness{}, false
	}

	w := witness{terms: Terms{}, at: time.UnixMilli(millis), seen: fields[1] == "true"}
	for i, name := range s.names {
		w.terms[name] = fields[2+i]
	}
	return w, s.checkTerms(w.terms) == nil
}
