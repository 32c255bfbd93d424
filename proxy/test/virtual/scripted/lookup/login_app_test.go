package lookup

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/world"
)

const (
	shopPassword = "Kx-pass+word/7"
	shopSession  = "Kx5ession" // begins every token
	loginAddress = "identity:8080"
	loginFails   = "the login gives no session that the service accepts"
)

var (
	loggingIn = []string{
		"FORWARD_LOGIN_URL=http://" + loginAddress + "/login", `FORWARD_LOGIN_BODY=json:{"password":{login-password}}`,
		"FORWARD_LOGIN_PASSWORD=" + shopPassword, "FORWARD_HEADERS=Authorization: Bearer {login-token}",
		"FORWARD_HEALTH_PATH=/me", "FORWARD_STATUS_DONE=201", "FORWARD_STATUS_UNKNOWN=499-599", "RETRY_BACKOFF=1s,4s",
	}
	searchingByPost = []string{
		`FORWARD_BODY=json:{"ref":"{mark}"}`, "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/search",
		`FORWARD_LOOKUP_BODY=jq:{ref:$mark}`, "FORWARD_LOOKUP_TEXT={mark}", "FORWARD_TIMEOUT=10s",
	}
	searchingForHealth = slices.Concat(searchingByPost, []string{"FORWARD_HEALTH_PATH=lookup", "FORWARD_FAIL_TEXT=errors"})
	withCookies        = []string{"FORWARD_HEADERS=Cookie: {login-cookies}"}
)

// shopHabits say how a shop differs from one whose sessions last for ever, and that answers 401 without one.
type shopHabits struct {
	password   string        // replaces shopPassword
	lifetime   time.Duration // of a session
	unsaid     bool          // the login's answer lacks expires_in
	loginDelay time.Duration
	loginForm  bool // a wrong password gets 200 and a cookie
	oneSession bool // a login ends all other sessions
	endEvery   int  // all sessions end after so many orders

	denied  func(world.Request) world.Reply  // answers a request without a session
	replace func(world.Request) *world.Reply // may answer first
}

// shop is an application with a login and a search, and without an inbox. It declines an ID that begins with "declined".
// The first request for an ID that begins with "done" or "undone" gets no answer, and only the former is saved.
type shop struct {
	w *world.World

	mu       sync.Mutex
	habits   shopHabits
	sessions map[string]time.Time // by token, when it was issued
	orders   []world.Request
}

func runShop(t *testing.T, name string, settings []string, test func(t *testing.T, w *world.World, app *shop)) {
	world.RunCase(t, name, world.Options{Environ: slices.Concat(loggingIn, settings)}, func(t *testing.T, w *world.World) {
		app := &shop{w: w, sessions: map[string]time.Time{}}
		w.ServeServiceAt(loginAddress)
		w.Handle(app.serve)
		w.HandleGet(app.serve)
		test(t, w, app)
	})
}

// answering makes a shop answer one path with a fixed reply.
func answering(path string, reply world.Reply) shopHabits {
	return shopHabits{replace: func(r world.Request) *world.Reply {
		if r.Path == path {
			return &reply
		}
		return nil
	}}
}

func sessionOf(r world.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ") + strings.TrimPrefix(r.Header.Get("Cookie"), "sid=")
}

func (s *shop) serve(r world.Request) world.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.habits.replace != nil {
		if reply := s.habits.replace(r); reply != nil {
			return *reply
		}
	}

	issued, known := s.sessions[sessionOf(r)]
	valid := known && (s.habits.lifetime == 0 || time.Since(issued) < s.habits.lifetime)

	switch {
	case r.Path == "/login":
		return s.logInLocked(r)
	case !valid && s.habits.denied != nil:
		return s.habits.denied(r)
	case !valid:
		return world.Reply{Status: http.StatusUnauthorized}
	case r.Path == "/messages":
		return s.orderLocked(r)
	case r.Path == "/search" && slices.ContainsFunc(s.orders, func(order world.Request) bool { return order.Body == r.Body }):
		return world.Reply{Body: r.Body}
	case r.Path == "/search", r.Path == "/me", slices.ContainsFunc(s.orders, func(order world.Request) bool { return order.ID == r.ID }):
		return world.Reply{}
	}
	return world.Reply{Status: http.StatusNotFound}
}

