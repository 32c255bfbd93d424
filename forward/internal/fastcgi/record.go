package fastcgi

import (
	"encoding/binary"
	"io"
	"math"
)

// The types of records (specification, section 8).
const (
	typeBegin  = 1
	typeEnd    = 3
	typeParams = 4
	typeStdin  = 5
	typeStdout = 6
	typeStderr = 7
)

const (
	version       = 1
	requestID     = 1 // the only request of its connection
	roleResponder = 1
	headerSize    = 8
	endBodySize   = 8
	maxContent    = math.MaxUint16
)

// recordHeader starts every record (section 3.3).
type recordHeader struct {
	version       byte
	kind          byte
	requestID     uint16
	contentLength int
	paddingLength int
}

func parseRecordHeader(raw [headerSize]byte) recordHeader {
	return recordHeader{
		version:       raw[0],
		kind:          raw[1],
		requestID:     binary.BigEndian.Uint16(raw[2:]),
		contentLength: int(binary.BigEndian.Uint16(raw[4:])),
		paddingLength: int(raw[6]),
	}
}

// appendHeader appends the header of a record with length bytes of content.
func appendHeader(b []byte, kind byte, length int) []byte {
	return append(b,
		version,
		kind,
		0, requestID, // big endian
		byte(length>>8), byte(length),
		0, // no padding
		0, // reserved
	)
}

// appendBeginRecord appends the record that starts a request (section 5.1).
func appendBeginRecord(b []byte) []byte {
	body := []byte{
		0, roleResponder, // big endian
		0,             // flags: the connection is not kept
		0, 0, 0, 0, 0, // reserved
	}

	b = appendHeader(b, typeBegin, len(body))
	return append(b, body...)
}

// appendPair appends a parameter (section 3.4).
func appendPair(b []byte, name, value string) []byte {
	b = appendLength(b, len(name))
	b = appendLength(b, len(value))
	b = append(b, name...)
	return append(b, value...)
}

// appendLength appends the length of a name or value: one byte up to 127, otherwise four with the highest bit set.
func appendLength(b []byte, n int) []byte {
	const fourByteFlag = 1 << 31

	if n <= math.MaxInt8 {
		return append(b, byte(n))
	}
	return binary.BigEndian.AppendUint32(b, uint32(n)|fourByteFlag)
}

// stdoutReader extracts the stdout stream from the records of an answer, and copies the stderr stream to a writer.
type stdoutReader struct {
	in        io.Reader
	stderr    io.Writer
	began     bool  // a byte has arrived
	remaining int   // unread bytes of the current stdout record
	padding   int   // bytes to skip after the current record
	err       error // returned by every further Read
}

// Read returns the content of stdout records. It returns io.EOF only after the end record.
func (r *stdoutReader) Read(p []byte) (int, error) {
	for r.remaining == 0 && r.err == nil {
		r.err = r.nextRecord()
	}
	if r.err != nil {
		return 0, r.err
	}

	n, err := r.in.Read(p[:min(len(p), r.remaining)])
	r.remaining -= n
	r.err = r.wrapReadError(err)
	return n, r.err
}

// nextRecord advances to the next record. It leaves the content of a stdout record for Read, and consumes any other.
// After the end record it returns io.EOF.
func (r *stdoutReader) nextRecord() error {
	if _, err := io.CopyN(io.Discard, r.in, int64(r.padding)); err != nil {
		return r.wrapReadError(err)
	}

	var raw [headerSize]byte
	n, err := io.ReadFull(r.in, raw[:])
	if n > 0 {
		r.began = true
	}
	if err != nil {
		return r.wrapReadError(err)
	}

	header := parseRecordHeader(raw)
	if header.version != version || header.requestID != requestID {
		return ErrNotFastCGI
	}
	r.padding = header.paddingLength

	switch {
	case header.kind == typeStdout:
		r.remaining = header.contentLength
		return nil
	case header.kind == typeStderr:
		_, err = io.CopyN(r.stderr, r.in, int64(header.contentLength))
		return r.wrapReadError(err)
	case header.kind == typeEnd && header.contentLength == endBodySize:
		return r.readEnd()
	default:
		return ErrNotFastCGI
	}
}

// readEnd reads the body of the end record (section 5.5), and returns io.EOF if the server completed the request.
func (r *stdoutReader) readEnd() error {
	const requestComplete = 0

	var body [endBodySize]byte
	if _, err := io.ReadFull(r.in, body[:]); err != nil {
		return r.wrapReadError(err)
	}

	protocolStatus := body[4] // follows the exit status, which php-fpm does not set
	if protocolStatus != requestComplete {
		return ErrCutOff.because(errGivenUp)
	}
	return io.EOF
}

// wrapReadError turns an error of the connection, including io.EOF, into ErrCutOff or ErrNoAnswer. nil stays nil.
func (r *stdoutReader) wrapReadError(err error) error {
	if err == nil {
		return nil
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}

	if r.began {
		return ErrCutOff.because(err)
	}
	return ErrNoAnswer.because(err)
}
