package readable

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
)

const (
	// maxUnpacked is how much of a compressed body is searched. Each byte of it can stand for a thousand.
	maxUnpacked = 32 << 20
	// maxFound is how much Find returns. That is far more than an excerpt, so that its end splits no secret in one.
	maxFound = 64 << 10
	// readSize is the least free space in the window before each read.
	readSize = 4 << 10
)

// Finder searches bodies of any length for a text, in constant memory. Its zero value is ready to use. It reuses its
// buffers, and so is not safe for concurrent use.
type Finder struct {
	window []byte // the latest bytes of the body
	packed bufio.Reader
	gzip   *gzip.Reader
}

// FindIn is like Find for a body in memory. It also finds plain text that follows compressed data.
func (f *Finder) FindIn(header http.Header, body, text []byte) []byte {
	if found := f.Find(header, bytes.NewReader(body), text); found != nil {
		return found
	}
	if at := bytes.Index(body, text); at >= 0 {
		return body[at:]
	}
	return nil
}

// Find searches a body for a text in UTF-8, whatever the body's compression and character set. It returns the text and
// what follows it in UTF-8, or nil. It may leave the end of the body unread, and takes a read error for that end.
func (f *Finder) Find(header http.Header, body io.Reader, text []byte) []byte {
	body = f.unpack(header.Get("Content-Encoding"), body)
	spellings := spell(text, header.Get("Content-Type"))

	overlap := 0 // a match may begin in so many bytes of the previous read
	for _, s := range spellings {
		overlap = max(overlap, len(s.text)-1)
	}

	f.window = slices.Grow(f.window[:0], overlap+readSize)
	for {
		filled := len(f.window)
		n, err := body.Read(f.window[filled:cap(f.window)])
		f.window = f.window[:filled+n]

		for _, s := range spellings {
			if at := bytes.Index(f.window, s.text); at >= 0 {
				return s.decode(io.MultiReader(bytes.NewReader(f.window[at:]), body))
			}
		}
		if err != nil {
			return nil
		}

		kept := f.window[max(0, len(f.window)-overlap):]
		f.window = append(f.window[:0], kept...)
	}
}

// unpack undoes gzip and deflate. A body that only claims to be compressed stays as it is.
func (f *Finder) unpack(contentEncoding string, body io.Reader) io.Reader {
	if contentEncoding == "" {
		return body
	}

	f.packed.Reset(body)
	start, err := f.packed.Peek(2)
	if err != nil {
		return &f.packed
	}

	var unpacked io.Reader
	switch name := strings.ToLower(contentEncoding); {
	case (name == "gzip" || name == "x-gzip") && startsGzip(start):
		unpacked, err = f.openGzip()
	case name == "deflate" && startsZlib(start):
		unpacked, err = zlib.NewReader(&f.packed)
	default:
		return &f.packed
	}
	if err != nil {
		return &f.packed
	}
	return io.LimitReader(unpacked, maxUnpacked)
}

func (f *Finder) openGzip() (io.Reader, error) {
	if f.gzip == nil {
		f.gzip = new(gzip.Reader)
	}
	return f.gzip, f.gzip.Reset(&f.packed)
}

// startsGzip reports whether two bytes are those that begin gzip (RFC 1952, 2.3.1).
func startsGzip(start []byte) bool { return string(start) == "\x1f\x8b" }

// startsZlib reports whether two bytes name the method deflate, and have the right check sum (RFC 1950, 2.2).
func startsZlib(start []byte) bool {
	return start[0]&0x0f == 8 && (int(start[0])<<8|int(start[1]))%31 == 0
}

// spelling is a text in one character set.
type spelling struct {
	text    []byte
	charset encoding.Encoding
}

// spell returns a text in each character set that Decode may choose for a body. The start of a long body does not tell
// which that is: it may be all ASCII.
func spell(text []byte, contentType string) []spelling {
	spellings := []spelling{{text, encoding.Nop}}

	charsets := []encoding.Encoding{declaredCharset(contentType)}

	// In Windows-1252, a text without any ASCII could match a part of a character in UTF-8.
	hasASCII := slices.ContainsFunc(text, func(b byte) bool { return b < utf8.RuneSelf })
	if hasASCII {
		charsets = append(charsets, charmap.Windows1252)
	}

	for _, charset := range charsets {
		if charset == nil {
			continue
		}

		encoded, err := charset.NewEncoder().Bytes(text) // fails if the character set lacks a letter
		isKnown := slices.ContainsFunc(spellings, func(s spelling) bool { return bytes.Equal(s.text, encoded) })
		if err == nil && !isKnown {
			spellings = append(spellings, spelling{encoded, charset})
		}
	}
	return spellings
}

// decode returns the start of a body with this spelling, in UTF-8.
func (s spelling) decode(body io.Reader) []byte {
	text, _ := io.ReadAll(io.LimitReader(s.charset.NewDecoder().Reader(body), maxFound)) //nolint:errcheck // any part will do
	return text
}
