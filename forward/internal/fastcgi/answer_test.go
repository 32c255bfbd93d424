package fastcgi

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func record(kind byte, content string) string {
	return string(appendHeader(nil, kind, len(content))) + content
}

var endRecord = record(typeEnd, "\x00\x00\x00\x00\x00\x00\x00\x00")

// interleave cuts both streams into records of random size, order and padding, and ends the answer.
func interleave(draw *rand.Rand, stdout, stderr string) string {
	var wire strings.Builder
	for streams := [2]string{stdout, stderr}; streams != [2]string{}; {
		i, padding := draw.IntN(2), draw.IntN(256)
		n := min(len(streams[i]), draw.IntN(1<<draw.IntN(17)))
		header := appendHeader(nil, typeStdout+byte(i), n)
		header[6] = byte(padding)
		wire.WriteString(string(header) + streams[i][:n] + strings.Repeat("p", padding))
		streams[i] = streams[i][n:]
	}
	return wire.String() + endRecord
}

func TestReadAnswer(t *testing.T) {
	whole := func(stdout string) string { return interleave(rand.New(rand.NewPCG(1, 2)), stdout, "") }
	for name, c := range map[string]struct {
		wire   string
		status int
		body   string
		err    error
	}{
		"no status":         {whole("A: b\r\n\r\nok"), 200, "ok", nil},
		"no headers":        {whole("\r\n"), 200, "", nil},
		"bare line feeds":   {whole("status:422\nno header\n\nno"), 422, "no", nil},
		"same status twice": {whole("Status: 503 Busy\r\nStatus: 503 Busy\r\n\r\n"), 503, "", nil},
		"wrong length":      {whole("Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\nok"), 200, "ok", nil},
		"two statuses":      {whole("Status: 200\r\nStatus: 500\r\n\r\n"), 0, "", ErrMalformed},
		"interim status":    {whole("Status: 100 Continue\r\n\r\n"), 0, "", ErrMalformed},
		"status in words":   {whole("Status: failed\r\n\r\n"), 0, "", ErrMalformed},
		"long status":       {whole("Status: 2000\r\n\r\n"), 0, "", ErrMalformed},
		"only the end":      {endRecord, 0, "", ErrMalformed},
		"endless headers":   {whole(strings.Repeat("A: b\r\n", maxHeader/6+1) + "\r\n"), 0, "", ErrMalformed},
		"nothing":           {"", 0, "", ErrNoAnswer},
		"end of stdout":     {record(typeStdout, "\r\nok") + record(typeStdout, ""), 200, "ok", ErrCutOff},
		"overloaded":        {record(typeStdout, "\r\n") + record(typeEnd, "\x00\x00\x00\x00\x02\x00\x00\x00"), 200, "", ErrCutOff},
		"short end":         {record(typeStdout, "\r\n") + record(typeEnd, ""), 200, "", ErrNotFastCGI},
		"another request":   {"\x01\x06\x00\x02\x00\x02\x00\x00\r\n" + endRecord, 0, "", ErrNotFastCGI},
		"an echo":           {record(typeBegin, "12345678") + endRecord, 0, "", ErrNotFastCGI},
		"HTTP":              {"HTTP/1.1 200 OK\r\n\r\n", 0, "", ErrNotFastCGI},
	} {
		a, err := ReadAnswer(strings.NewReader(c.wire), 100)
		if !errors.Is(err, c.err) || a.Status != c.status || c.status != 0 && string(a.Body) != c.body {
			t.Errorf("%s: status %d, body %q, error %v; want %d, %q, %v", name, a.Status, a.Body, err, c.status, c.body, c.err)
		}
	}
}

// However the output is cut into records, the answer is the same. Without its last byte, it is no answer.
func FuzzRecordsDoNotMatter(f *testing.F) {
	for seed := range uint64(40) {
		noise := strings.Repeat("PHP message: PHP Warning:  x; ", int(seed))
		f.Add(seed, "ok", noise)
		f.Add(seed, "", noise+"PHP message: PHP Fatal error:  Uncaught"+noise)
		f.Add(seed, strings.Repeat("x", int(seed*seed*50))+"<b>Parse error</b>:  y in <b>/a.php</b> on line <b>3</b>", "")
		f.Add(seed, " in a on line 1\nFatal error: "+noise, "")
		f.Add(seed, "\nFatal error: "+strings.Repeat(noise, 9)+" in /a.php on line 3\n", "")
	}
	f.Fuzz(func(t *testing.T, seed uint64, body, stderr string) {
		const limit = 200
		start := func(s string) []byte { return []byte(s[:min(len(s), limit)]) }
		fatal := func(s string, marks []string) []byte {
			for i := range len(s) {
				for _, mark := range marks {
					if strings.HasPrefix(s[i:], mark) {
						return []byte(s[i:])
					}
				}
			}
			return nil
		}
		want := Answer{201, http.Header{"A": {"b"}}, start(body), start(stderr), start(string(fatal(stderr, loggedFatals)))}
		if displayed := fatal(body, displayedFatals); len(want.Fatal) == 0 && reportEnd.Match(displayed) {
			want.Fatal = start(string(displayed))
		}
		draw := rand.New(rand.NewPCG(seed, 0))
		wire := interleave(draw, "Status: 201 Created\r\nA: b\r\n\r\n"+body, stderr)
		in := strings.NewReader(wire + "after the end")
		got, err := ReadAnswer([]io.Reader{in, iotest.OneByteReader(in)}[seed%2], limit)
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || err != nil || in.Len() != len("after the end") {
			t.Errorf("error %v, %d bytes left, answer (-want +got):\n%s", err, in.Len(), diff)
		}
		for _, n := range []int{len(wire) - 1, len(wire) - len(endRecord), 1 + draw.IntN(len(wire)-1)} {
			if _, err := ReadAnswer(iotest.DataErrReader(strings.NewReader(wire[:n])), limit); !errors.Is(err, ErrCutOff) {
				t.Errorf("%d of %d bytes: %v", n, len(wire), err)
			}
		}
	})
}

// Any bytes give a bounded answer, which is complete only after an end record, or a Problem.
func FuzzReadAnswer(f *testing.F) {
	f.Add([]byte(record(typeStderr, "PHP Fatal error:  x") + record(typeStdout, "Status: 404\r\n\r\nFile not found.\n") + endRecord))
	f.Add([]byte(record(typeStdout, "\n") + endRecord))
	f.Add([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
	f.Fuzz(func(t *testing.T, wire []byte) {
		in := bytes.NewReader(wire)
		a, err := ReadAnswer(in, 16)
		if max(len(a.Body), len(a.Stderr), len(a.Fatal)) > 16 {
			t.Errorf("kept too much: %+v", a)
		}
		if _, explained := errors.AsType[*Problem](err); explained {
			return
		}
		read := wire[:len(wire)-in.Len()]
		if err != nil || a.Status < 200 || len(read) < 16 || string(read[len(read)-16:][:6]) != endRecord[:6] || read[len(read)-4] != 0 {
			t.Errorf("status %d and error %v after %q", a.Status, err, read)
		}
	})
}
