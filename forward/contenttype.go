package forward

import (
	"bytes"
	"mime"
	"slices"
	"strings"
)

// AutoType is the value of FORWARD_CONTENT_TYPE that guesses the type from the body.
const AutoType = "auto"

// isMediaType reports whether s is a legal type/subtype, with optional parameters.
func isMediaType(s string) bool {
	typ, _, err := mime.ParseMediaType(s)
	return err == nil && strings.Contains(typ, "/") && isLegalValue(s)
}

// contentHeaders returns the Content-Type and the Content-Encoding ("" for none) of a message. fallback is FORWARD_CONTENT_TYPE.
func contentHeaders(contentType, contentEncoding string, body []byte, fallback string) (typ, encoding string) {
	typ = strings.Trim(contentType, " ")
	if !isLegalValue(typ) {
		if typ = fallback; fallback == "" || fallback == AutoType {
			typ = guessType(body)
		}
	}
	if contentEncoding == "" {
		return typ, ""
	}
	lower := strings.ToLower(strings.TrimSpace(contentEncoding))
	switch lower {
	case "gzip", "deflate", "br", "zstd", "identity":
		return typ, lower
	}
	if isCharset(lower) && !strings.Contains(strings.ToLower(typ), "charset=") {
		typ += "; charset=" + lower
	}
	return typ, ""
}

func guessType(body []byte) string {
	if body = bytes.TrimLeft(body, " \t\r\n"); len(body) > 0 && (body[0] == '{' || body[0] == '[') {
		return "application/json"
	}
	return "application/octet-stream"
}

var charsetPrefixes = []string{
	"utf", "us-ascii", "ascii", "iso-8859-", "iso8859", "latin", "windows-", "cp", "koi8", "big5", "gb", "euc-", "shift_jis", "iso-2022-",
}

// isCharset reports whether a lower-case content_encoding names a character set. Spring and Celery put UTF-8 there.
func isCharset(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' }) &&
		slices.ContainsFunc(charsetPrefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}
