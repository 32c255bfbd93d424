package forward

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// overBothProtocols runs a test against one handler, over HTTP and over FastCGI.
func overBothProtocols(t *testing.T, name string, handler http.HandlerFunc, test func(t *testing.T, url string)) {
	t.Run(name+"/HTTP", func(t *testing.T) { test(t, newHTTPServer(t, handler).URL) })
	t.Run(name+"/FastCGI", func(t *testing.T) { test(t, newFastCGIServer(t, handler)) })
}

func answerWith(status int, headerLine, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		if name, value, found := strings.Cut(headerLine, ": "); found {
			w.Header().Set(name, value)
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func TestOnlyAnAnswerWithTheDoneTextSucceeds(t *testing.T) {
	for name, c := range map[string]struct {
		text         string
		status       int
		header, body string
		want         Outcome
	}{
		"in the body":            {"Saved", 200, "", strings.Repeat(" ", 60<<10) + "Saved", Done},
		"in Latin-1":             {"geprüft", 200, "", "gepr\xfcft", Done},
		"too late":               {"Saved", 200, "", strings.Repeat(" ", 64<<10) + "Saved", Unknown},
		"missing":                {"Saved", 200, "", "Log in", Unknown},
		"no body":                {"Saved", 204, "", "", Unknown},
		"with the fail text":     {"Saved", 200, "", "Saved Oops", Fail},
		"in an error":            {"Saved", 500, "", "Saved", Fail},
		"a listed error":         {"Saved", 409, "", "", Done},
		"Delivery-Action":        {"Saved", 200, "Delivery-Action: done", "", Done},
		"in the path":            {"/orders/", 302, "Location: http://app/orders/7", "", Done},
		"in the fragment":        {"#comment-", 302, "Location: /?from=/a#comment-7", "", Done},
		"in a parameter":         {"saved=1", 302, "Location: /?from=/a&saved=1", "", Done},
		"in a redirect's body":   {"/orders/", 302, "Location: /login", "/orders/", Unknown},
		"in the host":            {"/orders/", 302, "Location: http://orders/login", "", Unknown},
		"in the return address":  {"/orders/", 302, "Location: /login?a=1&next=/orders/new", "", Unknown},
		"in one without a name":  {"/orders/", 302, "Location: /login?/orders/new", "", Unknown},
		"in one that is encoded": {"orders", 302, "Location: /login?a=%2forders&b=%252Forders", "", Unknown},
	} {
		overBothProtocols(t, name, answerWith(c.status, c.header, c.body), func(t *testing.T, url string) {
			client := newTestClient(t, url, withInbox, func(cfg *Config) {
				cfg.StatusDone = Statuses{{200, 302}, {409, 409}}
				cfg.DoneText = c.text
				cfg.FailText = "Oops"
			})

			for range 2 { // a client's first answer never takes the fast path
				result := client.Post(t.Context(), &Request{})
				wantEqual(t, "outcome", c.want, result.Outcome)
				wantEqual(t, "blames the text", c.want == Unknown, result.Why == WhyNoDoneText)
			}
		})
	}
}
