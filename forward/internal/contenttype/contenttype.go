// Package contenttype derives the Content-Type and Content-Encoding of a request from a message, whose publisher may
// have left them out, or written them in the way of its own language.
package contenttype

import (
	"bytes"
	"mime"
	"slices"
	"strings"

	"rabbitonce/forward/internal/ascii"
)

// IsValid reports whether s is a legal type/subtype, with optional parameters.
func IsValid(s string) bool {
	mediaType, _, err := mime.ParseMediaType(s)
	return err == nil && strings.Contains(mediaType, "/") && ascii.IsLegalValue(s)
}

// HasSubtype reports whether s looks like type/subtype, unlike "json" or "utf-8".
// It checks less than IsValid, but does not allocate.
func HasSubtype(s string) bool {
	mediaType, _, _ := strings.Cut(s, ";")
	mainType, subtype, _ := strings.Cut(mediaType, "/")
	return ascii.IsPlainName(mainType) && subtype != "" && ascii.IsLegalValue(s)
}

// Headers derives Content-Type and Content-Encoding ("" for none) from the AMQP properties of a message.
// fallback applies if the message has no valid type. If it is empty, the type is guessed from the body.
func Headers(amqpType, amqpEncoding string, body []byte, fallback string) (contentType, encoding string) {
	contentType = strings.Trim(amqpType, " ")
	if !HasSubtype(contentType) {
		contentType = fallback
		if fallback == "" {
			contentType = guessType(body)
		}
	}

	var charset string
	if amqpEncoding != "" {
		encoding, charset = parseContentEncoding(amqpEncoding)
	}

	return WithCharset(contentType, charset), encoding
}

// WithCharset adds charset to a content type that declares none. Whether added or declared, any other name for UTF-8
// becomes "utf-8", which is what servers expect.
func WithCharset(contentType, charset string) string {
	start, end := findCharset(contentType)
	declaresCharset := start < end
	if declaresCharset {
		declared := strings.Trim(contentType[start:end], `"`)
		if !strings.EqualFold(declared, "utf-8") && meansUTF8(contentType, declared) {
			return contentType[:start] + "utf-8" + contentType[end:]
		}
		return contentType
	}

	if charset == "" {
		return contentType
	}
	if meansUTF8(contentType, charset) {
		charset = "utf-8"
	}
	return strings.TrimRight(contentType, "; ") + "; charset=" + charset
}

// meansUTF8 reports whether charset should be sent as "utf-8". For JSON and forms that includes ASCII, a subset of
// UTF-8, because Express refuses these types with charset=us-ascii.
func meansUTF8(contentType, charset string) bool {
	charsetIs := func(name string) bool { return strings.EqualFold(name, charset) }
	if charsetIs("us-ascii") || charsetIs("ascii") {
		return isJSONOrFormType(contentType)
	}
	return slices.ContainsFunc([]string{"utf-8", "utf8", "utf_8", "utf8mb4", "utf-8-sig", "cp65001"}, charsetIs)
}

func isJSONOrFormType(contentType string) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	return IsJSONType(mediaType) || strings.EqualFold(strings.TrimSpace(mediaType), "application/x-www-form-urlencoded")
}

// IsJSONType reports whether a content type is application/json or one of its likes.
func IsJSONType(contentType string) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	mediaType = strings.TrimSpace(mediaType)

	suffixStart := len(mediaType) - len("json")
	return suffixStart >= 0 && strings.EqualFold(mediaType[suffixStart:], "json")
}

// findCharset returns the bounds of the charset parameter's value, including any quotes, or 0, 0 without that
// parameter. Unlike mime.ParseMediaType it does not allocate.
func findCharset(contentType string) (start, end int) {
	semicolon := strings.IndexByte(contentType, ';')
	for 0 <= semicolon && semicolon < len(contentType) {
		parameterStart := semicolon + 1
		parameterEnd := parameterStart + parameterLength(contentType[parameterStart:])

		name, value, _ := strings.Cut(contentType[parameterStart:parameterEnd], "=")
		if strings.EqualFold(strings.TrimSpace(name), "charset") {
			value = strings.TrimLeft(value, " \t")
			start = parameterEnd - len(value)
			end = start + len(strings.TrimRight(value, " \t"))
			return start, end
		}

		semicolon = parameterEnd
	}

	return 0, 0
}

// parameterLength returns the length of text up to the first semicolon outside quotes (RFC 9110, 5.6.6).
func parameterLength(text string) int {
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && quoted:
			i++ // skip the escaped character
		case c == ';' && !quoted:
			return i
		}
	}

	return len(text)
}

// parseContentEncoding splits the AMQP property content_encoding. Publishers put a compression there, a character set,
// or both (Spring: "gzip, UTF-8"). A result is "" if the property does not name it.
func parseContentEncoding(property string) (encoding, charset string) {
	name := strings.ToLower(strings.TrimSpace(property))

	if separator := strings.IndexAny(name, ",:"); separator >= 0 {
		charset = webCharset(strings.TrimSpace(name[separator+1:]))
		if charset == "" { // as in "gzip, br", where "gzip" alone would be wrong
			return "", ""
		}
		name = name[:separator]
	}

	switch name {
	case "gzip", "deflate", "br", "zstd", "identity":
		return name, charset
	}
	return "", webCharset(name)
}

// The first bytes of compressed data.
var (
	gzipMagic = []byte{0x1f, 0x8b}
	zlibMagic = []byte{0x78}
)

// CeleryEncoding returns the Content-Encoding for Celery's compression header, or "". Celery labels zlib data, which
// HTTP calls deflate, as application/x-gzip, so the first bytes decide (RFC 1950 and 1952). Its bzip2 and lzma get none.
func CeleryEncoding(headers map[string]any, body []byte) string {
	compression, _ := headers["compression"].(string)

	switch {
	case compression == "application/x-gzip" && bytes.HasPrefix(body, gzipMagic):
		return "gzip"
	case compression == "application/x-gzip" && bytes.HasPrefix(body, zlibMagic):
		return "deflate"
	case compression == "application/x-brotli":
		return "br"
	case compression == "application/zstd":
		return "zstd"
	}
	return ""
}
