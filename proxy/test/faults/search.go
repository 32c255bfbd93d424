package faults

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

const searchPath = "/search"

// addSearch makes the queue with a lookup stamp its requests, and search for them.
func addSearch(env map[string]string, serviceAddr string) {
	maps.Copy(env, healthEnvironment([]string{lookupQueue}))

	env["QUEUE_LOOKUP_FORWARD_URL"] = env["FORWARD_URL"] + "?mark={mark}"
	env["QUEUE_LOOKUP_FORWARD_LOOKUP_URL"] = "http://" + serviceAddr + searchPath + "?q={mark}"
	env["QUEUE_LOOKUP_FORWARD_LOOKUP_TEXT"] = "{mark}"
}

// searchJournal knows the ID of each mark, and when the search did not find it.
type searchJournal struct {
	mu     sync.Mutex
	ids    map[string]check.ID
	misses map[string][]time.Time // by mark, because a search can overtake the request
}

func newSearchJournal() *searchJournal {
	return &searchJournal{ids: map[string]check.ID{}, misses: map[string][]time.Time{}}
}

func (j *searchJournal) noteRequest(r testkit.Received) {
	j.mu.Lock()
	defer j.mu.Unlock()

	if mark := markOf(r); mark != "" {
		j.ids[mark] = check.ID{Queue: r.Queue, Value: r.Key}
	}
}

// markOf returns "" for a request of a queue without a search.
func markOf(r testkit.Received) string {
	_, mark, _ := strings.Cut(r.URI, "?mark=")
	return mark
}

func (j *searchJournal) idOf(mark string) check.ID {
	j.mu.Lock()
	defer j.mu.Unlock()

	return j.ids[mark]
}

func (j *searchJournal) noteMiss(mark string, at time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()

	j.misses[mark] = append(j.misses[mark], at)
}

// take returns the misses of a round, and begins the next.
func (j *searchJournal) take() map[check.ID][]time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()

	misses := map[check.ID][]time.Time{}
	for mark, id := range j.ids {
		misses[id] = j.misses[mark]
	}

	clear(j.ids)
	clear(j.misses)
	return misses
}

// search always answers 200, and lists only finished work, like a search that reads a database.
func (s *service) search(w http.ResponseWriter, r *http.Request) {
	mark := r.URL.Query().Get("q")
	askedAt := time.Now()

	if worked, _ := s.progress(s.searches.idOf(mark).Value); worked {
		fmt.Fprint(w, `["`+mark+`"]`)
		return
	}

	s.searches.noteMiss(mark, askedAt)
	fmt.Fprint(w, "[]")
}
