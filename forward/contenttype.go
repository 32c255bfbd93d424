package forward

import (
	"bytes"
	"mime"
	"strings"
)

// AutoType is the value of FORWARD_CONTENT_TYPE that guesses the type from the body.
const AutoType = "auto"

// isMediaType reports whether s is a legal type/subtype, with optional parameters.
func isMediaType(s string) bool {
	typ, _, err := mime.ParseMediaType(s)
	return err == nil && strings.Contains(typ, "/") && isLegalValue(s)
}

// hasTypeAndSubtype is a check that does not allocate. It refuses values such as "json" or "utf-8".
func hasTypeAndSubtype(s string) bool {
	essence, _, _ := strings.Cut(s, ";")
	typ, subtype, _ := strings.Cut(essence, "/")
	return isPlainName(typ) && subtype != "" && isLegalValue(s)
}

// contentHeaders returns the Content-Type and the Content-Encoding ("" for none) of a message. fallback is FORWARD_CONTENT_TYPE.
func contentHeaders(contentType, contentEncoding string, body []byte, fallback string) (typ, encoding string) {
	typ = strings.Trim(contentType, " ")
	if !hasTypeAndSubtype(typ) {
		if typ = fallback; fallback == "" || fallback == AutoType {
			typ = guessType(body)
		}
	}
	if i := len(typ) - len("charset=utf8"); i > 0 && strings.EqualFold(typ[i:], "charset=utf8") {
		typ = typ[:i] + "charset=utf-8"
	}
	if contentEncoding == "" {
		return typ, ""
	}
	encoding, charset := parseContentEncoding(contentEncoding)
	if charset != "" && !strings.Contains(strings.ToLower(typ), "charset=") {
		typ += "; charset=" + charset
	}
	return typ, encoding
}

// parseContentEncoding reads the AMQP property. Publishers put a compression there, a character set, or both (Spring: "gzip, UTF-8").
func parseContentEncoding(property string) (encoding, charset string) {
	name := strings.ToLower(strings.TrimSpace(property))
	if i := strings.IndexAny(name, ",:"); i >= 0 {
		if name, charset = name[:i], webCharset(strings.TrimSpace(name[i+1:])); charset == "" {
			return "", ""
		}
	}
	switch name {
	case "gzip", "deflate", "br", "zstd", "identity":
		return name, charset
	}
	return "", webCharset(name)
}

// celeryEncoding returns the Content-Encoding for Celery's compression header, or "". Celery labels zlib data, which HTTP calls
// deflate, as application/x-gzip, so the first bytes decide (RFC 1950 and 1952).
func celeryEncoding(r *Request) string {
	switch compression, _ := r.Headers["compression"].(string); {
	case compression == "application/x-gzip" && bytes.HasPrefix(r.Body, []byte{0x1f, 0x8b}):
		return "gzip"
	case compression == "application/x-gzip" && bytes.HasPrefix(r.Body, []byte{0x78}):
		return "deflate"
	case compression == "application/x-brotli":
		return "br"
	case compression == "application/zstd":
		return "zstd"
	}
	return ""
}

func guessType(body []byte) string {
	switch {
	case startsLikeJSON(body):
		return "application/json"
	case isForm(body):
		return "application/x-www-form-urlencoded"
	}
	return "application/octet-stream"
}

var byteOrderMark = []byte("\xef\xbb\xbf")

func startsLikeJSON(body []byte) bool {
	body = bytes.TrimLeft(bytes.TrimPrefix(body, byteOrderMark), " \t\r\n")
	return len(body) > 0 && (body[0] == '{' || body[0] == '[')
}

// isForm reports whether a body is name=value pairs as a URL encoder writes them. Base64 with its padding is not.
func isForm(body []byte) bool {
	for pair := range bytes.SplitSeq(body, []byte("&")) {
		name, value, ok := bytes.Cut(pair, []byte("="))
		if !ok || len(name) == 0 || len(name)+1 == len(body) || !isFormText(name, "[]") || !isFormText(value, "!'(),/:@") {
			return false
		}
	}
	return true
}

func isFormText(text []byte, alsoAllowed string) bool {
	for _, c := range text {
		alphanumeric := 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9'
		if !alphanumeric && strings.IndexByte("%+-._~*", c) < 0 && strings.IndexByte(alsoAllowed, c) < 0 {
			return false
		}
	}
	return true
}
