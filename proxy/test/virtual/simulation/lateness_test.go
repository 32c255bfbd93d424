//go:build long

package simulation

import (
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
)

const (
	lateFrom = 5 * time.Minute
	// noticeWithin is how long a replica may take to learn what another has done, or that a queue was purged.
	noticeWithin = time.Minute
	// calmAfter is how long after a failure the status may still warn of it: the longest pause before a retry, and a bit.
	calmAfter = 11 * time.Minute
)

// kindOfMessage is how the service treats a message.
type kindOfMessage struct {
	scheduled time.Duration // it is a task that is due this long after its first request
	failsFor  time.Duration // from when it is due
	failure   world.Reply
}

var kindsOfMessage = map[string]kindOfMessage{
	"good":         {},
	"task":         {scheduled: 12 * time.Minute},
	"failing task": {scheduled: 7 * time.Minute, failsFor: 4 * time.Minute, failure: world.Reply{Status: 500}},
	"flaky":        {failsFor: time.Minute, failure: world.Reply{Status: 500}},
	"failing":      {failsFor: 4 * time.Minute, failure: world.Reply{Status: 500}},
	"unavailable":  {failsFor: 8 * time.Minute, failure: world.Reply{Status: 503}},
	"limited":      {failsFor: 8 * time.Minute, failure: askToWait(20 * time.Second)},
}

const (
	deployStep = "deploy"
	purgeStep  = "purge the wait queues"
)

// latenessStep publishes messages of a kind, or is one of the steps above. Then it lets time pass.
type latenessStep struct {
	Action   string
	Messages int
	Minutes  int
}

// If work is late by five minutes, the status of some replica is not green. No replica calls work late that is not, and
// all are green when nothing has failed for a while. The service's own journal says what is late.
func TestTheStatusIsGreenOnlyWhileNothingIsLate(t *testing.T) {
	useSample(t)

	actions := append(slices.Sorted(maps.Keys(kindsOfMessage)), deployStep, deployStep, purgeStep)
	drawStep := rapid.Custom(func(t *rapid.T) latenessStep {
		return latenessStep{
			Action:   rapid.Permutation(actions).Draw(t, "actions")[0],
			Messages: oneOf(t, "messages", 1, 3, 12),
			Minutes:  oneOf(t, "minutes", 3, 1, 6),
		}
	})

	testseed.Check(t, func(draw *rapid.T) {
		replicas := oneOf(draw, "replicas", 1, 2)
		hasTraffic := oneOf(draw, "other traffic", true, false)
		steps := rapid.SliceOfN(drawStep, 2, 4).Draw(draw, "steps")

		var err error
		synctest.Test(t, func(t *testing.T) { err = newLatenessRun(t, replicas, hasTraffic).play(steps) })
		if err != nil {
			draw.Fatal(err)
		}
	})
}

// latenessRun is a queue whose broker, store and service are all reachable.
type latenessRun struct {
	*world.World
	replicas   []*world.Replica
	hasTraffic bool // a good message arrives before each look at the status
	published  int

	lastLate   time.Time // when some message was last late, or nearly
	staleUntil time.Time // until when purged messages may count as late

	mu          sync.Mutex
	dueAt       map[string]time.Time // of the unfinished messages that the service has seen
	lastFailure time.Time
}

func newLatenessRun(t *testing.T, replicas int, hasTraffic bool) *latenessRun {
	silent := func(string) *slog.Logger { return slog.New(slog.DiscardHandler) }
	options := world.Options{Log: silent, Environ: []string{world.Fails500}}
	r := &latenessRun{World: world.New(t, options), hasTraffic: hasTraffic, dueAt: map[string]time.Time{}}
	r.Declare(world.Queue, nil)
	r.Handle(r.answer)

	for i := range replicas {
		r.replicas = append(r.replicas, r.Start(fmt.Sprint("r", i)))
	}
	time.Sleep(time.Second)
	return r
}

