package check

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rabbitonce/dedup/database"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow/pace"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/pipeline/resolve/search"
	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/wait"
)

const (
	searchTimeout  = 3 * time.Second // tells late work from missing work; both fail the check
	searchInterval = 250 * time.Millisecond
)

// failedItemRemedy comes before any advice to count an answer as a success, because a service may store what it refuses.
const failedItemRemedy = "look at that item in the service. If it has failed, like a declined payment, messages would be lost: " +
	"let %s leave out states that mean failure. Only if it has succeeded, "

// drySearch proves the service's search with the work of the dry request.
type drySearch struct {
	subject findingSubject
	client  *forward.Client
	queue   *config.Queue
	search  *search.Search
	pacer   *pace.Pacer
	says    searchWording
}

// run sends the dry request, and searches for its work before and after.
func (d drySearch) run(ctx context.Context, request *forward.Request) []finding {
	terms, err := d.search.TermsOf(request)
	if err != nil {
		return []finding{d.failure(err)}
	}

	foundBefore, err := d.search.Finds(ctx, terms)
	switch {
	case isTimedOut(ctx):
		return []finding{noTimeToSend(d.subject)}
	case err != nil:
		return []finding{d.failure(err)}
	case foundBefore:
		return []finding{d.subject.fail("the search finds the sample before it is sent", "give the sample an ID that the service has not seen")}
	}

	d.pacer.Await(ctx) // this turn stays unused: see findsAtOnce
	if !awaitDryTurn(ctx, d.client, d.pacer) {
		return []finding{noTimeToSend(d.subject)}
	}
	return blameTimeout(ctx, d.subject, d.sendAndFind(ctx, request, terms))
}

func (d drySearch) sendAndFind(ctx context.Context, request *forward.Request, terms search.Terms) []finding {
	verdict, result := sendDryRequest(ctx, d.subject, d.client, d.queue, request)
	if result.Status == 0 {
		return []finding{verdict}
	}

	lag, err := d.awaitWork(ctx, terms, d.findsAtOnce)
	_, beganLate := errors.AsType[delivery.Postponed](err)
	if beganLate {
		lag, err = d.awaitWork(ctx, terms, d.search.Finds)
	}

	switch {
	case errors.Is(err, search.ErrBlind) && result.Outcome != forward.Done:
		return []finding{d.explainRefusal(verdict, result), d.subject.info("the search finds no work of the dry request")}
	case errors.Is(err, search.ErrBlind):
		return []finding{verdict, d.missingWork()}
	case err != nil:
		return []finding{verdict, d.failure(err)}
	}

	if result.Outcome != forward.Done {
		remedy := withoutOverlap(d.uncountedRemedy(result), result.Status, d.client, &d.queue.Forward)
		remedy = fmt.Sprintf(failedItemRemedy, d.says.filter) + remedy
		verdict = d.subject.fail(verdict.Message.String()+", although the search finds its work", remedy)
	}
	return []finding{verdict, d.judgeFoundWork(ctx, terms, lag, beganLate)}
}

// findsAtOnce searches right after the dry request, because a wait would hide a lagging index. In return, a turn stays
// unused on either side of the two. A limit without a burst refuses this search, with any status: it is then Postponed.
func (d drySearch) findsAtOnce(ctx context.Context, terms search.Terms) (bool, error) {
	found, err := d.search.FindsNow(pace.Hurried(ctx), terms)
	d.pacer.Await(ctx)

	if err != nil && d.pacer.Interval() > 0 {
		return false, delivery.Postponed{}
	}
	return found, err
}

// awaitWork returns how late the work appears, or search.ErrBlind. The lag is 0 if the first search finds the work,
// however long that search takes. finds makes the first search.
func (d drySearch) awaitWork(
	ctx context.Context, terms search.Terms, finds func(context.Context, search.Terms) (bool, error),
) (lag time.Duration, err error) {
	began := time.Now()

	for lag <= searchTimeout {
		found, err := finds(ctx, terms)
		if found || err != nil {
			return lag, err
		}
		finds = d.search.Finds

		if err := wait.Sleep(ctx, searchInterval); err != nil {
			return lag, err
		}
		lag = time.Since(began)
	}
	return lag, search.ErrBlind
}

func (d drySearch) judgeFoundWork(ctx context.Context, terms search.Terms, lag time.Duration, beganLate bool) finding {
	if err := d.search.CheckFilter(ctx, terms); err != nil {
		return d.failure(err)
	}

	if lag > 0 {
		problem := fmt.Sprintf("the search finds the dry request's work only after %s. %s", lag.Round(time.Millisecond), d.says.lagging)
		return d.subject.fail(problem, d.says.unlag)
	}
	if beganLate {
		return d.subject.info("the search finds the dry request's work. The service's rate limit delayed the search, " +
			"so check could not test whether it lags: make sure that it reads the database")
	}
	return d.subject.ok("the search finds the dry request's work at once. %s", d.says.caveat)
}

func (d drySearch) missingWork() finding {
	return d.subject.fail("the dry request counts as a success, but the search does not find its work",
		"look in the service. If the work is missing, messages would be lost: set "+hint.AnyDoneText+". "+
			"If it is there, "+d.says.widen+". If the search finds it later, "+d.says.unlag+d.says.aboutID)
}

// uncountedRemedy is for an answer that does not count as a success, although the work was done.
func (d drySearch) uncountedRemedy(result forward.Result) string {
	setup := dryHints(d.client, &d.queue.Forward)

	switch {
	case result.Why.IsFalseSuccess():
		return "make its answer count. " + setup.ForFalseSuccess(result.Why)
	case result.Why == forward.WhyNoDoneText:
		return "set " + setup.DoneText(result)
	case result.Why == forward.WhyFailText:
		return "set FORWARD_FAIL_TEXT to a text that no success has"
	case result.Err == nil && result.Status < http.StatusBadRequest, result.Why == forward.WhyFormRedirect:
		return "set " + setup.SuccessSettings(result)
	case result.Why == forward.WhyNotAcceptable:
		return "make its answer count: " + setup.For(result)
	case result.Outcome == forward.Unknown:
		return "read in the service's log why it fails after its work"
	}
	return fmt.Sprintf("add %d to FORWARD_STATUS_UNKNOWN, and read in the service's log why it fails after its work", result.Status)
}

func (d drySearch) failure(err error) finding {
	remedy := searchRemedy(d.search, err)
	if errors.Is(err, database.ErrMisfit) {
		remedy += d.says.aboutID
	}
	return d.subject.fail(err.Error(), remedy)
}
