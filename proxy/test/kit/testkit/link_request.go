package testkit

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
)

// read returns the next chunk. Under WatchRequests it includes all of a batch, so that no fault hides a part of it from a watcher.
func (l *link) read(d Direction, buffer []byte) ([]byte, error) {
	from := l.ends[1-d]
	if !l.takeTurns || d != ToServer {
		n, err := from.Read(buffer)
		return buffer[:n], err
	}

	n, err := readPastKnock(from, buffer)
	if err != nil {
		return buffer[:n], err
	}
	rest := make([]byte, missingBody(buffer[:n]))
	more, err := io.ReadFull(from, rest)
	return append(buffer[:n], rest[:more]...), err
}

// readPastKnock reads a chunk. While that has only the first bytes of a POST, which version 0.13.0 sends ahead, it adds the next.
func readPastKnock(from io.Reader, buffer []byte) (int, error) {
	n, err := from.Read(buffer)
	for err == nil && (string(buffer[:n]) == "P" || string(buffer[:n]) == "PO") {
		var more int
		more, err = from.Read(buffer[n:])
		n += more
	}
	return n, err
}

// missingBody returns how many bytes a chunk lacks that begins with the whole head of a batch. Other requests are known by their head.
func missingBody(chunk []byte) int {
	head, body, _ := bytes.Cut(chunk, []byte("\r\n\r\n"))
	if !bytes.HasPrefix(head, []byte("POST ")) {
		return 0
	}
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(chunk)))
	if err != nil || request.Header.Get(batchHeader) == "" {
		return 0
	}
	return max(int(request.ContentLength)-len(body), 0)
}
