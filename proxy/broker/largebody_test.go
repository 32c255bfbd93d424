package broker

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"
)

func headerFrame(size int) []byte {
	payload := content(0, "")
	binary.BigEndian.PutUint64(payload[bodySizeAt:], uint64(size))
	return rawFrame(contentHeader, payload)
}

func tinyStore() *bodyStore { return newBodyStore(&Memory{large: 50, alone: 150, shared: 1 << 20}) }

// Catches: a body that is changed, swapped or cut, however it is divided into frames and reads.
func TestBodiesArriveWholeOrAreSkipped(t *testing.T) {
	const heartbeatFrame = 8
	rapid.Check(t, func(t *rapid.T) {
		var bodies [][]byte
		var sent []byte
		for _, size := range rapid.SliceOfN(rapid.IntRange(0, 200), 1, 8).Draw(t, "sizes") {
			body := rapid.SliceOfN(rapid.Byte(), size, size).Draw(t, "body")
			bodies, sent = append(bodies, body), append(sent, headerFrame(size)...)
			for part := range slices.Chunk(body, rapid.IntRange(1, 200).Draw(t, "frame")) {
				sent = slices.Concat(sent, rawFrame(heartbeatFrame, nil), rawFrame(contentBody, part))
			}
		}
		store, reader := tinyStore(), io.Reader(bytes.NewReader(sent))
		if rapid.Bool().Draw(t, "slow") {
			reader = iotest.OneByteReader(reader)
		}
		read, err := io.ReadAll(newFrameConn(readerConn{reader: reader}, store))
		if err != nil {
			t.Fatal(err)
		}
		next := func() (payload []byte) {
			payload = read[frameHeaderSize:][:binary.BigEndian.Uint32(read[3:])]
			read = read[frameHeaderSize+len(payload)+1:]
			return payload
		}
		for _, want := range bodies {
			var passed []byte
			for size := int(binary.BigEndian.Uint64(next()[bodySizeAt:])); len(passed) < size; {
				passed = append(passed, next()...)
			}
			got, size := store.redeem(passed)
			if skipped := size > store.memory.alone; int(size) != len(want) || skipped && got != nil || !skipped && !bytes.Equal(got, want) {
				t.Fatalf("got %x of %d bytes, want %x", got, size, want)
			}
		}
	})
}

func TestMalformedBodyFramesEndTheConnection(t *testing.T) {
	unterminated := rawFrame(contentBody, make([]byte, 60))
	unterminated[len(unterminated)-1] = 0
	for _, frame := range [][]byte{rawFrame(contentBody, make([]byte, 61)), unterminated} {
		conn := newFrameConn(readerConn{reader: bytes.NewReader(append(headerFrame(60), frame...))}, tinyStore())
		if _, err := io.ReadAll(conn); !errors.Is(err, errBodyFrame) || len(conn.partial) > 0 {
			t.Errorf("error %v, %d bodies kept", err, len(conn.partial))
		}
	}
}

func TestKeepAliveConnectionsSeeLargeBodiesAsEmpty(t *testing.T) {
	sent := append(headerFrame(minLargeBody), rawFrame(contentBody, make([]byte, minLargeBody))...)
	got, err := io.ReadAll(newFrameConn(readerConn{reader: bytes.NewReader(sent)}, bodyStoreFor(ForKeepAlive)))
	if err != nil || !bytes.Equal(got, headerFrame(0)) {
		t.Errorf("read %d bytes, error %v", len(got), err)
	}
}

// Catches: headers that take no room, or that are decoded although there is none; a delivery count that is skipped with them.
func TestHeadersCountAndAreSkipped(t *testing.T) {
	const count = "\x10x-delivery-countl\x00\x00\x00\x00\x00\x00\x00\x02"
	header := func(table string, length int) []byte {
		payload := binary.BigEndian.AppendUint64([]byte{0, 60, 0, 0}, uint64(length))
		payload = append(binary.BigEndian.AppendUint16(payload, 1<<13|1<<7), longText(table)...)
		return rawFrame(contentHeader, append(payload, "\x02id"...))
	}
	for name, table := range map[string]string{
		"one long":   "\x01aS" + string(longText(strings.Repeat("x", 100_000))) + count,
		"many short": strings.Repeat("\x01aV", 500) + count + strings.Repeat("\x01bV", 500),
	} {
		for _, body := range []string{"", "body"} {
			sent := header(table, len(body))
			if body != "" {
				sent = append(sent, rawFrame(contentBody, []byte(body))...)
			}
			store := newBodyStore(&Memory{large: minLargeBody, shared: 150_000, alone: 150_000})
			read, err := io.ReadAll(newFrameConn(readerConn{reader: bytes.NewReader(slices.Concat(sent, sent))}, store))
			if err != nil {
				t.Fatal(err)
			}
			for i, table := range []string{table, count} {
				rest, ok := bytes.CutPrefix(read, header(table, tokenSize))
				if !ok {
					t.Fatalf("%s, body %q: the header of message %d is not as expected", name, body, i)
				}
				got, size := store.redeem(rest[frameHeaderSize:][:tokenSize])
				if fits := i == 0; size < 90_000 || fits != (got != nil) || fits && string(got) != body {
					t.Errorf("%s, body %q: message %d has the size %d and the body %q", name, body, i, size, got)
				}
				read = rest[frameHeaderSize+tokenSize+1:]
			}
		}
	}
}