func (s *shop) logInLocked(r world.Request) world.Reply {
	token := fmt.Sprintf("%s-%d-z", shopSession, r.Earlier)
	reply := world.Reply{Delay: s.habits.loginDelay, Header: http.Header{"Set-Cookie": {"sid=" + token + "; HttpOnly"}}}

	isRight := r.Body == fmt.Sprintf(`{"password":%q}`, cmp.Or(s.habits.password, shopPassword))
	if !isRight && s.habits.loginForm {
		return reply
	}
	if !isRight {
		return world.Reply{Status: http.StatusUnauthorized, Body: `{"error":"invalid_client","got":` + r.Body + `}`}
	}

	if s.habits.oneSession {
		clear(s.sessions)
	}
	s.sessions[token] = time.Now()

	reply.Body = fmt.Sprintf(`{"access_token":%q,"expires_in":%v}`, token, s.habits.lifetime.Seconds())
	if s.habits.unsaid {
		reply.Body = fmt.Sprintf(`{"access_token":%q}`, token)
	}
	return reply
}

func (s *shop) orderLocked(r world.Request) world.Reply {
	switch {
	case strings.HasPrefix(r.ID, "declined"):
		return world.Reply{Status: http.StatusUnprocessableEntity, Body: "declined for " + sessionOf(r) + " with " + shopPassword}
	case strings.HasPrefix(r.ID, "undone") && r.Earlier == 0:
		return world.Reply{Drop: true}
	}

	s.orders = append(s.orders, r)
	if s.habits.endEvery > 0 && len(s.orders)%s.habits.endEvery == 0 {
		clear(s.sessions)
	}
	return world.Reply{Status: http.StatusCreated, Body: "saved", Drop: strings.HasPrefix(r.ID, "done") && r.Earlier == 0}
}

func (s *shop) set(habits shopHabits) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.habits = habits
}

func (s *shop) revoke() {
	s.mu.Lock()
	defer s.mu.Unlock()

	clear(s.sessions)
}

// start starts a replica, and gives it a second to log in.
func (s *shop) start(settings ...string) *world.Replica {
	r := s.w.Start("first", settings...)
	time.Sleep(time.Second)
	return r
}

// publishEach publishes the IDs with a pause after each.
func (s *shop) publishEach(pause time.Duration, ids ...string) {
	for _, id := range ids {
		s.w.Publish(id)
		time.Sleep(pause)
	}
}

func (s *shop) requestsTo(path string) []world.Request {
	all := slices.Concat(s.w.Requests(), s.w.Gets())
	return slices.DeleteFunc(all, func(r world.Request) bool { return r.Path != path })
}

func (s *shop) wantLogins(n int) { s.w.Want("logins", len(s.requestsTo("/login")), n) }

// wantLoginPauses wants the times between all logins. A held queue looks for its session 2 seconds apart, give or take a fifth.
func (s *shop) wantLoginPauses(seconds ...int) { s.wantPauses(s.requestsTo("/login"), seconds...) }

// wantEarlyTryAndPauses wants a try a minute after the second failure, and the times between the other logins.
func (s *shop) wantEarlyTryAndPauses(seconds ...int) {
	const early = 3 // after the login that has worked, and two failures

	logins := s.requestsTo("/login")
	s.wantPauses(logins[early-1:early+1], 60)
	s.wantPauses(slices.Delete(logins, early, early+1), seconds...)
}

func (s *shop) wantPauses(logins []world.Request, seconds ...int) {
	s.w.Want("logins", len(logins), len(seconds)+1)

	for i := range min(len(seconds), len(logins)-1) {
		s.w.WantDuration(fmt.Sprint("pause ", i+1), logins[i+1].At.Sub(logins[i].At), fmt.Sprintf("%ds..%d.4s", seconds[i], seconds[i]+2))
	}
}

// wantExact wants one order for each ID, and no message left.
func (s *shop) wantExact(ids ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	var got []string
	for _, order := range s.orders {
		got = append(got, order.ID)
	}
	s.w.Want("orders", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(ids)))
	s.w.WantFinished()
}

// wantHeld wants the login's notice with these parts, and the metric that RabbitonceServiceDown reads.
func (s *shop) wantHeld(r *world.Replica, parts ...string) {
	r.WantMetric("rabbitonce_service_up", 0)

	_, queues := r.PageSnapshots()
	var shown []string
	for _, n := range queues[0].Notices() {
		if n.Severity == status.SeverityStopped {
			shown = append(shown, n.What)
			s.w.WantText("the notice", n.Said, parts...)
		}
	}
	s.w.Want("causes of the stop", shown, []string{loginFails})
}
