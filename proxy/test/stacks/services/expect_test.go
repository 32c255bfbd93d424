//go:build stacks

package services

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// fate is what must become of a message, in all.
type fate struct {
	requests int      // that the service read whole
	works    int      // executions
	reason   string   // of its dead letter; empty: there is none
	statuses []string // of which its dead letter has one, when the reason is given; "" is none
}

// once is the fate of a message that meets no trouble.
var once = fate{requests: 1, works: 1}

// settled wants these fates, of the messages that were published and have another one than once. It ends the replica.
func (s *serverTest) settled(others map[string]fate) {
	s.Helper()
	wanted := map[string]fate{}
	letters := 0
	for id := range s.published {
		wanted[id] = once
		if other, ok := others[id]; ok {
			wanted[id] = other
		}
		if wanted[id].reason != "" {
			letters++
		}
	}
	s.Eventually("service has got all", func() error { return s.short(wanted) })
	found := s.letters(letters)
	s.finished(len(wanted) - letters)
	s.emptied()
	stories, err := s.host.journal.stories()
	s.Must(err)
	for id, want := range wanted {
		s.fateOf(s.published[id], want, stories[id], found[id])
	}
}

// finished waits until the replica counts this many messages as done.
func (s *serverTest) finished(n int) {
	s.Helper()
	s.awaitMetric(`rabbitonce_deliveries_total{outcome="done",queue=%q}`, n)
}

// ended waits until the replica counts this many messages as done or as dead letters.
func (s *serverTest) ended(n int) {
	s.Helper()
	s.Eventually("messages have ended", func() error {
		done := s.metric(`rabbitonce_deliveries_total{outcome="done",queue=%q}`)
		dead := s.metric(`rabbitonce_deliveries_total{outcome="dead_letter",queue=%q}`)
		if done+dead < float64(n) {
			return fmt.Errorf("%v done and %v dead of %d", done, dead, n)
		}
		return nil
	})
}

// awaitMetric waits until a sample is at least so much. format has a place for the queue.
func (s *serverTest) awaitMetric(format string, least int) {
	s.Helper()
	name := fmt.Sprintf(format, s.queue)
	s.Eventually(name, func() error {
		samples, err := s.replica.Metrics(s.Ctx)
		if err == nil && samples[name] < float64(least) {
			err = fmt.Errorf("%v of %d", samples[name], least)
		}
		return err
	})
}

// short says what is missing in the journal.
func (s *serverTest) short(wanted map[string]fate) error {
	stories, err := s.host.journal.stories()
	if err != nil {
		return err
	}
	var missing []error
	for id, want := range wanted {
		if got := stories[id]; len(got.requests) < want.requests || len(got.works) < want.works {
			missing = append(missing, fmt.Errorf("%s: %s", id, got))
		}
	}
	return errors.Join(missing...)
}

func (s *serverTest) fateOf(m message, want fate, got story, letters []amqp.Delivery) {
	s.Helper()
	if len(got.requests) != want.requests || len(got.works) != want.works {
		s.Errorf("%s: %s; want %d requests, %d executions", m.id, got, want.requests, want.works)
	}
	for i, request := range got.requests {
		s.whole(m, request)
		// As many attempts as requests: none was used for a connection that brought nothing.
		if request.Attempt != strconv.Itoa(i+1) || request.Unknown != (i > 0) {
			s.Errorf("%s: request %d says attempt %s, unknown %t", m.id, i+1, request.Attempt, request.Unknown)
		}
	}
	switch {
	case want.reason == "" && len(letters) > 0:
		s.Errorf("%s: %d dead letters, %v", m.id, len(letters), letters[0].Headers)
	case want.reason != "" && len(letters) != 1:
		s.Errorf("%s: %d dead letters, want one", m.id, len(letters))
	case want.reason != "":
		s.letterOf(m, want, letters[0])
	}
}

func (s *serverTest) letterOf(m message, want fate, got amqp.Delivery) {
	s.Helper()
	status := ""
	if value, ok := got.Headers["x-rabbitonce-status"]; ok {
		status = fmt.Sprint(value)
	}
	if got.Headers["x-rabbitonce-reason"] != want.reason || !slices.Contains(want.statuses, status) || string(got.Body) != m.body {
		s.Errorf("%s: dead letter with %d bytes, %v; want %d bytes, reason %s, status in %q",
			m.id, len(got.Body), got.Headers, len(m.body), want.reason, want.statuses)
	}
}

// letters waits for n dead letters and returns all there are, by ID.
func (s *serverTest) letters(n int) map[string][]amqp.Delivery {
	s.Helper()
	byID := map[string][]amqp.Delivery{}
	taken, err := s.client.Take(s.Ctx, s.dead, n)
	if n > 0 {
		s.Must(err)
	}
	for _, l := range taken {
		byID[l.MessageId] = append(byID[l.MessageId], l)
	}
	return byID
}

// emptied ends the replica gracefully and wants its queue to be empty then: whatever it had not acknowledged is back there,
// and a message that waits for its next attempt too. Then it wants no dead letter beyond those that were taken.
func (s *serverTest) emptied() {
	s.Helper()
	s.awaitLateCopies()

	s.Must(s.replica.Term())
	code, err := s.replica.Wait(s.Ctx)
	s.Must(err)
	must.Equal(s, "exit code", 0, code)
	s.Eventually("queue has no consumer", func() error {
		_, consumers, err := s.client.Depth(s.queue)
		if err == nil && consumers > 0 {
			err = fmt.Errorf("%d consumers", consumers)
		}
		return err
	})
	for _, queue := range []string{s.queue, s.dead} {
		left, err := s.client.Drain(queue)
		s.Must(err)
		for _, m := range left {
			s.Errorf("left in %s: %s, redelivered %t, %v", queue, m.MessageId, m.Redelivered, m.Headers)
		}
	}
}

// awaitLateCopies lets the replica settle its duplicates, if it has reported a failed move to a wait queue. The broker may have
// taken that copy too late, and then it returns behind the last of the work.
func (s *serverTest) awaitLateCopies() {
	s.Helper()
	failedMoves := s.replica.Logs.Find(func(l testkit.LogLine) bool {
		return l.Message() == "waiting" && l.Fields["part"] == "wait queues"
	})
	if len(failedMoves) == 0 {
		return
	}

	s.Eventually("late copies are settled", func() error {
		return errors.Join(s.isEmpty(s.queue+".wait.30s"), s.isEmpty(s.queue+".wait.5s"), s.isEmpty(s.queue))
	})
}

// isEmpty returns nil if a queue has no message, also none with a consumer, or does not exist.
func (s *serverTest) isEmpty(queue string) error {
	exists, err := s.client.Exists(queue)
	if !exists {
		return err
	}

	ready, unacknowledged, err := shared.Broker.QueueCounts(s.Ctx, queue)
	if ready+unacknowledged > 0 {
		return fmt.Errorf("%s has %d ready and %d unacknowledged", queue, ready, unacknowledged)
	}
	return err
}
