package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
)

// explainWithin is how long messages may go unsent before the status must say why.
const explainWithin = 30 * time.Second

// obstacle is a fault that stops a queue.
type obstacle struct {
	cause   string        // the name of the notice that is true of it
	lingers time.Duration // how long after its end the process may still report it
	set     func(run *statusRun, on bool)
}

var obstacles = map[string]obstacle{
	"service down":  {"service", 10 * time.Second, func(r *statusRun, on bool) { r.SetDown(world.ServiceAddress, on) }},
	"broker down":   {"broker", 15 * time.Second, func(r *statusRun, on bool) { r.SetDown(world.BrokerAddress, on) }},
	"table down":    {"table", 10 * time.Second, func(r *statusRun, on bool) { r.SetDown(world.TableAddress, on) }},
	"store down":    {"store", 10 * time.Second, (*statusRun).setStore},
	"store hangs":   {"store", 10 * time.Second, (*statusRun).setStore},
	"memos refused": {"registration", 10 * time.Second, (*statusRun).setMemosRefused},
	"bad policy":    {"policy", 70 * time.Second, (*statusRun).setBadPolicy},
	"paused":        {"paused", time.Second, func(r *statusRun, on bool) { r.replica.SetPaused(on) }},
}

const restartStep = "restart"

// statusStep begins or ends an obstacle, or restarts the replica, and then lets time pass.
type statusStep struct {
	Change  string
	Seconds int
}

// Whenever ready messages go unsent for 30 seconds although no request is in flight, the status names a cause, and
// every cause that it names is true. Obstacles overlap, and the replica also starts in the middle of them.
func TestTheStatusNamesATrueCause(t *testing.T) {
	useSample(t)

	changes := append(slices.Sorted(maps.Keys(obstacles)), restartStep)
	drawStep := rapid.Custom(func(t *rapid.T) statusStep {
		return statusStep{rapid.Permutation(changes).Draw(t, "changes")[0], oneOf(t, "seconds", 50, 5, 100)}
	})

	testseed.Check(t, func(draw *rapid.T) {
		settings := oneOf(draw, "settings",
			"", "ORDERING=queue "+world.RetryUnknown, "FORWARD_WORK_MAX=1h", "DEDUP_ON_STORE_DOWN=forward",
			"FORWARD_ON_UNKNOWN=table "+world.TableURL)

		// Each change is made twice, so that every obstacle ends.
		steps := rapid.SliceOfN(drawStep, 1, 3).Draw(draw, "beginnings")
		steps = append(steps, rapid.Permutation(steps).Draw(draw, "ends")...)

		var err error
		synctest.Test(t, func(t *testing.T) { err = playObstacles(t, strings.Fields(settings), steps) })
		if err != nil {
			draw.Fatal(err)
		}
	})
}

// statusRun is one replica with a steady flow of good messages.
type statusRun struct {
	*world.World
	replica   *world.Replica
	active    map[string]bool      // by obstacle
	trueUntil map[string]time.Time // by cause
	changedAt time.Time
}

func playObstacles(t *testing.T, settings []string, steps []statusStep) error {
	settings = append(settings, "RABBITMQ_MANAGEMENT_URL=http://"+world.ManagementAddress)
	r := &statusRun{
		World:     world.New(t, world.Options{Environ: settings, Broker: fakebroker.Options{Version: "4.3.6"}}),
		active:    map[string]bool{},
		trueUntil: map[string]time.Time{},
	}
	r.Declare(world.Queue, nil)
	r.replica = r.Start("replica")
	time.Sleep(time.Second)

	for _, step := range steps {
		r.change(step.Change)

		for second := 0; second < step.Seconds; second += 5 {
			if second%10 == 0 {
				r.Publish(fmt.Sprint("at-", r.Elapsed()))
			}
			time.Sleep(5 * time.Second)

			if err := r.judge(); err != nil {
				return fmt.Errorf("%d s after %q, with %v: %w", second+5, step.Change, r.active, err)
			}
		}
	}
	return nil
}

func (r *statusRun) change(name string) {
	r.changedAt = time.Now()

	if name == restartStep {
		r.replica.Kill()
		r.replica = r.replica.StartAgain()
		r.replica.SetPaused(r.active["paused"])
		return
	}

	r.active[name] = !r.active[name]
	obstacles[name].set(r, r.active[name])
}

func (r *statusRun) setStore(bool) {
	if r.active["store hangs"] {
		r.SetStore(world.StoreHangs)
	} else {
		r.SetStoreDown(r.active["store down"])
	}
}

func (r *statusRun) setMemosRefused(on bool) {
	if on {
		r.Store.FailMemos(errors.New("NOPERM"))
	} else {
		r.Store.FailMemos(nil)
	}
}

func (r *statusRun) setBadPolicy(on bool) {
	if !on {
		r.Broker.ClearPolicy("delay", false)
		return
	}

	delayed := definition{"delayed-retry-type": "all", "delayed-retry-min": 5000}
	r.Broker.SetPolicy(fakebroker.Policy{Name: "delay", Pattern: onSource, Definition: delayed})
}

// judge returns what is wrong with the status at this moment.
func (r *statusRun) judge() error {
	for name, obstacle := range obstacles {
		if r.active[name] {
			r.trueUntil[obstacle.cause] = time.Now().Add(obstacle.lingers)
		}
	}

	// When one obstacle gives way to another, the process has to run into the new one first.
	const discovery = 15 * time.Second
	if time.Since(r.lastRequest()) < explainWithin || time.Since(r.changedAt) < discovery {
		return nil
	}

	process, queues := r.replica.Snapshots()
	causes := slices.DeleteFunc(queues[0].Notices(), func(n status.Notice) bool {
		return n.Severity < status.SeveritySlowed && n.Name != "brake"
	})
	if len(causes) == 0 || process.State == status.StateConsuming {
		return fmt.Errorf("nothing is sent, but the state is %s and the causes are %v", process.State, causes)
	}

	for _, cause := range causes {
		// Long work uses memos too, and then truly reports the same refusal as the store's.
		quotesRefusal := cause.Name == "store" && strings.Contains(cause.Said, "NOPERM")
		if quotesRefusal && !time.Now().After(r.trueUntil["registration"]) {
			continue
		}

		if time.Now().After(r.trueUntil[cause.Name]) {
			return fmt.Errorf("the cause %q is untrue: %s (%s)", cause.Name, cause.What, cause.Said)
		}

		label := strings.Replace(cause.Name, "paused", "admin", 1)
		if r.replica.Metric(fmt.Sprintf("rabbitonce_queue_paused{why=%q}", label)) != 1 {
			return fmt.Errorf("the metric lacks the cause %q", cause.Name)
		}
	}
	return nil
}

func (r *statusRun) lastRequest() time.Time {
	requests := r.Requests()
	if len(requests) == 0 {
		return r.Began
	}
	return requests[len(requests)-1].At
}
