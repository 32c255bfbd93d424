package forward

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
	"unicode/utf16"

	"rabbitonce/forward/internal/secret"
)

// escapers returns the ways in which frameworks write a text.
func escapers(t *testing.T) []func(string) string {
	inJSON := func(text string) string {
		quoted, err := json.Marshal(text)
		must(t, err)
		return string(quoted[1 : len(quoted)-1])
	}

	return []func(string) string{
		strings.Clone,
		url.PathEscape,
		url.QueryEscape,
		html.EscapeString,
		inJSON,
		func(text string) string { return strings.ReplaceAll(inJSON(text), "/", `\/`) },
		func(text string) string { return escapeSymbols(`\u%04X`, utf16.Encode([]rune(text))) },
		func(text string) string { return escapeSymbols(`\x%02x`, []byte(text)) },
		func(text string) string { return escapeSymbols("&#x%x;", []rune(text)) },
		strings.NewReplacer("&", "&amp;", `"`, "&quot;", "'", "&#039;", "ä", "&auml;", "]", "&#93;").Replace,
	}
}

func escapeSymbols[Unit byte | uint16 | rune](format string, units []Unit) string {
	var text strings.Builder
	for _, unit := range units {
		if 'a' <= unit && unit <= 'z' || '0' <= unit && unit <= '9' {
			text.WriteByte(byte(unit))
		} else {
			fmt.Fprintf(&text, format, unit)
		}
	}
	return text.String()
}

// awkwardText is full of escapes, whole and broken.
func awkwardText(draw *rand.Rand, pieces int) string {
	choices := strings.Split(`a|Z|7|+|/|=| |ä|€|😀|"|'|<|]|;|&|%|\|%41|\n|\u00|\ud83d|&amp;|&#`, "|")

	var text strings.Builder
	for range pieces {
		text.WriteString(choices[draw.IntN(len(choices))])
	}
	return text.String()
}

func TestExactlyTheSecretIsHiddenUnderAnyTwoEscapesAndAtAnyCut(t *testing.T) {
	draw := seededRand(t)
	escapes := escapers(t)

	for range 3000 {
		inner := escapes[draw.IntN(len(escapes))]
		outer := escapes[draw.IntN(len(escapes))]
		password := awkwardText(draw, draw.IntN(6)) + "k9q7x" + awkwardText(draw, draw.IntN(6))
		before := awkwardText(draw, draw.IntN(30)) + "(("
		after := "))" + awkwardText(draw, draw.IntN(30))

		var secrets secret.Set
		secrets.Remember("password", password)
		answer := before + outer(inner(password)) + after
		want := before + "***" + after

		if got := secrets.Hide(answer); got != want {
			t.Fatalf("%q in %q: got %q", password, answer, got)
		}

		limit := draw.IntN(len(answer))
		got := string(secrets.Excerpt([]byte(answer), limit))
		if !strings.HasPrefix(want, got) || len(got) > limit || len(got) < min(limit, len(before)) {
			t.Fatalf("%q in %q, cut at %d: got %q", password, answer, limit, got)
		}
	}
}

func TestARefusalShowsNoSecretWithoutATemplate(t *testing.T) {
	const echo = `Bearer token k9\u002BZq\/7Lm2Xw==, P\u00e4sswort-77x, PÃ¤sswort-77x, two%20words, sess-42, T0K3N9`

	overBothProtocols(t, "a refusal", answerWith(422, "", echo), func(t *testing.T, url string) {
		client := newTestClient(t, url, func(cfg *Config) {
			cfg.Headers = "Authorization: Bearer k9+Zq/7Lm2Xw==\nCookie: sid=sess-42\nX-Shop: id=\"T0K3N9\", v=1"
			cfg.HealthPath = "/me?p=P%C3%A4sswort-77x&phrase=two+words"
		})

		wantEqual(t, "the response", "Bearer token ***, ***, ***, ***, ***, ***", string(client.Post(t.Context(), &Request{}).Response()))
	})
}

