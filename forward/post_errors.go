package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// wrapSentError is wrapError for a request that was sent, and has no complete answer.
func (p *post) wrapSentError(ctx context.Context, err error) error {
	return p.wrapError(ctx, "after the request was sent", inPlainWords(err, "the connection closed without a complete answer"))
}

// wrapReadError is wrapError for a body that broke off.
func (p *post) wrapReadError(ctx context.Context, err error) error {
	return p.wrapError(ctx, "while the answer was read", inPlainWords(redactQuotes(err), "the connection closed"))
}

// inPlainWords gives the error of a closed connection this text. Timing decides whether the system reports an end or a
// reset, so both read alike. Other errors stay as they are.
func inPlainWords(err error, text string) error {
	isClosed := errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
	if !isClosed || isCertificateRefusal(err) {
		return err
	}
	return &redactedError{text: text, err: err}
}

// wrapError adds the target and the phase to err, and removes secrets. If the request was aborted or timed out, that
// reason replaces the connection error that it caused.
func (p *post) wrapError(ctx context.Context, phase string, err error) error {
	if reason := p.checkAllowed(ctx); reason != nil {
		err = reason
	} else if errors.Is(err, os.ErrDeadlineExceeded) {
		err = ErrTimeout
	}
	return p.client.redact(fmt.Errorf("post to %s: %s: %w", p.client.target, phase, err))
}
