package host

import (
	"io"
	"os"

	"golang.org/x/term"
)

// HasTerminal reports whether an operator can be asked, even if standard input is a pipe.
func (h Host) HasTerminal() bool {
	return isTerminal(h.Stdin()) || h.Input == nil && isTerminal(os.Stderr)
}

// OpenTerminal returns what the operator types. Call it only if [Host.HasTerminal].
func (h Host) OpenTerminal() (io.ReadCloser, error) {
	if isTerminal(h.Stdin()) {
		return io.NopCloser(h.Stdin()), nil
	}
	return os.Open("/dev/tty")
}

func isTerminal(stream io.Reader) bool {
	file, isFile := stream.(*os.File)
	return isFile && term.IsTerminal(int(file.Fd()))
}
