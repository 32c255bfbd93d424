package simulation

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

// application is a service without an inbox, behind a proxy. It saves an order each time that it is asked to.
type application struct {
	world *simulation
	plan  *appPlan

	mu       sync.Mutex
	books    map[string]*book     // by ID
	sessions map[string]time.Time // the last use, by cookie
	logins   int
	lookups  int       // of orders
	pageFrom time.Time // zero until it is known
	calmFrom time.Time // when the bad handlings so far are over
}

// appAnswer is a response of the application or its proxy.
type appAnswer struct {
	status int
	action string // Delivery-Action
	body   string
}

func pageOf(status int) appAnswer { return appAnswer{status: status, body: "<html>Back soon</html>"} }

func (a appAnswer) writeTo(conn net.Conn) error {
	header := ""
	if a.action != "" {
		header = "Delivery-Action: " + a.action + "\r\n"
	}
	if a.status == http.StatusFound { // only an ended session is redirected
		header += "Location: /login\r\n"
	}

	_, err := fmt.Fprintf(conn, "HTTP/1.1 %d %s\r\n%sContent-Length: %d\r\n\r\n%s",
		a.status, http.StatusText(a.status), header, len(a.body), a.body)
	return err
}

func newApplication(w *simulation) *application {
	a := &application{world: w, plan: w.schedule.app, books: map[string]*book{}, sessions: map[string]time.Time{fixedCookie: w.Began}}
	if a.plan.page.lookup == 0 {
		a.pageFrom = w.Began.Add(a.plan.page.at)
	}
	return a
}

// serve answers the requests of one connection.
func (a *application) serve(conn net.Conn) {
	defer conn.Close()

	reader := bufio.NewReader(conn)
	for {
		request, err := http.ReadRequest(reader)
		if err != nil {
			return
		}

		var answer appAnswer
		if request.URL.Path == "/messages" {
			answer = a.takeOrder(conn, request)
		} else {
			answer = a.answerCall(request)
		}
		a.world.logf("APP answers %s %s %s of %s: %v",
			request.URL.Path, request.Form.Encode(), request.Header.Get("Idempotency-Key"), conn.RemoteAddr(), answer)

		if answer.status == 0 || answer.writeTo(conn) != nil {
			return
		}
	}
}

// answerCall answers a request that carries no message.
func (a *application) answerCall(request *http.Request) appAnswer {
	id := request.FormValue("id")
	mark := request.FormValue("mark")

	a.mu.Lock()
	defer a.mu.Unlock()

	wanted := &book{}
	for _, b := range a.books {
		if b.id == id || mark != "" && b.mark == mark {
			wanted = b
			a.noteLookupLocked(b)
		}
	}

	if refusal, refused := a.refuseLocked(request); refused {
		return refusal
	}

	switch request.URL.Path {
	case "/login":
		return a.logInLocked()
	case "/search":
		return searchResult(wanted)
	case "/lookup":
		return lookupResult(wanted)
	default:
		return appAnswer{status: http.StatusNoContent}
	}
}

// searchResult cannot see a running request, and cannot tell half of the work from all of it.
func searchResult(b *book) appAnswer {
	if b.has(workWhole) || b.has(workHalf) {
		return appAnswer{status: http.StatusOK, body: "[" + b.mark + "]"}
	}
	return appAnswer{status: http.StatusOK, body: "[]"}
}

func lookupResult(b *book) appAnswer {
	switch {
	case b.has(workWhole):
		return appAnswer{status: http.StatusOK}
	case b.running > 0:
		return appAnswer{status: http.StatusConflict}
	default:
		return appAnswer{status: http.StatusNotFound}
	}
}

func (a *application) noteLookupLocked(b *book) {
	a.lookups++
	if a.lookups == a.plan.page.lookup {
		a.pageFrom = time.Now()
	}

	b.lookups = append(b.lookups, lookupEntry{at: time.Now(), byPage: a.showsPageLocked()})
}

func (a *application) showsPageLocked() bool {
	since := time.Since(a.pageFrom)
	return a.plan.page.status != 0 && since >= 0 && since < a.plan.page.span
}

