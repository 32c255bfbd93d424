package simulation

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	judge "rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
	"rabbitonce/proxy/test/kit/world"
)

// schedule is all that a seed decides about a simulated run.
type schedule struct {
	seed       uint64
	policy     judge.Policy
	quorum     bool
	environ    []string
	timeout    time.Duration // FORWARD_TIMEOUT
	lease      time.Duration // DEDUP_LEASE
	replicas   int
	messages   []simMessage
	faults     []simFault
	pauses     []simPause
	slowCommit bool
	braked     bool
	batches    bool
	untrue     []string    // the names of notices that must not appear
	app        *appPlan    // nil: the service follows the answers of the messages
	comparison *comparison // not nil: it replaces the messages, faults and pauses
}

// simMaxAttempts is RETRY_MAX_ATTEMPTS and FORWARD_UNKNOWN_MAX: more than what a message has to fail and all faults together
// bring about, so that only a message that always fails comes to it.
const simMaxAttempts = 14

// simMessage is one ID: when it is published, each time, and what the service does with it.
type simMessage struct {
	id       string
	body     string          // empty: one that names the ID
	at       []time.Duration // the first, and the duplicates
	conflict time.Duration   // when a copy with another body comes; 0: none does
	destiny  judge.Destiny
	answers  []simAnswer // to its requests, in order; the last one repeats
}

// simAnswer is what the service does with one request.
type simAnswer struct {
	kind       answerKind
	work       time.Duration
	status     int
	retryAfter int // seconds
	body       string
	raw        []byte // the whole of a misleading answer
}

type answerKind uint8

const (
	answerStatus  answerKind = iota // no work, unless the status is 2xx
	answerClose                     // work, and the connection ends
	answerBroken                    // work, and half an answer
	answerGateway                   // work, and 502
	answerNothing                   // work, and no answer
	answerHang                      // neither work nor answer
	answerKinds              = iota

	// Only where the schedule doubts them.
	answerLateError    answerKind = iota // work, and an error that comes too late to be the handler's word
	answerDeadWorker                     // work, and then an exception, a redirect or Apache's page for 500
	answerFalseSuccess                   // no work, and a 200 that looks like an error
)

// draw makes the schedule of a seed.
func draw(seed uint64) *schedule { return drawSchedule(seed, false) }