func TestSettingsWithoutSecretsLeaveAnErrorAlone(t *testing.T) {
	const text = `<createOrderResponse> billing cannot create orders:17 in production: already 100%25 \u00e4 &amp; en-US, 2024-06-20`

	client, err := New(Config{
		URL: "http://app/hook?action=create", HealthPath: "/health?key=ready", Timeout: 1, Concurrency: 1, OnUnknown: UnknownRetry,
		Headers: "SOAPAction: createOrder\nX-Source: billing\nX-Env: production\nMessage-Key: {queue}:{id}\n" +
			"Accept-Language: en-US\nApi-Version: 2024-06-20",
	}, "orders")
	must(t, err)
	defer client.Close()

	wantEqual(t, "the error", text, client.Redact(text))
}

func TestAReplyAndTheListOfABatchKeepEveryByte(t *testing.T) {
	const list = `[{"key":"tenant-17/a","outcome":"done"}]`

	overBothProtocols(t, "a success", answerWith(200, "", list), func(t *testing.T, url string) {
		client := newTestClient(t, url, func(cfg *Config) { cfg.Headers = "X-Token: tenant-17" })

		wantEqual(t, "the reply", list, string(client.Post(t.Context(), &Request{KeepAnswer: true}).Answer.Body))
		wantEqual(t, "the list", list, string(client.Post(t.Context(), &Request{Batch: 1}).Excerpt))
	})
}

func TestShorteningAnAnswerLeavesNoPartOfASecret(t *testing.T) {
	token := strings.Repeat("Q7", 800)

	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	fmt.Fprint(writer, token, " has expired")
	must(t, writer.Close())

	for name, c := range map[string]struct {
		status       int
		header, body string
	}{
		"a long token":     {500, "", token + " has expired"},
		"a traceback":      {500, "", "Traceback (most recent call last):\n" + strings.Repeat("frame\n", 300) + token + " has expired"},
		"a page":           {500, "", "<html><p class=error>" + token + " has expired"},
		"a compressed 200": {200, "Content-Encoding: gzip", compressed.String()},
	} {
		server := newHTTPServer(t, answerWith(c.status, c.header, c.body))
		client := newTestClient(t, server.URL, func(cfg *Config) {
			cfg.Headers = "X-Token: " + token
			cfg.DoneText = "saved"
		})

		response := string(client.Post(t.Context(), &Request{}).Response())
		if strings.Contains(response, "Q7") || !strings.Contains(response, "*** has expired") {
			t.Errorf("%s: %q", name, response)
		}
	}
}

func TestTheLastSixteenTokensStayHidden(t *testing.T) {
	client := newTestClient(t, "http://sk_live_51:@app/hook")

	for version := range 17 {
		for range 20 { // the file is read again, although it has not changed
			must(t, client.setHeaders(fmt.Sprintf("X-Token: token%02d", version)))
		}
	}

	wantEqual(t, "the text", "token00 *** *** ***", client.Redact("token00 token01 token16 sk_live_51"))
}

func TestHidingSecretsReadsOnlyTheStartOfALongAnswer(t *testing.T) {
	var secrets secret.Set
	secrets.Remember("password", "hunter2")

	allocationsFor := func(echoes int) float64 {
		answer := bytes.Repeat([]byte(`hunter\u0032 `), echoes)
		return testing.AllocsPerRun(5, func() { secrets.Excerpt(answer, maxExcerpt) })
	}

	if short, long := allocationsFor(500), allocationsFor(50_000); long > 2*short {
		t.Errorf("%v allocations, but only %v for a hundredth of the answer", long, short)
	}
}

func BenchmarkHidingSecrets(b *testing.B) {
	answer := bytes.Repeat([]byte(`{"error":"value-17 is \"bad\" &amp; 100%25"}`), 1500)

	for _, count := range []int{20, 200, 2000} {
		var values []string
		for i := range count {
			values = append(values, fmt.Sprint("value-", i))
		}

		var secrets secret.Set
		secrets.Remember("template", values...)

		b.Run(fmt.Sprint(count), func(b *testing.B) {
			for b.Loop() {
				secrets.Excerpt(answer, maxExcerpt)
			}
		})
	}
}
