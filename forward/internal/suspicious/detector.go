package suspicious

import (
	"bytes"
	"net/http"
	"sync/atomic"
)

// usualAfter is how many successes in a row show what the handler's answers look like.
const usualAfter = 20

// Detector examines the answers of one queue.
type Detector struct {
	FailText     []byte
	ListsDone    bool // the user has said which statuses are successes
	MissingRoute bool // the URL names a front controller without a route

	pages        baseline
	proxyAnswers baseline
	noContent    atomic.Int32 // successes with 204, up to usualAfter
	mixed        atomic.Bool  // another status came among those
}

// Detect returns the most telling thing that is wrong with an answer, or None.
func (d *Detector) Detect(a *Answer) Kind {
	switch {
	case a.UnknownAction:
		return unknownAction
	case !a.Done:
		return None
	case a.isSourceCode():
		return sourceCode
	case a.hasFatalError():
		return fatalError
	case a.SaysDone && d.isError(a):
		return doneDespiteError
	case a.hasEarlyOutput():
		return earlyOutput
	case a.Status/100 != 2: // a success by the user's choice, such as 409 with the framework's error page
		return None
	}
	return d.compare(a)
}

func (d *Detector) isError(a *Answer) bool {
	hasFailText := len(d.FailText) > 0 && bytes.Contains(a.Body, d.FailText)
	return hasFailText || a.Status/100 == 3 || a.Status/100 == 5
}

// compare learns from a success, and returns how it differs from the usual ones.
func (d *Detector) compare(a *Answer) Kind {
	isPage := a.isWebPage()
	becamePage := d.pages.observe(isPage)
	becameProxys := d.proxyAnswers.observe(a.isProxysEmpty200())
	became200 := d.observeStatus(a.Status)

	switch {
	case isPage && (becamePage || d.MissingRoute || a.isLoginOrFile()):
		return webPage
	case becameProxys:
		return proxyAnswer
	case became200:
		return statusChanged
	}
	return None
}

// observeStatus reports a 200 from a service whose first successes were all 204. A later run of 204 proves nothing: a handler may
// answer that for duplicates.
func (d *Detector) observeStatus(status int) (unusual bool) {
	switch {
	case d.ListsDone || d.mixed.Load():
		return false
	case d.noContent.Load() >= usualAfter:
		return status == http.StatusOK
	case status == http.StatusNoContent:
		d.noContent.Add(1)
	default:
		d.mixed.Store(true)
	}
	return false
}

// baseline learns that the handler's successes lack a trait. It never unlearns that, because a page can stay for hours.
type baseline struct{ without atomic.Int32 }

func (b *baseline) observe(hasTrait bool) (unusual bool) {
	switch {
	case b.without.Load() >= usualAfter:
		return hasTrait
	case hasTrait:
		b.without.Store(0)
	default:
		b.without.Add(1)
	}
	return false
}
