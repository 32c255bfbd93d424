package suspicious

import (
	"net/http"
	"sync/atomic"

	"rabbitonce/forward/internal/readable"
)

// baselineSize is how many successes in a row show what the handler's answers look like.
const baselineSize = 20

// Detector examines the answers of one queue.
type Detector struct {
	FailText     []byte // FORWARD_FAIL_TEXT
	ListsDone    bool   // FORWARD_STATUS_DONE is set
	HasDoneText  bool   // FORWARD_DONE_TEXT is set
	MissingRoute bool   // the URL names a front controller without a route

	pages          baseline     // learns that successes are not web pages
	proxyAnswers   baseline     // learns that successes do not look like a proxy's empty 200
	noContentCount atomic.Int32 // successes with 204, up to baselineSize
	mixedStatuses  atomic.Bool  // another status came before that count was reached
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
	case a.hasDaprFailure():
		return daprStatus
	case a.hasEarlyOutput():
		return earlyOutput
	case d.HasDoneText: // the text has confirmed the work, whatever the page looks like
		return None
	case a.redirectsToLogin():
		return loginRedirect
	case a.Status/100 != 2: // a success by the user's choice, such as 409 with the framework's error page
		return None
	}
	return d.compareWithBaseline(a)
}

// isError reports whether an answer is a redirect or a server error, or contains FORWARD_FAIL_TEXT.
func (d *Detector) isError(a *Answer) bool {
	hasFailText := len(d.FailText) > 0 && new(readable.Finder).FindIn(a.Header, a.Body, d.FailText) != nil
	return hasFailText || a.Status/100 == 3 || a.Status/100 == 5
}

// compareWithBaseline learns from a success, and returns how it differs from the usual successes, or None.
func (d *Detector) compareWithBaseline(a *Answer) Kind {
	isPage := a.isWebPage()
	becamePage := d.pages.observe(isPage)
	becameProxyAnswer := d.proxyAnswers.observe(a.isEmpty200FromProxy())
	became200 := d.observeStatus(a.Status)

	// A handler may answer with a page, so a page is suspicious only with a second sign.
	unexpectedPage := isPage && (becamePage || d.MissingRoute || a.isLoginOrFile())

	switch {
	case unexpectedPage:
		return webPage
	case becameProxyAnswer:
		return proxyAnswer
	case became200:
		return statusChanged
	}
	return None
}

// observeStatus learns from the status of a success. It returns true for a 200 from a service whose first successes
// were all 204. Only the first baselineSize successes count: a handler that answers 200 for new work may later answer
// 204 for many duplicates in a row.
func (d *Detector) observeStatus(status int) (unusual bool) {
	// A 200 is expected if FORWARD_STATUS_DONE allows it, or if the first successes were not all 204.
	if d.ListsDone || d.mixedStatuses.Load() {
		return false
	}
	if d.noContentCount.Load() >= baselineSize {
		return status == http.StatusOK
	}

	if status == http.StatusNoContent {
		d.noContentCount.Add(1)
	} else {
		d.mixedStatuses.Store(true)
	}
	return false
}

// baseline learns that the handler's successes lack a trait, such as being a web page. It never unlearns that, because
// a wrong page can be served for hours.
type baseline struct {
	streak atomic.Int32 // successes in a row without the trait, up to baselineSize
}

// observe counts a success. After baselineSize successes in a row without the trait, a success with the trait is
// unusual.
func (b *baseline) observe(hasTrait bool) (unusual bool) {
	if b.streak.Load() >= baselineSize { // the baseline is complete, and no longer changes
		return hasTrait
	}

	if hasTrait {
		b.streak.Store(0)
	} else {
		b.streak.Add(1)
	}
	return false
}
