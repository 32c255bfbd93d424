//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a record, a delayed message or a dead letter that one version writes and the other misreads.
func TestRollOut(t *testing.T) {
	t.Parallel()
	released, err := testkit.BuildCommit(t.Context(), testkit.ReleasedCommit)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = released.Remove() })
	for name, test := range map[string]func(*testing.T){
		"upgrade":           func(t *testing.T) { handOverVersions(t, released, shared.Binary) },
		"rollback":          func(t *testing.T) { handOverVersions(t, shared.Binary, released) },
		"jobs side by side": func(t *testing.T) { jobsBesideReleased(t, released) },
		"jobs at rollback":  func(t *testing.T) { rollBackWithJobs(t, released) },
		"refused letters":   func(t *testing.T) { rollBackWithRefusedLetters(t, released) },
		"side by side":      func(t *testing.T) { killMixedVersions(t, released, shared.Binary) },
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
	}
}

// rollOutEnv sends every retry through a wait queue.
var rollOutEnv = env{"RETRY_HOLD": "1s", "RETRY_BACKOFF": "5s", "RETRY_MAX_ATTEMPTS": "100", "FORWARD_TIMEOUT": "4s", "DEDUP_LEASE": "3s"}

// handOverVersions has one version leave a message in each state, and the other finish them.
func handOverVersions(t *testing.T, from, to *testkit.Binary) {
	actions := map[string]testkit.Action{
		"delayed": {Status: http.StatusInternalServerError}, "rejected": {Status: http.StatusBadRequest},
		"unknown": {Close: true}, "running": {Hang: true},
	}
	s := newStand(t, func(r testkit.Received) testkit.Action { return actions[r.Key] })
	first := s.startBinary(from, rollOutEnv, env{"FORWARD_ON_UNKNOWN": "deadletter"})
	s.Publish("done", "delayed", "rejected", "unknown")
	for id, fate := range map[string]string{"done": "done", "delayed": "parked", "rejected": "dead_letter", "unknown": "dead_letter"} {
		first.WaitLog("settled", "id", id, "fate", fate)
	}
	s.Publish("running")
	s.Begun("running", 1)
	first.MustKill()

	s.Service.Behave(nil)
	s.Publish("done")
	s.startBinary(to, rollOutEnv, env{"FORWARD_TIMEOUT": "", "DEDUP_LEASE": ""}) // only the killed replica's claim has to expire
	s.redriveAs(to)
	s.Answered("delayed", "rejected", "unknown", "running")
	s.Settled()
	s.Posts("done", 1)
	running := s.Posts("running", 2)
	s.Repeated(running[0], running[1])
	if s.Posts("rejected", 2)[1].Unknown || !s.Posts("unknown", 2)[1].Unknown {
		t.Error("of the dead letters, exactly the one with an unknown outcome must be flagged")
	}
	delayed := s.Service.Journal.ByKey("delayed")
	if last := delayed[len(delayed)-1]; last.Attempt == "1" || last.BodySHA256 != delayed[0].BodySHA256 {
		t.Errorf("the delayed message lost its attempts or its body: %+v", last)
	}
}

// killMixedVersions kills busy replicas and restarts them as either version. Some messages are published twice.
func killMixedVersions(t *testing.T, versions ...*testkit.Binary) {
	var repaired atomic.Bool
	s := newStand(t, func(r testkit.Received) testkit.Action {
		switch {
		case strings.HasSuffix(r.Key, "3") && r.Number == 1:
			return testkit.Action{Status: http.StatusInternalServerError}
		case strings.HasSuffix(r.Key, "7") && !repaired.Load():
			return testkit.Action{Status: http.StatusBadRequest}
		}
		return testkit.Action{Delay: 50 * time.Millisecond, Works: true}
	})
	replicas := []*replica{s.startBinary(versions[0], rollOutEnv), s.startBinary(versions[1], rollOutEnv)}
	var all []string
	for round, version := range []int{1, 0, 0, 1, 0, 1} {
		replicas[0].WaitConsuming()
		replicas[1].WaitConsuming()
		batch := fixture.IDs(fmt.Sprint("round", round), 30)
		all = append(all, batch...)
		s.Publish(slices.Concat(batch[:10], batch)...)
		s.Begun(batch[15], 1)
		replicas[round%2].MustKill()
		replicas[round%2] = s.startBinary(versions[version], rollOutEnv)
	}
	repaired.Store(true)
	worked := func(e testkit.Entry) bool { return !e.Worked.IsZero() }
	s.UntilEvery(fixture.SlowPoll, "all work is done", func() (bool, error) {
		slices.Reverse(versions)
		s.redriveAs(versions[0], "--limit", "10")
		posts := s.Service.Journal.Keys()
		left := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return slices.ContainsFunc(posts[id], worked) })
		return len(left) == 0, fmt.Errorf("not done: %v", left)
	})
	s.Emptied()
	for id, posts := range s.Service.Journal.Keys() {
		for _, repeat := range posts[slices.IndexFunc(posts, worked)+1:] {
			if !repeat.Unknown {
				t.Errorf("POST %d of %s repeats work without the flag", repeat.Number, id)
			}
		}
		if len(s.Service.Journal.Overlaps(id)) > 0 {
			t.Errorf("%s was worked on twice at once", id)
		}
	}
}

func (s *stand) redriveAs(binary *testkit.Binary, flags ...string) {
	s.Helper()
	s.Launch(binary, s.Settings(), append([]string{"redrive", s.Queue}, flags...)...).Exits(0)
}
