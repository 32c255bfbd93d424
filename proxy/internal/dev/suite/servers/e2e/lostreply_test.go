//go:build e2e

package e2e

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a claim whose reply was lost taken for another replica's when it is made again (the token ignored), which waits for an
// orphaned lease and then flags the message; a success that may be on record not recorded again, or the POST repeated because of it.
func TestLostReplyOfTheStore(t *testing.T) {
	t.Parallel()
	for operation, ids := range map[string][]string{"claim": {"a"}, "succeed": {"a", "b"}} {
		t.Run(operation, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			l := s.NewProxies()
			lost := l.Store.Barrier(testkit.ToClient, s.OnRecord(operation, "a"))
			s.start(l.Env)
			s.Publish("a")
			s.Must(lost.Wait(s.Ctx))
			if lost.Drop(); operation == "succeed" {
				s.Publish(ids...)
			}
			s.Answered(ids...)
			s.Settled()
			s.Once(ids...)
		})
	}
}
