package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// leakyLimit is nginx's limit_req with nodelay: one request each interval, and burst more at once.
type leakyLimit struct {
	interval time.Duration
	burst    int
	status   int

	mu       sync.Mutex
	emptyAt  time.Time
	refused  int
	admitted map[string]int // POSTs by ID
}

func (l *leakyLimit) before(handler func(world.Request) world.Reply) func(world.Request) world.Reply {
	const nginxPage = "<center><h1>Error</h1></center>\r\n<hr><center>nginx</center>"

	return func(r world.Request) world.Reply {
		earlier, admitted := l.admit(r)
		if !admitted {
			return world.Reply{Status: l.status, Body: nginxPage}
		}

		r.Earlier = earlier // the application does not know of refused requests
		return handler(r)
	}
}

func (l *leakyLimit) admit(r world.Request) (earlier int, admitted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	backlog := max(0, time.Until(l.emptyAt))
	if backlog > time.Duration(l.burst)*l.interval {
		l.refused++
		return 0, false
	}
	l.emptyAt = time.Now().Add(backlog + l.interval)

	earlier = l.admitted[r.Method+r.ID]
	l.admitted[r.Method+r.ID]++
	return earlier, true
}

func (l *leakyLimit) refusals() int {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.refused
}

var (
	// withFixedToken is the manual's safe minimum for a shop.
	withFixedToken = []string{
		"FORWARD_HEADERS=Authorization: Bearer fixed", "FORWARD_HEALTH_PATH=/me", "FORWARD_STATUS_DONE=201",
		"FORWARD_STATUS_UNKNOWN=499-599", "FORWARD_ON_UNKNOWN=deadletter",
	}
	loggingInAtTheShop = slices.Concat(withFixedToken, loggingIn, []string{"FORWARD_LOGIN_URL=http://" + world.ServiceAddress + "/login"})
	lookingUpByStatus  = slices.Concat(withFixedToken, []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL})
)

// runPlainShop is like runShop, but its settings need no login.
func runPlainShop(t *testing.T, name string, settings []string, test func(t *testing.T, w *world.World, app *shop)) {
	world.RunCase(t, name, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
		app := &shop{w: w, sessions: map[string]time.Time{"fixed": time.Now()}}
		w.Handle(app.serve)
		w.HandleGet(app.serve)
		test(t, w, app)
	})
}

func (s *shop) limit(interval time.Duration, burst, status int) *leakyLimit {
	limit := &leakyLimit{interval: interval, burst: burst, status: status, admitted: map[string]int{}}
	s.w.Handle(limit.before(s.serve))
	s.w.HandleGet(limit.before(s.serve))
	return limit
}

// savedIDs returns the IDs of all orders, sorted.
func (s *shop) savedIDs() (ids []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, order := range s.orders {
		ids = append(ids, order.ID)
	}
	return slices.Sorted(slices.Values(ids))
}

// workload is a kind of request beside the messages, and what causes it.
type workload struct {
	settings      []string
	everyFifth    []string // prefixes of IDs, in turn
	sessionLength int      // in intervals of the limit
}

var workloads = map[string]workload{
	"health path":      {settings: withFixedToken},
	"login":            {settings: loggingInAtTheShop, sessionLength: 40},
	"search":           {settings: slices.Concat(withFixedToken, searchingByPost), everyFifth: []string{"done", "undone"}},
	"lookup by status": {settings: lookingUpByStatus, everyFifth: []string{"done", "undone"}},
	"a fifth rejected": {settings: withFixedToken, everyFifth: []string{"declined"}},
}

func (l workload) ids(count int) (ids []string) {
	for i := range count {
		prefix := "good"
		if i%5 == 4 && len(l.everyFifth) > 0 {
			prefix = l.everyFifth[i/5%len(l.everyFifth)]
		}
		ids = append(ids, fmt.Sprintf("%s-%02d", prefix, i))
	}
	return ids
}

// limitCase is one cell of the table in the manual.
type limitCase struct {
	interval                time.Duration
	burst, status, replicas int
}

// run sends a backlog of 30 messages, and then 10 that each find the queue quiet.
func (c limitCase) run(t *testing.T, kind string) {
	load := workloads[kind]
	name := fmt.Sprintf("%s, one in %v, burst %d, status %d, %d replicas", kind, c.interval, c.burst, c.status, c.replicas)

	runPlainShop(t, name, load.settings, func(t *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{lifetime: time.Duration(load.sessionLength) * c.interval})
		limit := app.limit(c.interval, c.burst, c.status)

		rate := 0.9 / c.interval.Seconds() / float64(c.replicas)
		for _, replica := range world.IDs("replica", c.replicas) {
			w.Start(replica, fmt.Sprint("FORWARD_RATE=", rate))
		}

		ids := load.ids(40)
		w.Publish(ids[:30]...)
		time.Sleep(100 * c.interval)
		app.publishEach(c.interval*113/10, ids[30:]...)
		time.Sleep(3*time.Minute + 30*c.interval)

		var good, rejected []string
		for _, id := range ids {
			if strings.HasPrefix(id, "declined") {
				rejected = append(rejected, id+" rejected")
			} else {
				good = append(good, id)
			}
		}
		slices.Sort(good)

		saved := app.savedIDs()
		if c.replicas == 1 || c.burst >= c.replicas {
			w.Want("requests over the limit", limit.refusals(), 0)
			w.Want("orders", saved, good)
			w.WantFinished(rejected...)
			return
		}

		// Replicas do not know of each other's turns.
		w.Want("orders, without repeats", saved, slices.Compact(slices.Clone(saved)))
		t.Logf("%s: %d of %d requests refused, %d of %d good messages saved, %d dead letters, %d rejected messages",
			name, limit.refusals(), len(w.Requests())+len(w.Gets()), len(saved), len(good), deadLetterCount(w), len(rejected))
	})
}

func deadLetterCount(w *world.World) int { return len(w.Broker.Messages(world.DeadLetterQueue)) }

func TestNoKindOfRequestExceedsARateLimit(t *testing.T) {
	intervals := []time.Duration{time.Second}
	statuses := []int{http.StatusServiceUnavailable}
	if isLongRun {
		intervals = append(intervals, time.Minute/12)
		statuses = append(statuses, http.StatusTooManyRequests, http.StatusForbidden)
	}

	for kind := range workloads {
		for _, interval := range intervals {
			for _, status := range statuses {
				limitCase{interval: interval, status: status, replicas: 1}.run(t, kind)
				limitCase{interval: interval, status: status, replicas: 3, burst: 3}.run(t, kind)

				if isLongRun {
					limitCase{interval: interval, status: status, replicas: 1, burst: 3}.run(t, kind)
					limitCase{interval: interval, status: status, replicas: 3}.run(t, kind)
				}
			}
		}
	}
}
