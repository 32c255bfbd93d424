package dedup

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"testing"
	"time"
)

const (
	heldBySender  = 3
	heldByUnknown = 100
	heartbeatTime = 2 * time.Second
)

// listServer is as much of Redis as a list of senders needs, for virtual time.
type listServer struct {
	restoringBackend

	run       Server
	policy    string
	list      senderList
	canaries  map[string]bool
	isDown    bool
	dropReply bool // of the next change
	calls     int

	replicas []*Senders // those that live
}

func newListServer(run Server) *listServer {
	return &listServer{run: run, list: senderList{}, canaries: map[string]bool{}}
}

func (l *listServer) reach() error {
	l.calls++
	if l.isDown {
		return errors.New("connection refused")
	}
	return nil
}

func (l *listServer) keyPerPrimary(context.Context, func(int) string) ([]string, error) {
	return []string{"key"}, nil
}

func (l *listServer) countDisconnects() int64                          { return 0 }
func (l *listServer) syncPolicy(context.Context) string                { return l.policy }
func (l *listServer) describe(context.Context, string) (Server, error) { return l.run, l.reach() }

func (l *listServer) plantCanary(_ context.Context, _, name string) error {
	l.canaries[name] = !l.isDown
	return l.reach()
}

func (l *listServer) pinCanary(ctx context.Context, key, name string) error {
	return l.plantCanary(ctx, key, name)
}

func (l *listServer) hasCanary(_ context.Context, _, name string) (bool, error) {
	return l.canaries[name], l.reach()
}

func (l *listServer) changeSenders(_ context.Context, _ string, change sendersChange) (senderList, error) {
	earlier := maps.Clone(l.list)
	if err := l.reach(); err != nil || l.list[change.ifListed.name] != change.ifListed {
		return earlier, err
	}

	maps.Copy(l.list, change.restore)
	l.list[change.add.name] = change.add
	delete(l.list, change.remove)
	delete(l.list, "")

	if l.dropReply {
		l.dropReply = false
		return nil, io.EOF
	}
	return earlier, nil
}

// start returns a replica that has listed itself, which needs no wait.
func (l *listServer) start(t *testing.T, name string) *Senders {
	t.Helper()
	store := &Store{restorer: &restorer{backend: l, name: name, lists: map[string]*listing{}}}
	s := NewSenders(store, "rabbitonce", "orders", SenderOptions{Held: heldBySender, UnknownHeld: heldByUnknown})
	l.replicas = append(l.replicas, s)

	wantEqual(t, "the wait at the start", time.Duration(0), beat(t, s))
	return s
}

// beat makes one heartbeat, and returns how long requests must wait.
func beat(t *testing.T, s *Senders) time.Duration {
	t.Helper()
	unsavedFor, err := s.Keep(t.Context(), true)
	must(t, err)
	return max(0, unsavedFor)
}

func (l *listServer) kill(s *Senders) {
	l.replicas = slices.DeleteFunc(l.replicas, func(r *Senders) bool { return r == s })
}

// restart brings the server back with a list. The living replicas notice that, and write their claims again.
func (l *listServer) restart(list senderList) {
	time.Sleep(time.Millisecond)
	l.list, l.canaries, l.isDown = list, map[string]bool{}, false

	for _, s := range l.replicas {
		s.restorer.lostAt.Store(new(time.Now()))
		l.canaries[s.restorer.name] = true
	}
	time.Sleep(time.Millisecond)
}

// pass lets the living replicas make their heartbeats for a time.
func (l *listServer) pass(t *testing.T, d time.Duration, consuming bool) {
	t.Helper()
	for range d / heartbeatTime {
		time.Sleep(heartbeatTime)
		for _, s := range l.replicas {
			_, err := s.Keep(t.Context(), consuming)
			wantEqual(t, "the heartbeat has failed", l.isDown, err != nil)
		}
	}
}

func (l *listServer) names() []string { return slices.Sorted(maps.Keys(l.list)) }

// inDoubt returns how many redeliveries a replica would doubt.
func inDoubt(t *testing.T, s *Senders) int {
	t.Helper()
	held, err := s.countLostClaims(t.Context(), map[string]bool{})
	must(t, err)
	return held
}
