package sidecar

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"rabbitonce/proxy/internal/publishrequest"
	"rabbitonce/proxy/outbound"
)

// readBody waits for memory and reads the body. After a success the caller must release len(body) bytes.
func (p *Publishing) readBody(r *http.Request) (body []byte, waited time.Duration, failure *outbound.Failure) {
	reserved := r.ContentLength
	if failure = publishrequest.CheckSize(&p.cfg, reserved); failure != nil {
		return nil, 0, failure
	}
	if reserved < 0 { // chunked
		reserved = p.cfg.MaxBody
	}
	if !p.memory.TryAcquire(reserved) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(r.Context(), p.cfg.Timeout)
		defer cancel()
		if p.memory.Acquire(ctx, reserved) != nil {
			return nil, 0, outbound.Failf(outbound.NoRoom, "other requests used all memory for bodies (16 x PUBLISH_MAX_BODY) for PUBLISH_TIMEOUT")
		}
		waited = time.Since(began)
	}
	body, failure = p.readReserved(r)
	p.memory.Release(reserved - int64(len(body)))
	return body, waited, failure
}

func (p *Publishing) readReserved(r *http.Request) (body []byte, _ *outbound.Failure) {
	var err error
	if r.ContentLength < 0 {
		body, err = io.ReadAll(io.LimitReader(r.Body, p.cfg.MaxBody+1))
	} else {
		body = make([]byte, r.ContentLength)
		_, err = io.ReadFull(r.Body, body)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded): // either process may just have been suspended
		return nil, outbound.Failf(slowBody, "the body did not arrive in time: send it again, and check that Content-Length is right")
	case err != nil:
		return nil, outbound.Failf(outbound.Invalid, "the body is incomplete: %v", err)
	}
	if failure := publishrequest.CheckSize(&p.cfg, int64(len(body))); failure != nil {
		return nil, failure
	}
	return body, nil
}

// discardBody lets a client finish sending. Many read the answer only then, and would report a broken connection instead.
func (p *Publishing) discardBody(r *http.Request) {
	const maxExcess = 64 << 20
	if r.Header.Get("Expect") == "" { // a client that expects 100 Continue reads first
		_, _ = io.CopyN(io.Discard, r.Body, p.cfg.MaxBody+maxExcess)
	}
}