// refuseLocked returns the proxy's page, or the answer to an ended session. Any other request keeps its session alive.
func (a *application) refuseLocked(request *http.Request) (refusal appAnswer, refused bool) {
	if a.showsPageLocked() {
		return pageOf(a.plan.page.status), true
	}
	if a.plan.access == accessOpen || request.URL.Path == "/login" {
		return appAnswer{}, false
	}

	cookie := request.Header.Get("Cookie")
	if time.Since(a.sessions[cookie]) > a.plan.idleLimit {
		return appAnswer{status: a.plan.denial, body: errorText + ": please log in"}, true
	}

	a.sessions[cookie] = time.Now()
	return appAnswer{}, false
}

func (a *application) logInLocked() appAnswer {
	a.logins++
	token := fmt.Sprint("token-", a.logins)
	a.sessions["session="+token] = time.Now()

	return appAnswer{status: http.StatusOK, body: fmt.Sprintf(`{"access_token":%q}`, token)}
}

func (a *application) endSessions() {
	a.mu.Lock()
	defer a.mu.Unlock()

	clear(a.sessions)
}

// takeOrder begins the work, which goes on whatever becomes of the connection. It returns once the answer is due.
func (a *application) takeOrder(conn net.Conn, request *http.Request) appAnswer {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return appAnswer{}
	}

	e := &entry{process: conn.RemoteAddr().String(), began: time.Now()}
	b, h := a.enter(request, e)
	h = a.plan.validate(h, body)

	crashed := a.world.service.nextCrash()
	a.world.work.Go(func() { a.commit(b, e, h, crashed) })
	if h.fault != nil {
		a.world.plantOn(e.process, *h.fault)
	}

	const answerTime = time.Microsecond // so that an answer follows its commit
	isHeard := staysOpen(conn, h.answerAfter+answerTime)

	a.mu.Lock()
	defer a.mu.Unlock()

	e.ended = time.Now()
	if isHeard {
		e.answer = h.answer
	}
	return e.answer
}

// enter puts a request into its book, and returns what is planned for it.
func (a *application) enter(request *http.Request, e *entry) (*book, handling) {
	a.mu.Lock()
	defer a.mu.Unlock()

	b := a.bookLocked(request.Header.Get("Idempotency-Key"))
	b.mark = request.URL.Query().Get("mark")
	b.entries = append(b.entries, e)
	b.running++

	if refusal, refused := a.refuseLocked(request); refused {
		return b, handling{work: workNone, answer: refusal}
	}

	plan, isPlanned := a.plan.orders[b.id]
	if !isPlanned {
		return b, soundHandling(time.Millisecond)
	}

	last := len(plan.handlings) - 1
	h := plan.handlings[min(b.handled, last)]
	if b.handled < last {
		a.calmFrom = later(a.calmFrom, time.Now().Add(max(h.commitAfter, h.answerAfter)))
	}
	b.handled++
	return b, h
}

func (a *application) bookLocked(id string) *book {
	if a.books[id] == nil {
		a.books[id] = &book{id: id}
	}
	return a.books[id]
}

// validate completes a handling for an order's body. Nothing of an invalid order is ever saved.
func (p *appPlan) validate(h handling, body []byte) handling {
	truth, action := p.api.success, "done"
	if !isValidOrder(body) {
		truth, action = p.api.rejection, "reject"
		h.work = workNone
	}

	if p.sendsAction {
		truth.action = action
	}
	if h.truthful {
		h.answer = truth
	}
	return h
}

func (a *application) commit(b *book, e *entry, h handling, crashed <-chan struct{}) {
	select {
	case <-time.After(h.commitAfter):
	case <-crashed:
		h.work = workNone
	}

	a.mu.Lock()
	b.running--
	e.work = h.work
	e.committed = time.Now()
	a.mu.Unlock()

	a.world.logf("APP commits %s of %s", h.work, b.id)
	a.world.happened(instantWorked)
}

// staysOpen waits for a time, or until the connection ends.
func staysOpen(conn net.Conn, d time.Duration) bool {
	if err := conn.SetReadDeadline(time.Now().Add(d)); err != nil {
		return false
	}

	_, err := conn.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded) && conn.SetReadDeadline(time.Time{}) == nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
