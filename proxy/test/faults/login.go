package faults

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	loginPath       = "/login"
	sessionHeader   = "X-Session"
	sessionLifetime = 8 * time.Second
)

// addLogin makes the queues log in, except the one that has no health path.
func addLogin(env map[string]string, serviceAddr string) {
	queues := strings.Split(env["QUEUES"], ",")
	maps.Copy(env, healthEnvironment(queues))

	for _, queue := range queues {
		if queue == exhaustQueue {
			continue
		}

		prefix := "QUEUE_" + strings.ToUpper(queue) + "_FORWARD_"
		env[prefix+"LOGIN_URL"] = "http://" + urlUser + "@" + serviceAddr + loginPath
		env[prefix+"LOGIN_PASSWORD"] = loginPassword
		env[prefix+"STATUS_DONE"] = "204" // a login refuses the default, under which its page could confirm work
		env[prefix+"HEADERS"] = env["FORWARD_HEADERS"] + "\n" + sessionHeader + ": {login-token}"
	}
}

// sessions are those that the service has issued. Every third ends long before the time that its login has named.
type sessions struct {
	mu     sync.Mutex
	ends   map[string]time.Time // by token
	denied int                  // requests with a session that had ended
}

func (s *sessions) logIn(w http.ResponseWriter, r *http.Request) {
	if _, password, _ := r.BasicAuth(); password != loginPassword {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	lifetime := sessionLifetime
	if len(s.ends)%3 == 2 {
		lifetime /= 4
	}

	token := fmt.Sprintf("%s-%d", sessionMark, len(s.ends))
	s.ends[token] = time.Now().Add(lifetime)
	fmt.Fprintf(w, `{"access_token":%q,"expires_in":%v}`, token, sessionLifetime.Seconds())
}

// admit reports whether a request has a valid session, or comes from a queue without a login.
func (s *sessions) admit(header http.Header) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	token := header.Get(sessionHeader)
	end, issued := s.ends[token]
	if token == "" || time.Now().Before(end) {
		return true
	}

	if issued {
		s.denied++
	}
	return false
}

func (s *sessions) counts() (issued, denied int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	return len(s.ends), s.denied
}

// serveLoggedOut misleads wherever it can: without a session, neither the search nor the lookup knows any work.
func serveLoggedOut(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == healthPath {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	w.WriteHeader(http.StatusNotFound)
}
