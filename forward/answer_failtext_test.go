package forward

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

const (
	refusal       = "Bestellung ungültig"
	latin1Refusal = "Bestellung ung\xfcltig"
)

func gzipped(t testing.TB, text string) string {
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)

	_, err := io.WriteString(writer, text)
	must(t, err)
	must(t, writer.Close())
	return packed.String()
}

// encodedPage is an answer with 200.
type encodedPage struct {
	contentType, contentEncoding, body string
	isStreamed                         bool
}

func (p encodedPage) serve(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", p.contentType)
	if p.contentEncoding != "" {
		w.Header().Set("Content-Encoding", p.contentEncoding)
	}
	if !p.isStreamed {
		w.Header().Set("Content-Length", strconv.Itoa(len(p.body)))
	}
	_, _ = io.WriteString(w, p.body) //nolint:errcheck // the client may hang up on a failure
}

// pagesWith returns pages that have a text in various encodings and places. latin1 is the same text in ISO-8859-1.
func pagesWith(t *testing.T, text, latin1 string) map[string]encodedPage {
	var numbers strings.Builder // they compress badly
	for i := range 50_000 {
		numbers.WriteString(strconv.Itoa(i * i))
	}

	const html = "text/html"
	return map[string]encodedPage{
		"UTF-8":                {html, "", text, false},
		"Latin-1":              {html + "; charset=ISO-8859-1", "", latin1, false},
		"Latin-1, mislabeled":  {html + "; charset=utf-8", "", latin1, false},
		"gzip":                 {html, "gzip", gzipped(t, text), false},
		"gzip of Latin-1":      {html, "gzip", gzipped(t, latin1), false},
		"across the start":     {html, "", strings.Repeat(".", maxAnswerBody-5) + text, true},
		"late":                 {html, "", progress() + text + progress(), true},
		"late in Latin-1":      {html, "", progress() + latin1, true},
		"late in a short gzip": {html, "gzip", gzipped(t, progress()+text), false},
		"late in a long gzip":  {html, "gzip", gzipped(t, numbers.String()+text), true},
	}
}

func TestTheFailTextIsFoundInAnyEncodingAndPlace(t *testing.T) {
	withFailText := func(c *Config) { c.FailText = refusal }

	for want, pages := range map[Outcome]map[string]encodedPage{
		Fail: pagesWith(t, refusal+": 7", latin1Refusal+": 7"),
		Done: pagesWith(t, "Bestellung gültig", "Bestellung g\xfcltig"),
	} {
		for name, page := range pages {
			t.Run(want.String()+"/"+name, func(t *testing.T) {
				for _, url := range []string{newHTTPServer(t, page.serve).URL, newFastCGIServer(t, page.serve)} {
					client := newTestClient(t, url, withFailText)

					// A client's first answer never takes the fast path. The command check asks for a diagnosis.
					for _, request := range []Request{{}, {}, {Diagnose: true}, {KeepAnswer: true}} {
						result := client.Post(t.Context(), &request)

						checkOutcome(t, result, want)
						if want == Fail && !bytes.HasPrefix(result.Response(), []byte(refusal+": 7")) {
							t.Errorf("%s: the response begins with %.40q", url, result.Response())
						}
					}
				}
			})
		}
	}
}

func TestCallsFindTheFailTextInAnyEncodingAndPlace(t *testing.T) {
	for name, page := range pagesWith(t, refusal, latin1Refusal) {
		t.Run(name, func(t *testing.T) {
			for _, url := range []string{newHTTPServer(t, page.serve).URL, newFastCGIServer(t, page.serve)} {
				cfg := Config{URL: url, LookupURL: url + "?q={id}", OnUnknown: UnknownLookup, FailText: refusal}

				if finding, err := newClient(t, cfg).Lookup(t.Context(), "7"); finding != NotKnown || !errors.Is(err, ErrFailText) {
					t.Errorf("%s: the lookup finds %v, with the error %v", url, finding, err)
				}

				cfg.LookupText = `"ref":"{id}"`
				cfg.HealthPath = healthByLookup
				client := newClient(t, cfg)

				_, err := client.Search(t.Context(), SearchTerms{"id": "7"})
				if page.contentEncoding == "" && !errors.Is(err, ErrFailText) || err == nil { // a search refuses compression
					t.Errorf("%s: the search has the error %v", url, err)
				}

				if client.Probe(t.Context()) == nil || !strings.HasPrefix(client.Quotes().Health, refusal) {
					t.Errorf("%s: the health check passes, or quotes %.40q", url, client.Quotes().Health)
				}
			}
		})
	}
}

func TestALateFailTextLeavesAJobAndARequestedOutcomeAlone(t *testing.T) {
	for action, want := range map[string]Outcome{"done": Done, "accepted": Accepted} {
		handler := func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set(actionHeader, action)
			encodedPage{body: progress() + "failed", isStreamed: true}.serve(w, r)
		}

		onBothProtocols(t, handler, func(t *testing.T, client *Client) {
			checkOutcome(t, client.Post(t.Context(), &Request{ReportURL: "http://sidecar/job"}), want)
		})
	}
}

func TestACompressedAnswerOfGigabytesIsNotUnpackedWhole(t *testing.T) {
	// The members of a gzip file unpack to one text. That the fail text at its end is missed shows that unpacking stopped.
	mebibyte := gzipped(t, strings.Repeat(".", 1<<20))
	page := encodedPage{contentEncoding: "gzip", body: strings.Repeat(mebibyte, 4<<10) + gzipped(t, "failed"), isStreamed: true}

	onBothProtocols(t, page.serve, func(t *testing.T, client *Client) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		result := client.Post(t.Context(), &Request{})
		runtime.ReadMemStats(&after)

		checkOutcome(t, result, Done)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 16<<20 { // with the server's copy of the 4 MiB
			t.Errorf("%d bytes were allocated", allocated)
		}
	})
}
