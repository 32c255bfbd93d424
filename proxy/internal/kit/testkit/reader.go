package testkit

import "io"

// Reader is who reads a program's output. When that is nobody any more, as after `make demo | head`, Gone is called. The program
// has to ignore SIGPIPE: taken as an interrupt it would come for each socket, too, that the other side has closed.
type Reader struct {
	io.Writer
	Gone func()
}

// Write implements io.Writer.
func (r Reader) Write(p []byte) (int, error) {
	n, err := r.Writer.Write(p)
	if err != nil {
		r.Gone()
	}
	return n, err
}
