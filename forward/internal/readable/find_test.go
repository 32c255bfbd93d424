package readable

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
)

func pack(t testing.TB, contentEncoding, text string) string {
	var packed bytes.Buffer

	var writer io.WriteCloser = gzip.NewWriter(&packed)
	if contentEncoding == "deflate" {
		writer = zlib.NewWriter(&packed)
	}

	if _, err := io.WriteString(writer, text); err != nil {
		t.Fatal(err)
	}
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	return packed.String()
}

func TestFindInReturnsTheTextAndWhatFollows(t *testing.T) {
	var finder Finder

	for name, c := range map[string]struct{ charset, contentEncoding, body, text, want string }{
		"Cyrillic":              {"windows-1251", "", "> \xf1\xe1\xee\xe9 \xff", "сбой", "сбой я"},
		"Cyrillic, unlabeled":   {"", "", "> \xf1\xe1\xee\xe9", "сбой", ""},
		"UTF-8, mislabeled":     {"windows-1251", "", "> сбой я", "сбой", "сбой я"},
		"within a character":    {"utf-8", "", "שלום", "×", ""},
		"UTF-16":                {"utf-16", "", ">\x00n\x00o\x00!\x00", "no", "no!"},
		"deflate":               {"", "deflate", pack(t, "deflate", strings.Repeat("yes ", 99)+"failed!"), "failed", "failed!"},
		"not compressed at all": {"", "gzip", "it failed!", "failed", "failed!"},
		"after compressed data": {"", "gzip", pack(t, "gzip", "fine") + "failed!", "failed", "failed!"},
	} {
		header := http.Header{"Content-Type": {"text/html; charset=" + c.charset}, "Content-Encoding": {c.contentEncoding}}

		if got := finder.FindIn(header, []byte(c.body), []byte(c.text)); string(got) != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}

// FuzzFind holds the search of a stream to that of the whole text, however the stream is cut and packed.
func FuzzFind(f *testing.F) {
	f.Add("it failed", "failed", uint16(readSize-5))
	f.Add("faifailed", "failed", uint16(2*readSize-3))
	f.Add("faile", "failed", uint16(0))
	f.Add("\x1f\x8b", "x", uint16(0))

	f.Fuzz(func(t *testing.T, end, text string, padding uint16) {
		isASCII := !strings.ContainsFunc(text, func(r rune) bool { return r > '~' }) // and so has one spelling
		if text == "" || !isASCII || len(text) > maxFound {
			return
		}

		var finder Finder
		body := strings.Repeat(".", int(padding)) + end
		want := strings.Contains(body, text)

		for contentEncoding, sent := range map[string]string{"": body, "gzip": pack(t, "gzip", body), "deflate": pack(t, "deflate", body)} {
			header := http.Header{"Content-Encoding": {contentEncoding}}

			for _, in := range []io.Reader{strings.NewReader(sent), iotest.OneByteReader(strings.NewReader(sent))} {
				found := finder.Find(header, in, []byte(text))
				if want != (found != nil) || want && !bytes.HasPrefix(found, []byte(text)) {
					t.Errorf("with the encoding %q, found %.40q", contentEncoding, found)
				}
			}
		}
	})
}