func drawSchedule(seed uint64, batches bool) *schedule {
	r := rand.New(rand.NewPCG(seed, 0x5eed))
	s := &schedule{seed: seed, quorum: r.IntN(3) > 0, replicas: 1 + r.IntN(3), slowCommit: r.IntN(2) == 0, untrue: untrueNotices}
	s.batches = batches
	s.policy = pick(r, judge.Retry, judge.Retry, judge.DeadLetter, judge.DeadLetter, judge.Lookup)
	if batches && s.policy == judge.DeadLetter { // which batches refuse
		s.policy = judge.Retry
	}

	s.timeout = pick(r, 1*time.Second, 2*time.Second, 5*time.Second, 10*time.Second)
	s.lease = pick(r, 2*time.Second, 3*time.Second, 6*time.Second)
	s.drawEnviron(r)
	for i := range 4 + r.IntN(9) {
		s.messages = append(s.messages, s.drawMessage(r, i))
	}
	for range r.IntN(6) {
		f := s.drawFault(r)
		if n := len(s.faults); n > 0 && r.IntN(2) == 0 { // into the one before
			f.at = s.faults[n-1].at + between(r, 0, s.faults[n-1].span)
		}
		s.faults = append(s.faults, f)
	}
	return s
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// between is a time with nanoseconds, so that two events hardly ever come at once.
func between(r *rand.Rand, from, to time.Duration) time.Duration {
	return from + time.Duration(r.Int64N(int64(to-from)+1))
}

// set adds a setting. Of two with one name, the later holds.
func (s *schedule) set(name string, value any) {
	s.environ = append(s.environ, fmt.Sprintf("%s=%v", name, value))
}

func (s *schedule) drawEnviron(r *rand.Rand) {
	concurrency := 1 + r.IntN(6)
	s.drawTimes(r)
	s.setPolicy()
	s.set("FORWARD_CONCURRENCY", concurrency)
	s.set("PREFETCH", concurrency*(1+r.IntN(5)))
	s.braked = r.IntN(4) == 0
	s.set("FORWARD_BRAKE_AFTER", map[bool]int{true: 20, false: 0}[s.braked])
	s.set("RETRY_MAX_ATTEMPTS", simMaxAttempts)
	s.set("RETRY_BACKOFF", pick(r, "100ms", "200ms,1s", "100ms,500ms,3s", "1s,4s"))
	s.set("RETRY_HOLD", pick(r, "300ms", "1s", "5s"))
}

// drawTimes leaves lease and grace to their defaults in half of the schedules that have the default policy.
func (s *schedule) drawTimes(r *rand.Rand) {
	if s.policy == judge.DeadLetter && r.IntN(2) == 0 {
		s.timeout = pick(r, s.timeout, 30*time.Second)
		s.lease = defaultLease(s.timeout)
	} else {
		s.set("DEDUP_LEASE", s.lease)
		s.set("SHUTDOWN_GRACE", pick(r, "1s", "3s", "25s"))
	}

	s.set("FORWARD_TIMEOUT", s.timeout)
}

// defaultLease is that of every policy but retry.
func defaultLease(timeout time.Duration) time.Duration {
	return max(30*time.Second, timeout+5*time.Second)
}

// setPolicy names no policy for deadletter, which is the default.
func (s *schedule) setPolicy() {
	if s.policy == judge.DeadLetter {
		return
	}

	s.set("FORWARD_ON_UNKNOWN", s.policy)
	s.set("FORWARD_UNKNOWN_MAX", simMaxAttempts)
	s.set("FORWARD_LOOKUP_URL", "http://"+world.ServiceAddress+"/lookup/{id}")
}

func (s *schedule) drawMessage(r *rand.Rand, i int) simMessage {
	m := simMessage{id: fmt.Sprintf("m%d", i), at: []time.Duration{between(r, 0, 4*time.Second)}}
	for r.IntN(4) == 0 {
		m.at = append(m.at, m.at[0]+between(r, 0, pick(r, time.Millisecond, time.Second, 10*time.Second)))
	}
	slices.Sort(m.at)
	work := func() time.Duration {
		return between(r, 0, pick(r, time.Millisecond, 30*time.Millisecond, min(s.timeout, slowRequest)/2))
	}
	switch kind := r.IntN(16); {
	case kind == 0:
		m.destiny = judge.ToBeRejected
		m.answers = []simAnswer{{work: work(), status: 400}}
		return m
	case kind == 1 && !s.braked: // that would take hours
		m.destiny = judge.ToExhaust
		m.answers = []simAnswer{{work: between(r, 0, 5*time.Millisecond), status: s.failure()}}
		return m
	}
	if r.IntN(25) == 0 {
		m.conflict = m.at[0] + between(r, 0, 3*time.Second)
	}
	for n := 0; n < 3 && r.IntN(4) == 0; n++ {
		m.answers = append(m.answers, s.drawTrouble(r, work()))
	}
	m.answers = append(m.answers, simAnswer{work: work(), status: 200})
	return m
}

// failure returns a status that uses up an attempt. Without an inbox, a 500 would be an unknown outcome.
func (s *schedule) failure() int {
	if s.policy == judge.Retry {
		return http.StatusInternalServerError
	}
	return http.StatusNotFound
}

// drawTrouble is an answer that does not end it.
func (s *schedule) drawTrouble(r *rand.Rand, work time.Duration) simAnswer {
	doubtsAnswers := s.policy != judge.Retry && !s.batches
	if doubtsAnswers && r.IntN(3) == 0 {
		return drawMisleading(r, work)
	}

	a := simAnswer{kind: answerKind(r.IntN(answerKinds)), work: work}
	switch a.kind {
	case answerStatus:
		a.status = pick(r, s.failure(), s.failure(), 503, 200)
		switch a.status {
		case 503:
			a.retryAfter = 1 + r.IntN(4)
		case 200: // too late
			a.work = between(r, s.timeout, 2*s.timeout)
		}
	case answerHang:
		a.work = between(r, s.timeout, 3*s.timeout)
	}
	return a
}

// drawMisleading is an answer whose status says the opposite of what the service has done.
func drawMisleading(r *rand.Rand, work time.Duration) simAnswer {
	const timeLimit = 2 * time.Second // the shortest that is taken for one

	late := func(after time.Duration, status int) simAnswer {
		return simAnswer{kind: answerLateError, work: after + work, raw: testkit.RawAnswer(status, "text/plain", "gave up")}
	}
	prompt := func(kind answerKind, status int, contentType, body string) simAnswer {
		return simAnswer{kind: kind, work: work, raw: testkit.RawAnswer(status, contentType, body)}
	}

	return pick(r,
		late(timeLimit, http.StatusServiceUnavailable),
		late(slowRequest, pick(r, http.StatusInternalServerError, http.StatusTooManyRequests)),
		prompt(answerDeadWorker, http.StatusInternalServerError, "text/html", testkit.DeadWorkerPage),
		prompt(answerDeadWorker, pick(r, http.StatusInternalServerError, http.StatusRequestTimeout, http.StatusFound), "text/plain", "oops"),
		prompt(answerFalseSuccess, http.StatusOK, "text/html", "<!DOCTYPE html><html><h1>Back soon</h1></html>"),
		prompt(answerFalseSuccess, http.StatusOK, "application/json", `{"success":false}`),
	)
}
