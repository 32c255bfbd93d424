package console

import (
	"net/url"
	"strings"
	"testing"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/deadletters/letter"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/republish"
)

// Each body goes into the editor, has "old" replaced, and comes back as a browser sends it.
func TestTheEditorChangesOnlyWhatWasTyped(t *testing.T) {
	const refused = "(no editor)"
	for body, want := range map[string]string{
		`{"a":"old","n":1.10,"big":12345678901234567890,"h":"<\u00e9>"}`: `{"a":"new","n":1.10,"big":12345678901234567890,"h":"<\u00e9>"}`,
		`{"a": "old"}`:                `{"a":"new"}`,
		"{\n\t\"a\": \"old\"\n}\n":    "{\n\t\"a\": \"new\"\n}\n",
		"{\"a\":\"old\u202e\"}":       `{"a":"new\u202e"}`,
		"\nold\n":                     "\nnew\n",
		"old\r\nline\r\n":             "new\r\nline\r\n",
		"old":                         "new",
		"old\r\nmixed\n":              refused,
		"old\x1b[2J":                  refused,
		"old\xff":                     refused,
		strings.Repeat("old ", 1<<17): refused,
	} {
		e := editorFor(letter.BodyOf(republish.ReadDeadLetter(&broker.Delivery{Body: []byte(body)}, func(id.Envelope) string { return "" })))
		send := func(text string) []byte {
			return editedBody(url.Values{"body": {strings.ReplaceAll(text, "\n", "\r\n")}, "layout": {e.layout}, "shown": {digest(e.text)}})
		}
		got := refused
		if e.editable {
			got = string(send(strings.ReplaceAll(e.text, "old", "new")))
			must.Equal(t, "untouched", []byte(nil), send(e.text))
			must.Equal(t, "emptied", []byte{}, send(""))
		}
		must.Equal(t, "body", want, got)
	}
}
