package faults

import (
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// manner is how the service treats an ID. It does not look at keys: work that is asked for twice is done twice.
type manner uint8

const (
	prompt      manner = iota
	slow               // up to three quarters of the caller's patience
	failsFirst         // 500 up to three times
	busyFirst          // 503 with Retry-After
	rejects            // 400
	closesFirst        // the work is done, and the connection closed, half of the time after a word that is no answer
	resetsFirst        // the work is done, and the connection reset; under the defaults, the service or Apache may answer 500
	silentFirst        // the work is done, and there is no answer
	hangsFirst         // neither work nor answer; under the defaults, an error may come with 200 instead
	lateFirst          // the work is done, and answered, when the caller is gone
	alwaysFails        // 500
	numberOfManners
)

// shares are in per cent.
var shares = [numberOfManners]int{
	prompt: 36, slow: 18, failsFirst: 10, busyFirst: 7, rejects: 6, closesFirst: 8, resetsFirst: 3, silentFirst: 4, hangsFirst: 4, lateFirst: 4,
}

// chance is a source of numbers that depend on the words alone.
func chance(words ...string) *rand.Rand {
	h := fnv.New64a()
	for _, w := range words {
		_, _ = h.Write([]byte(w))
		_, _ = h.Write([]byte{0})
	}
	return rand.New(rand.NewPCG(h.Sum64(), 0))
}

// mannerOf draws the manner of an ID.
func mannerOf(id check.ID) manner {
	if id.Queue == exhaustQueue {
		return alwaysFails
	}
	n := chance(id.Value, "manner").IntN(100)
	for m, share := range shares {
		if n -= share; n < 0 {
			return manner(m)
		}
	}
	return prompt
}

func (m manner) destiny() check.Destiny {
	switch m {
	case rejects:
		return check.ToBeRejected
	case alwaysFails:
		return check.ToExhaust
	default:
		return check.ToBeDone
	}
}

// echo is what services like to say of a message that they do not take: what it said. No log may show that either.
const echo = `{"refused":"` + bodyMark + `"}`

// action is what the service does with the POST of an ID that is its number-th.
func (m manner) action(id check.ID, number int) testkit.Action {
	draw := chance(id.Value, "times")
	quick := time.Duration(draw.IntN(60)) * time.Millisecond
	done := testkit.Action{Delay: quick, Works: true, Status: http.StatusNoContent}
	first := number == 1
	misleads := keepsDefaults(id.Queue) && chance(id.Value, "misleads").IntN(2) == 0
	switch {
	case m == slow:
		done.Delay = time.Duration(100+draw.IntN(1400)) * time.Millisecond
	case m == failsFirst && number <= 1+draw.IntN(3), m == alwaysFails:
		return failure(id.Queue, quick)
	case m == busyFirst && first:
		return testkit.Action{Delay: quick, Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"1"}}, Body: []byte(echo)}
	case m == rejects:
		return testkit.Action{Delay: quick, Status: http.StatusBadRequest, Body: []byte(echo)}
	case m == closesFirst && first:
		done.Close = true
		if draw.IntN(2) == 0 {
			done.Raw = []byte(echo + "\r\n")
		}
	case m == resetsFirst && first && misleads && draw.IntN(2) == 0 && !hasJobs(id.Queue):
		done.Raw = testkit.RawAnswer(http.StatusInternalServerError, "application/json", echo)
	case m == resetsFirst && first && misleads:
		done.Raw = testkit.RawAnswer(http.StatusInternalServerError, "text/html", testkit.DeadWorkerPage)
	case m == resetsFirst && first:
		done.Reset = true
	case m == silentFirst && first:
		done.Hang = true
	case m == hangsFirst && first && misleads:
		return testkit.Action{Delay: quick, Raw: testkit.RawAnswer(http.StatusOK, "application/json", `{"error":`+echo+`}`)}
	case m == hangsFirst && first:
		return testkit.Action{Hang: true}
	case m == lateFirst && first:
		done.Delay = timeout + 500*time.Millisecond
	}
	return done
}

// failure is a 500 without work. A handler without an inbox has to say so.
func failure(queue string, delay time.Duration) testkit.Action {
	action := testkit.Action{Delay: delay, Status: http.StatusInternalServerError, Body: []byte(echo)}
	if queueOf(queue).Policy != check.Retry {
		action.Header = http.Header{"Delivery-Action": {"fail"}}
	}
	return action
}

