package dedup

import (
	"context"
	"sync"
	"time"

	"rabbitonce/dedup/id"
)

// SucceedThen is Succeed for the holder of a lease, who goes on meanwhile. then is called once, with what Succeed would return, on a goroutine that
// it must not hold up; after the timeout, and up to a tenth later, that is context.DeadlineExceeded.
func (s *Store) SucceedThen(l *Lease, status int, fp id.Fingerprint, timeout time.Duration, then func(error)) {
	c := s.calls.Get().(*call)
	c.op, c.sent, c.finish = success(l.key, status, fp, l.retention), time.Now(), s.unattended.finish
	if !l.IsLost() {
		c.op.created = l.created
	}
	s.unattended.add(c, promise{then: then, until: c.sent.Add(timeout)}, timeout/10)
	if err := s.committer.submit(c); err != nil {
		s.unattended.end(c, err)
	}
}

// unattended are the calls that nobody waits for. It is safe for concurrent use.
type unattended struct {
	store  *Store
	finish func(*call) // how the committer ends one

	mu    sync.Mutex
	calls map[*call]promise
	watch bool // endLate will be called
}

// promise is who is told of a call, and until when.
type promise struct {
	then  func(error)
	until time.Time
}

func newUnattended(s *Store) *unattended {
	u := &unattended{store: s, calls: map[*call]promise{}}
	u.finish = func(c *call) {
		if u.end(c, c.err) { // else endLate has it
			*c = call{done: c.done}
			s.calls.Put(c)
		}
	}
	return u
}

func (u *unattended) add(c *call, p promise, pause time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.calls[c] = p
	u.watchLocked(pause)
}

// watchLocked has the calls looked at after a pause, again and again while there are any.
func (u *unattended) watchLocked(pause time.Duration) {
	if !u.watch && len(u.calls) > 0 {
		u.watch = true
		time.AfterFunc(pause, func() { u.endLate(pause) })
	}
}

// end tells of a call's end, unless somebody else does.
func (u *unattended) end(c *call, err error) bool {
	u.mu.Lock()
	p, some := u.calls[c]
	delete(u.calls, c)
	u.mu.Unlock()
	if !some {
		return false
	}
	if err = u.store.ended(&c.op, err); err == nil {
		_, err = c.answer.settlementOf(&c.op)
	}
	p.then(err)
	return true
}

// endLate ends the calls whose time is over. It takes them out first: one that ends meanwhile would be used again, and be somebody
// else's by the time it is cancelled here.
func (u *unattended) endLate(pause time.Duration) {
	late := map[*call]promise{}
	u.mu.Lock()
	for c, p := range u.calls {
		if !time.Now().Before(p.until) {
			late[c] = p
			delete(u.calls, c)
		}
	}
	u.watch = false
	u.watchLocked(pause)
	u.mu.Unlock()
	for c, p := range late {
		u.store.committer.cancel(c)
		p.then(u.store.ended(&c.op, context.DeadlineExceeded))
	}
}
