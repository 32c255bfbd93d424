package forward

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
)

// repeatedToken is a BodyTemplate that repeats the header X-Token once for each byte of the message.
type repeatedToken struct{ afterRender func() }

func (r *repeatedToken) Render(_, message []byte, valueOf func(string) string) ([]byte, error) {
	defer r.afterRender()
	return bytes.Repeat([]byte(valueOf("request-header:x-token")), len(message)), nil
}

func (*repeatedToken) Placeholders() []string { return []string{"request-header:x-token"} }
func (*repeatedToken) ContentType() string    { return "text/plain" }
func (*repeatedToken) Secrets() []string      { return nil }

func TestABuiltBodyIsSentWithTheMethodAndTheHeadersThatItRead(t *testing.T) {
	describe := func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Errorf("read the request: %v", err)
		}

		tokens := strings.Count(string(body), r.Header.Get("X-Token"))
		_, _ = fmt.Fprintf(w, "%s %s %v %d", r.Method, r.Header.Get("Content-Type"), r.Header["Content-Encoding"], tokens)
	}

	for method, size := range map[string]int{"put": 1, "PATCH": maxSmallBody, "DELETE": 0} {
		overBothProtocols(t, method, describe, func(t *testing.T, url string) {
			template := &repeatedToken{}
			client := newTestClient(t, url, func(cfg *Config) {
				cfg.Method = method
				cfg.Template = template
				cfg.Headers = "X-Token: old"
			})
			template.afterRender = func() { must(t, client.setHeaders("X-Token: new")) }

			request := &Request{Body: make([]byte, size), ContentEncoding: "gzip", Headers: map[string]any{"compression": "application/zstd"}}
			for range 2 {
				result := client.Post(t.Context(), request)
				wantEqual(t, "the request", fmt.Sprintf("%s text/plain [] %d", strings.ToUpper(method), size), string(result.Excerpt))
			}

			if client.setHeaders("Cookie: a") == nil {
				t.Error("headers without the token were accepted")
			}
		})
	}
}

func TestAHugeValueIsNotEscapedForAURLOrAHeader(t *testing.T) {
	server := newHTTPServer(t, answerWith(http.StatusOK, "", ""))
	request := &Request{Message: sameValue(strings.Repeat("ü", 4<<20))}

	for path, want := range map[string]Outcome{"/{json:/a}": Reject, "/?a={json:/a}": Reject, "/": Done} {
		client := newTestClient(t, server.URL+path, func(cfg *Config) { cfg.Headers = "A: {json:/a}\nContent-Type: a/{json:/a}" })

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		result := client.Post(t.Context(), request)
		runtime.ReadMemStats(&after)

		wantEqual(t, path, want, result.Outcome)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 4<<20 {
			t.Errorf("%s took %d bytes", path, allocated)
		}
	}
}

type sameValue string

func (v sameValue) ValueAt(string) string { return string(v) }