// service is the one that all processes call.
type service struct {
	*testkit.Service
	jobs     *jobRunner
	searches *searchJournal
	books    *books // nil unless the search is a query
	sessions sessions
	hidden   atomic.Bool // a stranger answers in its place

	mu   sync.Mutex
	hung chan struct{}  // closed when the service works again; nil: it works
	more time.Duration  // every request takes that much longer
	seen map[string]int // by queue, the IDs of this round that have had a request
}

func startService(books *books) (*service, error) {
	s := &service{books: books, jobs: newJobRunner(), searches: newSearchJournal(), seen: map[string]int{}}
	s.sessions.ends = map[string]time.Time{}
	var err error
	s.Service, err = testkit.StartService(s.behave)
	if err == nil {
		s.Other(s.get)
	}
	return s, err
}

func (s *service) behave(r testkit.Received) testkit.Action {
	s.searches.noteRequest(r)
	if r.Number == 1 {
		s.see(r.Queue)
	}

	id := check.ID{Queue: r.Queue, Value: r.Key}
	if s.hidden.Load() {
		return strangersAction(id)
	}

	admitted := s.sessions.admit(r.Header)
	if !admitted {
		return testkit.Action{Status: http.StatusUnauthorized, Body: []byte(r.Header.Get(sessionHeader))}
	}

	action := mannerOf(id).action(id, r.Number)
	if isJob(id) {
		var plan jobPlan
		action, plan = mannerOf(id).asJob(id, r.Number)
		s.jobs.start(r, plan)
	}
	if mark := markOf(r); mark != "" && s.books != nil {
		action.Save = func() { s.books.commit(id, mark) }
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hung != nil {
		action.Wait = s.hung
	}
	action.Delay += s.more
	return action
}

func (s *service) see(queue string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen[queue]++
}

// seenOf returns how many IDs of these queues have had a request in this round.
func (s *service) seenOf(queues ...string) int {
	s.mu.Lock()
	defer s.mu.Unlock()

	n := 0
	for _, queue := range queues {
		n += s.seen[queue]
	}
	return n
}

func (s *service) beginRound() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.seen)
}

// get answers every request that is no POST.
func (s *service) get(w http.ResponseWriter, r *http.Request) {
	admitted := s.sessions.admit(r.Header)

	switch {
	case r.URL.Path == loginPath: // before the stranger, because two refusals would pause logins beyond the round
		s.sessions.logIn(w, r)
	case s.hidden.Load():
		serveLoginPage(w)
	case !admitted:
		serveLoggedOut(w, r)
	case r.URL.Path == healthPath:
		w.WriteHeader(http.StatusNoContent)
	case r.URL.Path == searchPath:
		s.search(w, r)
	default:
		s.lookup(w, r)
	}
}

// lookup reports an ID's outcome: 200 if its work succeeded, 404 if it never started or failed, otherwise 409.
func (s *service) lookup(w http.ResponseWriter, r *http.Request) {
	key, asked := strings.CutPrefix(r.URL.Path, "/done/")
	if !asked {
		return
	}
	switch worked, working := s.progress(key); {
	case worked:
		w.WriteHeader(http.StatusOK)
	case working:
		w.WriteHeader(http.StatusConflict)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// progress reports whether the work of a key is done, and whether a request or a job is working on it.
func (s *service) progress(key string) (worked, working bool) {
	entries := s.Journal.ByKey(key) // first: a job starts before its request ends
	worked, working = s.jobs.progress(key)
	for _, e := range entries {
		worked, working = worked || !e.Worked.IsZero(), working || e.Open()
	}
	return worked, working
}

// hang blocks all requests for the given time.
func (s *service) hang(d time.Duration) {
	hung := make(chan struct{})
	s.set(hung, 0)
	time.Sleep(d)
	s.set(nil, 0)
	close(hung)
}

func (s *service) slow(by, d time.Duration) {
	s.set(nil, by)
	time.Sleep(d)
	s.set(nil, 0)
}

func (s *service) set(hung chan struct{}, more time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hung, s.more = hung, more
}

// working returns how many requests of a process are being worked on, or of all when it has no name.
func (s *service) working(process string) int {
	n := 0
	for _, e := range s.Journal.Entries() {
		if e.Open() && (process == "" || e.Header.Get(processHeader) == process) {
			n++
		}
	}
	return n
}
