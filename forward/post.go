package forward

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

// post is one message on its way. It is used by one goroutine, for one message after another.
type post struct {
	client  *Client
	ctx     context.Context //nolint:containedctx // of the call that the post is for
	request *Request
	end     time.Time // there is no answer after that
	head    []byte    // request line and headers, and a small body
	rest    []byte    // a body that is not small
	refused bool      // by Permit
}

// over readies the post for another message.
func (p *post) over() {
	*p = post{client: p.client, head: p.head}
	p.client.posts.Put(p)
}

// send makes one request. again says that it failed only for want of a living
// connection: nothing was sent and a fresh connection may do.
func (p *post) send() (result Result, again bool) {
	c := p.client
	k := c.pool.take()
	if k == nil || !k.watch(p.ctx) {
		var unsent Result
		if k, unsent = p.connect(); k == nil {
			return unsent, false
		}
	}
	reused := k.used
	_ = k.SetDeadline(p.end) // one that fails says so when it is used
	p.afterLost(k.interrupt)
	result, began, reusable := p.exchange(k)
	switch held := p.afterLost(nil); {
	case !held || p.ctx.Err() != nil || !reusable: // it is interrupted, or will be
		k.abandon()
	case c.keepsNone:
		_ = k.Close()
	default:
		c.pool.put(k)
	}
	if reused && result.Status == 0 && !k.late { // the service has closed it
		c.pool.drop()
	}
	return result, !began && reused && p.ctx.Err() == nil && !p.refused
}

// connect opens a connection, or says why there is none.
func (p *post) connect() (*conn, Result) {
	dialing, cancel := context.WithDeadlineCause(p.ctx, p.end, ErrTimeout)
	defer cancel()
	p.afterLost(cancel)
	defer p.afterLost(nil)
	k, err := p.client.dial(dialing)
	switch {
	case err != nil && errors.Is(context.Cause(dialing), ErrTimeout):
		return nil, p.unsent(ErrTimeout)
	case err != nil:
		return nil, p.unsent(err)
	}
	if k.unread() || !k.watch(p.ctx) {
		k.abandon()
		return nil, p.unsent(errStale)
	}
	return k, Result{}
}

// afterLost is the lease's; a request without one is never cut off for it.
func (p *post) afterLost(f func()) (held bool) {
	return p.request.Lease == nil || p.request.Lease.AfterLost(f)
}

// admit tells whether the request may begin, or go on. It looks at the clock last: the process may have been stopped since the
// connection was told when the time is over.
func (p *post) admit() error {
	if p.ctx.Err() != nil {
		return context.Cause(p.ctx)
	}
	if p.request.Permit != nil {
		err := p.request.Permit()
		if p.refused = err != nil; p.refused {
			return err
		}
	}
	if !time.Now().Before(p.end) {
		return ErrTimeout
	}
	return nil
}

// unsent is the result of a request of which no byte has left.
func (p *post) unsent(err error) Result {
	return Result{Outcome: Unreachable, Err: p.failure("before the request was sent", err)}
}

// exchange sends the request on a connection and reads the answer. began says whether a byte may have left, reusable that the
// connection may carry another request.
//
// A write that fails later is no answer: the service may have given one before it closed (413 while the body is still being
// sent), and the reading finds out in either case.
func (p *post) exchange(k *conn) (result Result, began, reusable bool) {
	began, err := p.begin(k)
	if !began {
		return p.unsent(err), false, false
	}
	if err != nil || len(p.rest) == 0 {
		result, reusable = p.receive(k)
		return result, true, reusable && err == nil
	}
	// A service may answer while the body is still being sent, and take no more of it.
	wrote := make(chan error, 1)
	go func() {
		_, err := k.Write(p.rest)
		wrote <- err
	}()
	result, reusable = p.receive(k)
	_ = k.SetWriteDeadline(time.Unix(1, 0)) // no byte leaves any more
	return result, true, <-wrote == nil && reusable
}

// begin writes the beginning of the request, if the connection is not stale and the request may begin, and reports whether a byte of
// it may have left.
func (p *post) begin(k *conn) (began bool, err error) {
	if k.stale() {
		return false, errStale
	}
	if err := p.admit(); err != nil {
		return false, err
	}
	n, err := k.Write(p.head)
	k.used, k.room = true, maxAnswerHeader
	return err == nil || n > 0 || k.secure, err
}

// receive reads the answer to a request that has begun.
func (p *post) receive(k *conn) (result Result, reusable bool) {
	if status, excerpt, ok := k.plainAnswer(); ok {
		outcome, _ := classify(&p.client.table, status, nil, time.Time{})
		return Result{Outcome: outcome, Status: status, Excerpt: excerpt}, !k.unread()
	}
	response, err := k.answer()
	if err != nil {
		if k.late {
			err = os.ErrDeadlineExceeded
		}
		return Result{Outcome: Unknown, Err: p.failure("after the request began to be sent", &unquotedError{err})}, false
	}
	result, whole := p.answer(response)
	return result, whole && !response.Close && !k.unread()
}

// failure names the target and the moment. What ended the request says more than
// the broken connection that followed.
func (p *post) failure(when string, err error) error {
	ended := p.admit()
	switch {
	case ended != nil:
		err = ended
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = ErrTimeout
	}
	return p.client.hide(fmt.Errorf("post to %s: %s: %w", p.client.target, when, err))
}
