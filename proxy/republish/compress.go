package republish

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"rabbitonce/proxy/broker"
)

const (
	// sizeHeader marks a dead letter whose body was compressed, because the broker refused its size.
	sizeHeader     = HeaderPrefix + "uncompressed-size"
	encodingHeader = HeaderPrefix + "content-encoding"
	// maxBodySize is the highest max_message_size that RabbitMQ allows.
	maxBodySize = 512 << 20
)

var errWrongSize = errors.New("its size differs from " + sizeHeader)

// Compress returns a copy of d with a gzip body of less than room bytes, or nil if there is none. The content encoding says so, and
// a consumer that does not know the mark still sees a correct label. That rules out a body with an encoding of its own.
func Compress(d *broker.Delivery, room int) *broker.Delivery {
	plain := []string{"", "identity", "binary", "utf-8", "utf8"}
	if !slices.Contains(plain, strings.ToLower(d.ContentEncoding)) || d.Headers["compression"] != nil { // Celery's header
		return nil
	}
	var size byteCounter // measured first, because a growing buffer needs several times the memory
	if writeGzip(&size, d.Body); int(size) >= min(room, len(d.Body)) {
		return nil
	}
	body := bytes.NewBuffer(make([]byte, 0, size))
	writeGzip(body, d.Body)
	c := *d
	c.Body, c.ContentEncoding, c.Headers = body.Bytes(), "gzip", broker.Table{}
	maps.Copy(c.Headers, d.Headers)
	c.Headers[sizeHeader] = int64(len(d.Body))
	SetOrClear(c.Headers, encodingHeader, d.ContentEncoding)
	return &c
}

// IsCompressed reports whether d has a body that Compress made.
func IsCompressed(d *broker.Delivery) bool {
	return d.ContentEncoding == "gzip" && d.Headers[sizeHeader] != nil
}

// decompress undoes Compress in a copy. Any other message is returned as it is, and so is d with an error.
func decompress(d *broker.Delivery) (*broker.Delivery, error) {
	if !IsCompressed(d) {
		return d, nil
	}
	size, _ := d.Headers[sizeHeader].(int64)
	if size <= 0 || size > maxBodySize {
		return d, errWrongSize
	}
	if err := readGzip(io.Discard, d.Body, size); err != nil { // a header alone must not cause an allocation
		return d, err
	}
	body := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	if err := readGzip(body, d.Body, size); err != nil {
		return d, err
	}
	m := *d
	m.Body, m.Headers = body.Bytes(), maps.Clone(d.Headers)
	m.ContentEncoding, _ = d.Headers[encodingHeader].(string)
	delete(m.Headers, sizeHeader)
	delete(m.Headers, encodingHeader)
	return &m, nil
}

// Decompressed returns l with the original body for Redriven.
func (l DeadLetter) Decompressed() (_ DeadLetter, err error) {
	if l.original, err = decompress(l.original); err != nil {
		return l, fmt.Errorf("its compressed body is damaged, so publish the message again and delete this one: %w", err)
	}
	return l, nil
}

// writeGzip is for writers that cannot fail.
func writeGzip(to io.Writer, body []byte) {
	w := gzip.NewWriter(to)
	_, _ = w.Write(body)
	_ = w.Close()
}

func readGzip(to io.Writer, compressed []byte, size int64) error {
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return err
	}
	n, err := io.Copy(to, io.LimitReader(r, size+1))
	if err == nil && n != size {
		return errWrongSize
	}
	return err
}

type byteCounter int

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}
