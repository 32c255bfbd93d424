package forward

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/fcgi"
	"strings"
	"sync"
	"testing"
)

// serveSearch answers with the status and the number of bytes that the query names, as in ?q=200-10.
func serveSearch(w http.ResponseWriter, r *http.Request) {
	var status, size int
	if _, err := fmt.Sscanf(r.URL.Query().Get("q"), "%d-%d", &status, &size); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	w.WriteHeader(status)
	fmt.Fprint(w, strings.Repeat("x", size))
}

func TestASearchReturnsOnlyWholeAnswers(t *testing.T) {
	for scheme, serve := range map[string]func(net.Listener, http.Handler) error{"http": http.Serve, "fastcgi": fcgi.Serve} {
		t.Run(scheme, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)

			var serving sync.WaitGroup
			serving.Go(func() {
				err := serve(listener, http.HandlerFunc(serveSearch))
				if !errors.Is(err, net.ErrClosed) {
					t.Errorf("serve: %v", err)
				}
			})
			defer serving.Wait()
			defer listener.Close()

			script := scheme + "://" + listener.Addr().String() + "/app.php"
			client := newClient(t, Config{
				URL: script, HealthPath: "/me", OnUnknown: UnknownLookup, LookupURL: script + "?q={id}", LookupText: "[{id}]",
			})

			for query, want := range map[string]string{
				"200-1048576": "1048576 bytes, <nil>",
				"200-1048577": "exceeds 1 MiB",
				"404-9":       "0 bytes, <nil>",
				"206-9":       "status 206",
				"401-9":       "status 401",
			} {
				answer, err := client.Search(t.Context(), SearchTerms{"id": query})
				if got := fmt.Sprint(len(answer), " bytes, ", err); !strings.Contains(got, want) {
					t.Errorf("%s: %s, want %s", query, got, want)
				}
			}

			if finding, err := client.Lookup(t.Context(), "200-0"); finding != NotKnown {
				t.Errorf("a lookup has gone by the status of a search: %v, %v", finding, err)
			}
		})
	}
}

func TestOnlyAnIDWithOneSpellingIsPlain(t *testing.T) {
	for id, want := range map[string]bool{
		"order-1": true, "urn:a_b@c.d": true,
		"": false, "a/b": false, "a b": false, "a+b": false, "é": false, "5%": false, "-1": false, "..": false, "a\n": false,
		"sha256:00": false,
	} {
		wantEqual(t, id, want, SearchTerms{"id": id}.IsPlain("id"))
	}
}
