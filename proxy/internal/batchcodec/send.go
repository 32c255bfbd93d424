package batchcodec

import (
	"context"
	"sync"

	"rabbitonce/forward"
)

// maxKeptBuffer keeps the copy of a very large message out of the pool.
const maxKeptBuffer = 1 << 20

// Poster sends one request, as [forward.Client] does.
type Poster interface {
	Post(ctx context.Context, r *forward.Request) forward.Result
}

// Sender is safe for concurrent use.
type Sender struct {
	Poster  Poster
	buffers sync.Pool // of *[]byte
}

// Send POSTs one or more messages. It returns what the answer would mean for a request without a list, and the result of each message.
// The request needs the permit of every message, and ends with the shortest timeout or the loss of any lease.
func (s *Sender) Send(ctx context.Context, messages []*forward.Request) (whole forward.Result, each []forward.Result) {
	buffer, _ := s.buffers.Get().(*[]byte)
	if buffer == nil {
		buffer = new([]byte)
	}
	*buffer = appendList((*buffer)[:0], messages)
	request := &forward.Request{
		Batch: len(messages), Body: *buffer, ContentType: "application/json", Diagnose: messages[0].Diagnose,
		Timeout: messages[0].Timeout, Lease: claims(messages), Permit: claims(messages).permit,
	}
	for _, m := range messages {
		request.Timeout = min(request.Timeout, m.Timeout)
	}
	whole = s.Poster.Post(ctx, request)
	if cap(*buffer) <= maxKeptBuffer {
		s.buffers.Put(buffer)
	}
	each = split(whole, messages)
	whole.Excerpt = excerpt(whole.Excerpt)
	return whole, each
}

// claims are those of the messages of one request.
type claims []*forward.Request

// AfterLost implements forward.Lease. f runs once for each lease that is lost.
func (c claims) AfterLost(f func()) (held bool) {
	held = true
	for _, m := range c {
		held = (m.Lease == nil || m.Lease.AfterLost(f)) && held
	}
	return held
}

func (c claims) permit() error {
	for _, m := range c {
		if m.Permit == nil {
			continue
		}
		if err := m.Permit(); err != nil {
			return err
		}
	}
	return nil
}
