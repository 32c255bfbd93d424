package e2e

import (
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a claim whose reply was lost taken for another replica's when it is made again (the token ignored), which waits for an
// orphaned lease and then flags the message.
func TestLostReplyOfAClaim(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	l := s.NewProxies()
	lost := l.Store.Barrier(testkit.ToClient, s.OnRecord("claim", "a"))
	s.start(l.Env)
	s.Publish("a")
	s.Must(lost.Wait(s.Ctx))
	lost.Drop()
	s.Answered("a")
	s.Settled()
	s.Once("a")
}

// Catches: a success that may be on record not recorded again, or the POST repeated because of it.
func TestLostReplyOfASuccess(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	l := s.NewProxies()
	lost := l.Store.Barrier(testkit.ToClient, s.OnRecord("succeed", "a"))
	s.start(l.Env)
	s.Publish("a")
	s.Must(lost.Wait(s.Ctx))
	lost.Drop()
	s.Publish("a", "b")
	s.Answered("a", "b")
	s.Settled()
	s.Once("a", "b")
}
