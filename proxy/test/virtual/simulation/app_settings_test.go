package simulation

import (
	"math/rand/v2"
	"net/http"
	"time"

	judge "rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/world"
)

const (
	appURL    = "http://" + world.ServiceAddress
	doneText  = "saved"
	errorText = "error"
)

// apiStyle is how an application answers, with the settings that the manual gives for it.
type apiStyle struct {
	success, rejection, failure appAnswer
	settings                    []string
	rejections                  string // FORWARD_STATUS_REJECT, apart from 400; empty for the default
}

var (
	restAPI = apiStyle{
		success:   appAnswer{status: http.StatusCreated},
		rejection: appAnswer{status: http.StatusUnprocessableEntity, body: errorText},
		failure:   appAnswer{status: http.StatusInternalServerError, body: errorText},
		settings:  []string{"FORWARD_STATUS_DONE=201"},
	}
	rpcAPI = apiStyle{
		success:    appAnswer{status: http.StatusOK, body: doneText},
		rejection:  appAnswer{status: http.StatusOK, body: errorText},
		failure:    appAnswer{status: http.StatusOK, body: errorText},
		settings:   []string{"FORWARD_STATUS_DONE=200", "FORWARD_DONE_TEXT=" + doneText},
		rejections: "200,422",
	}
	soapAPI = apiStyle{
		success:    appAnswer{status: http.StatusOK, body: doneText},
		rejection:  appAnswer{status: http.StatusInternalServerError, body: errorText},
		failure:    appAnswer{status: http.StatusInternalServerError, body: errorText},
		settings:   []string{"FORWARD_STATUS_DONE=200", "FORWARD_DONE_TEXT=" + doneText},
		rejections: "422,500",
	}
)

type accessKind uint8

const (
	accessOpen accessKind = iota
	accessLogin
	accessCookie
)

// fixedCookie is the session that an operator has put into FORWARD_HEADERS.
const fixedCookie = "session=fixed"

// drawAppSettings begins with the manual's safe minimum, and adds features.
func (s *schedule) drawAppSettings(r *rand.Rand) {
	app := s.app
	app.rate = pick(r, 0, 0, 0, 0.1, 0.5, 0.5, 2, 10)
	app.ordering = pick(r, "none", "none", "none", "queue", "queue", "key:json:/customer")
	app.sendsAction = r.IntN(6) == 0

	s.set("FORWARD_RATE", app.rate)
	s.set("ORDERING", app.ordering)
	s.set("FORWARD_TIMEOUT", s.timeout)
	s.set("FORWARD_CONCURRENCY", pick(r, 1, 2, 4, 4))
	if r.IntN(3) > 0 {
		s.set("RETRY_BACKOFF", "1s,5s,30s")
	}

	s.drawResolver(r)
	s.setAppPolicy()
	s.environ = append(s.environ, app.api.settings...)

	if app.healthBySearch {
		s.set("FORWARD_HEALTH_PATH", "lookup")
		s.set("FORWARD_FAIL_TEXT", errorText)
	} else {
		s.set("FORWARD_HEALTH_PATH", "/health")
		s.set("FORWARD_HEALTH_STATUS", http.StatusNoContent)
	}

	s.drawAccess(r)
}

// setAppPolicy leaves deadletter and its lease to the defaults, unless ORDERING demands a choice.
func (s *schedule) setAppPolicy() {
	if s.policy == judge.DeadLetter && s.app.ordering == "none" {
		s.lease = defaultLease(s.timeout)
		return
	}

	s.set("FORWARD_ON_UNKNOWN", s.policy)
	s.set("DEDUP_LEASE", s.lease)
}

// setStatuses follows the guide: 400 is a rejection, unless a gateway gives up with it. A search doubts each 5xx that no
// setting lists.
func (s *schedule) setStatuses() {
	unknown := "400,499-599"
	rejections := s.app.api.rejections

	if !s.app.hasGatewayWith400() {
		unknown = "499-599"
		rejections += ",400"
	}

	rejectsWith5xx := s.app.api.rejection.status >= http.StatusInternalServerError
	if s.app.searches && !s.app.hasGatewayWith400() && !rejectsWith5xx {
		unknown = ""
	}

	s.set("FORWARD_STATUS_UNKNOWN", unknown)
	if s.app.api.rejections != "" {
		s.set("FORWARD_STATUS_REJECT", rejections)
	}
}

func (s *schedule) drawResolver(r *rand.Rand) {
	s.policy = judge.Lookup
	s.app.api = restAPI

	switch r.IntN(13) {
	case 0, 1:
		s.policy = judge.DeadLetter
	case 2, 3, 4:
		s.set("FORWARD_LOOKUP_URL", appURL+"/lookup?id={id}")
	default:
		s.drawSearch(r)
	}
}

func (s *schedule) drawSearch(r *rand.Rand) {
	s.app.searches = true
	s.app.api = pick(r, restAPI, rpcAPI, soapAPI)
	s.app.healthBySearch = r.IntN(4) == 0

	s.set("FORWARD_URL", appURL+"/messages?mark={mark}")
	s.set("FORWARD_LOOKUP_TEXT", "{mark}")

	if r.IntN(2) == 0 {
		s.set("FORWARD_LOOKUP_URL", appURL+"/search?mark={mark}")
	} else {
		s.set("FORWARD_LOOKUP_URL", appURL+"/search")
		s.set("FORWARD_LOOKUP_BODY", "form:mark={mark}")
	}
}

func (s *schedule) drawAccess(r *rand.Rand) {
	app := s.app
	app.denial = pick(r, http.StatusUnauthorized, http.StatusFound, http.StatusBadRequest, http.StatusOK)
	app.idleLimit = 20 * time.Minute

	switch kind := r.IntN(3); {
	case kind == 0:
		app.access = accessLogin
		app.idleLimit = pick(r, 90*time.Second, app.idleLimit)
		s.set("FORWARD_LOGIN_URL", appURL+"/login")
		s.set("FORWARD_HEADERS", "Cookie: session={login-token}")
	case kind == 1 && app.searches: // only the tests of a search keep a fixed cookie alive
		app.access = accessCookie
		s.set("FORWARD_HEADERS", "Cookie: "+fixedCookie)
	}
}
