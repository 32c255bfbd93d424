package pipeline

import (
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/status"
)

// sentRequests are the requests of a queue that have no answer yet, for a person who wants to know which message hangs. The zero
// value is ready; it is safe for concurrent use.
type sentRequests struct {
	mu  sync.Mutex
	all []*Message
}

func (s *sentRequests) Begin(m *Message, at time.Time, attempt int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m.sent = status.InFlightRequest{Since: at, Attempt: attempt, Index: len(s.all)}
	s.all = append(s.all, m)
}

func (s *sentRequests) End(m *Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.all) - 1
	s.all[m.sent.Index] = s.all[last]
	s.all[m.sent.Index].sent.Index = m.sent.Index
	s.all[last], s.all = nil, s.all[:last]
}

// count is how many there are.
func (s *sentRequests) count() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(len(s.all))
}

// list has the oldest first.
func (s *sentRequests) List() []status.InFlightRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]status.InFlightRequest, len(s.all))
	for i, m := range s.all {
		all[i] = status.InFlightRequest{ID: m.logID(), Since: m.sent.Since.UTC(), Attempt: m.sent.Attempt}
	}
	slices.SortFunc(all, func(a, b status.InFlightRequest) int { return a.Since.Compare(b.Since) })
	return all
}

// oldest is when the first of them was sent; nil when there is none.
func (s *sentRequests) oldest() *time.Time {
	if all := s.List(); len(all) > 0 {
		return &all[0].Since
	}
	return nil
}