func (r *latenessRun) answer(request world.Request) world.Reply {
	r.mu.Lock()
	defer r.mu.Unlock()

	name, _, _ := strings.Cut(request.ID, "-")
	kind := kindsOfMessage[name]
	if request.Earlier == 0 {
		r.dueAt[request.ID] = time.Now().Add(kind.scheduled)
	}

	switch sinceDue := time.Since(r.dueAt[request.ID]); {
	case sinceDue < 0:
		return askToWait(-sinceDue)
	case sinceDue < kind.failsFor:
		r.lastFailure = time.Now()
		return kind.failure
	default:
		delete(r.dueAt, request.ID)
		return world.Reply{Status: http.StatusNoContent}
	}
}

func (r *latenessRun) play(steps []latenessStep) error {
	const lookEvery = 30 * time.Second
	untilAllIsDone := latenessStep{Action: "good", Messages: 1, Minutes: 24}

	for _, step := range append(steps, untilAllIsDone) {
		r.act(step)

		for range time.Duration(step.Minutes) * time.Minute / lookEvery {
			if r.hasTraffic {
				r.publish("good", len(r.replicas))
			}
			time.Sleep(lookEvery)

			if err := r.judge(); err != nil {
				return fmt.Errorf("at %v, after %v: %w", r.Elapsed(), step, err)
			}
		}
	}
	return nil
}

func (r *latenessRun) act(step latenessStep) {
	switch step.Action {
	case deployStep:
		for i, replica := range r.replicas {
			replica.Stop()
			r.replicas[i] = replica.StartAgain()
		}
	case purgeStep:
		r.purge()
		r.Command("pause", world.Queue, "--all-replicas", "--for", "5s") // or the purged retries would be reported as missing
	default:
		r.publish(step.Action, step.Messages)
	}
}

func (r *latenessRun) publish(kind string, count int) {
	for range count {
		r.published++
		r.PublishTo(world.Queue, world.Message(fmt.Sprint(kind, "-", r.published)))
	}
}

// purge empties the wait queues. Other messages may refill them before the next count, and then hide the purge.
func (r *latenessRun) purge() {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, id := range purgeWaitQueues(r.World) {
		delete(r.dueAt, id)
		r.staleUntil = time.Now().Add(calmAfter)
	}
}

// lateness returns the age of the oldest unfinished message, and whether nothing has failed for calmAfter.
func (r *latenessRun) lateness() (oldest time.Duration, isCalm bool) {
	deadLetters := r.Broker.Messages(world.DeadLetterQueue)

	r.mu.Lock()
	defer r.mu.Unlock()

	for _, dead := range deadLetters {
		delete(r.dueAt, dead.ID)
	}
	for _, due := range r.dueAt {
		oldest = max(oldest, time.Since(due))
	}
	return oldest, oldest < noticeWithin && len(deadLetters) == 0 && time.Since(r.lastFailure) > calmAfter
}

// judge returns what is wrong with the replicas' status at this moment.
func (r *latenessRun) judge() error {
	oldest, isCalm := r.lateness()
	if oldest > lateFrom-noticeWithin {
		r.lastLate = time.Now()
	}

	var warnings []string
	for _, replica := range r.replicas {
		warnings = append(warnings, warningsOf(replica)...)
	}
	callsLate := slices.Contains(warnings, "late")

	// A rate limit's first answer cannot be told from a schedule, so its 20 seconds do not count.
	isLate := oldest > lateFrom+25*time.Second
	mayBeCalledLate := time.Since(r.lastLate) <= noticeWithin || time.Now().Before(r.staleUntil)
	isBraked := slices.Contains(warnings, "brake") // until that replica's next success

	switch {
	case isLate && len(warnings) == 0:
		return fmt.Errorf("work is late by %v, but the status is green", oldest)
	case callsLate && !mayBeCalledLate:
		return fmt.Errorf("the status says that work is late, but the oldest message is %v old", oldest)
	case isCalm && !isBraked && len(warnings) > 0:
		return fmt.Errorf("all is well, but the status warns of %v", warnings)
	}
	return nil
}
