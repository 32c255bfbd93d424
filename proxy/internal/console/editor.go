package console

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
	"rabbitonce/proxy/internal/deadletters/letter"
)

// The values of editor.layout. With the layout "", the editor's text is the body.
const (
	layoutOneLine = "one-line" // the body is JSON on one line, and was indented for the editor
	layoutCRLF    = "crlf"     // the lines of the body end with \r\n
)

// editor holds a body as the text of a text area. The two can differ, because a browser changes line breaks and the
// page escapes invisible characters.
type editor struct {
	editable bool
	text     string // its lines end with \n
	layout   string // how to turn the text back into a body
}

// editorFor prepares a body for the text area. The result is not editable if the body is too large or binary, or if the
// round trip through the browser would change its meaning.
func editorFor(body deadletters.Body) editor {
	if body.Truncated || body.Format == letter.FormatHex {
		return editor{}
	}

	content := string(body.Content)
	isJSON := body.Format == letter.FormatJSON
	if !isJSON && hasMixedLineBreaks(content) { // a browser makes all line breaks alike, which is harmless only in JSON
		return editor{}
	}

	text := crlfToLF(content)
	layout := ""
	isOneLine := !strings.Contains(strings.TrimSpace(content), "\n")
	if isJSON && isOneLine {
		text = body.Text // indented
		layout = layoutOneLine
	} else if strings.Contains(content, "\r\n") {
		layout = layoutCRLF
	}

	// Only in JSON does an escape mean the same as the character that it replaces.
	escaped := escapeInvisible(text)
	escapesAreHarmless := isJSON && json.Valid([]byte(escaped))
	if escaped != text && !escapesAreHarmless {
		return editor{}
	}

	return editor{editable: true, text: escaped, layout: layout}
}

// editedBody returns the body that the editor's form has submitted, in the layout of the original body. It returns nil
// if the operator has not changed the text, so that the original bytes are sent.
func editedBody(form url.Values) []byte {
	text := crlfToLF(form.Get("body"))
	hasTextArea := form.Has("body")
	shownDigest := form.Get("shown")
	if !hasTextArea || digest(text) == shownDigest {
		return nil
	}

	switch form.Get("layout") {
	case layoutOneLine:
		var compact bytes.Buffer
		err := json.Compact(&compact, []byte(text))
		if err == nil { // invalid JSON is passed on as typed, and deadletters.Queue.Edit refuses it
			return compact.Bytes()
		}
	case layoutCRLF:
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}

	return []byte(text) // not nil, even if the text is empty
}

// digest returns the hash by which editedBody recognises an unchanged text.
func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// hasMixedLineBreaks reports whether some lines end with \r\n and others with \n alone.
func hasMixedLineBreaks(text string) bool {
	crlfCount := strings.Count(text, "\r\n")
	return crlfCount > 0 && crlfCount < strings.Count(text, "\n")
}

func crlfToLF(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

// escapeInvisible returns text as a page shows it.
func escapeInvisible(text string) string {
	var escaped strings.Builder
	_, _ = answer.EscapingWriter{To: &escaped}.Write([]byte(text))
	return escaped.String()
}
