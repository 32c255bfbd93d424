package lookup

import (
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
	searchAt        = "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/search?q="
	untrustedSearch = "search cannot be trusted"
)

var (
	searchingByMark = world.Options{Environ: []string{
		"FORWARD_ON_UNKNOWN=lookup", searchAt + "{mark}", "FORWARD_LOOKUP_TEXT={mark}", "FORWARD_HEADERS=X-Ref: {mark}",
		"FORWARD_HEALTH_PATH=/health", "FORWARD_TIMEOUT=5s", "RETRY_BACKOFF=1s,4s", "FORWARD_STATUS_UNKNOWN=499,500,502,504",
	}}
	searchingByID = []string{searchAt + "{id}", "FORWARD_LOOKUP_TEXT=<li>{id}</li>", "FORWARD_HEADERS=X-Ref: {id}"}
)

// searchFaults are the ways in which a searchApp misleads. The zero value is a sound search.
type searchFaults struct {
	echoes        bool
	ignoresFilter bool
	empty         bool
	loggedOut     bool          // the search is empty, and the health path fails
	hides         string        // the ID whose work is not listed
	lag           time.Duration // until new work is listed
	pageSize      int           // 0 lists all results, newest first
	delay         time.Duration

	replace func(query string) *world.Reply // may answer in the search's place
}

var failingSearch = searchFaults{replace: func(string) *world.Reply { return &world.Reply{Status: http.StatusInternalServerError} }}

// searchApp has no inbox: each request that it works on adds an item. The first request for an ID that begins with "done"
// or "undone" gets no answer, and only the former is worked on.
type searchApp struct {
	w *world.World

	mu     sync.Mutex
	faults searchFaults
	items  []searchItem
}

type searchItem struct {
	id, ref string
	at      time.Time
}

func runSearch(t *testing.T, name string, test func(w *world.World, app *searchApp)) {
	runSearchWith(t, name, searchingByMark, test)
}

func runSearchWith(t *testing.T, name string, options world.Options, test func(w *world.World, app *searchApp)) {
	world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
		app := &searchApp{w: w}
		w.Handle(app.post)
		w.HandleGet(app.get)
		test(w, app)
	})
}

func (a *searchApp) post(r world.Request) world.Reply {
	isFirst := r.Earlier == 0
	if isFirst && strings.HasPrefix(r.ID, "undone") {
		return world.Reply{Drop: true}
	}
	if isFirst && r.ID == "slow" {
		time.Sleep(25 * time.Second) // beyond four times FORWARD_TIMEOUT
	}

	a.store(r)
	return world.Reply{Status: http.StatusNoContent, Drop: isFirst && strings.HasPrefix(r.ID, "done")}
}

func (a *searchApp) store(r world.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.items = append(a.items, searchItem{id: r.ID, ref: r.Header.Get("X-Ref"), at: time.Now()})
}

func (a *searchApp) get(r world.Request) world.Reply {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.faults

	_, query, isSearch := strings.Cut(r.Path, "?q=")
	if !isSearch && f.loggedOut {
		return world.Reply{Status: http.StatusUnauthorized}
	}
	if !isSearch {
		return world.Reply{Status: http.StatusNoContent}
	}
	if f.replace != nil {
		if reply := f.replace(query); reply != nil {
			return *reply
		}
	}

	var results []string
	for _, item := range slices.Backward(a.items) {
		matches := f.ignoresFilter || strings.Contains(item.ref, query)
		isHidden := f.empty || f.loggedOut || item.id == f.hides || time.Since(item.at) < f.lag
		fitsPage := f.pageSize == 0 || len(results) < f.pageSize
		if matches && !isHidden && fitsPage {
			results = append(results, "<li>"+item.ref+"</li>")
		}
	}
	if f.echoes {
		results = append(results, "You searched for "+query)
	}
	return world.Reply{Delay: f.delay, Body: strings.Join(results, "\n")}
}

func (a *searchApp) set(faults searchFaults) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.faults = faults
}

func (a *searchApp) wantItems(id string, want int) {
	a.mu.Lock()
	defer a.mu.Unlock()

	got := 0
	for _, item := range a.items {
		if item.id == id {
			got++
		}
	}
	a.w.Want("items of "+id, got, want)
}

func (a *searchApp) wantSentOnce(ids ...string) {
	for _, id := range ids {
		a.w.Want("requests of "+id, len(a.w.Requests(id)), 1)
	}
}

// wantExact wants one item for each ID, and no message left.
func (a *searchApp) wantExact(ids ...string) {
	for _, id := range ids {
		a.wantItems(id, 1)
	}
	a.w.WantFinished()
}

// startWithWitness starts a replica, and lets a message succeed.
func (a *searchApp) startWithWitness(settings ...string) *world.Replica {
	r := a.w.Start("first", settings...)
	a.w.Publish("witness")
	time.Sleep(15 * time.Second)
	return r
}

// keepBusy publishes a good message each second.
func (a *searchApp) keepBusy(seconds int) {
	for range seconds {
		a.w.Publish(fmt.Sprint("good-", a.w.Elapsed().Milliseconds()))
		time.Sleep(time.Second)
	}
}

func (a *searchApp) wantFault(r *world.Replica, fault string) {
	r.WantMetric("rabbitonce_search_up", 0)
	a.wantNotice(r, untrustedSearch, fault)
}

// wantNotice wants the parts in the notices that turn the page from green.
func (a *searchApp) wantNotice(r *world.Replica, parts ...string) {
	_, queues := r.PageSnapshots()

	var texts []string
	for _, n := range queues[0].Notices() {
		if n.Severity >= status.SeverityWarning {
			texts = append(texts, n.What, n.Meanwhile, n.Remedy.String(), n.Said)
		}
	}
	a.w.WantText("the page", strings.Join(texts, "\n"), parts...)
}
