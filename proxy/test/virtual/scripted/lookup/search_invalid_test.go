package lookup

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	invalidCause   = "The quantity must be positive"
	correctedOrder = "corrected order"
)

// atDefaultTimes undoes the short times of searchingByMark.
var atDefaultTimes = []string{"FORWARD_TIMEOUT=60s", "RETRY_BACKOFF=1s,5s,30s,2m,10m", "FORWARD_STATUS_UNKNOWN=499-599"}

// errorStyle is a way in which an application reports an invalid order.
type errorStyle struct {
	settings []string
	refusal  world.Reply
}

var (
	longTraceback = "Traceback" + strings.Repeat(`\n  File \"sale.py\"`, 450)
	rpcError      = `{"error":{"code":2,"data":{"debug":"` + longTraceback + `","message":"` + invalidCause + `"}}}`
	soapFault     = "<Envelope><Fault><faultstring>" + invalidCause + "</faultstring></Fault>"

	jsonRPC = errorStyle{
		[]string{"FORWARD_STATUS_DONE=200", "FORWARD_DONE_TEXT=result", "FORWARD_STATUS_REJECT=200,400"},
		world.Reply{Status: http.StatusOK, Body: rpcError},
	}
	graphQL = errorStyle{
		[]string{"FORWARD_STATUS_DONE=200", "FORWARD_FAIL_TEXT=errors", "FORWARD_STATUS_REJECT=200,400"},
		world.Reply{Status: http.StatusOK, Body: `{"errors":[{"message":"` + invalidCause + `"}]}`},
	}
	soap = errorStyle{
		[]string{"FORWARD_STATUS_REJECT=400,500"},
		world.Reply{Status: http.StatusInternalServerError, Body: soapFault},
	}

	savedOrder = world.Reply{Status: http.StatusOK, Body: `{"result":1}`}
)

// startRefusing starts two replicas. The application refuses each ID that begins with "bad", until it is corrected.
func (a *searchApp) startRefusing(style errorStyle, settings ...string) *world.Replica {
	a.w.Handle(func(r world.Request) world.Reply {
		if strings.HasPrefix(r.ID, "bad") && r.Body != correctedOrder {
			return style.refusal
		}
		a.store(r)
		return savedOrder
	})

	settings = slices.Concat(atDefaultTimes, style.settings, settings)
	first := a.startWithWitness(settings...)
	a.w.Start("second", settings...)
	return first
}

// correct edits the last dead letter.
func correct(w *world.World, environ []string, options ...string) world.Result {
	names := story.DeadLetterNames(w, environ...)
	if len(names) == 0 {
		return world.Result{Stderr: "there is no dead letter"}
	}

	args := slices.Concat([]string{"dead-letters", "edit", world.Queue, names[len(names)-1], "--no-backup", "--file", "-"}, options)
	return w.StartCommand(world.Call{Args: args, Environ: environ, Stdin: strings.NewReader(correctedOrder)}).Wait()
}

func wantCorrected(w *world.World) {
	result := correct(w, nil, "--yes")
	w.WantText("the edit", result.Stdout+result.Stderr, "sent to orders")
}

func TestAnInvalidOrderIsRejectedWithItsCauseAndCanBeCorrected(t *testing.T) {
	for name, c := range map[string]struct {
		style    errorStyle
		copies   int
		settings []string
	}{
		"JSON-RPC":          {jsonRPC, 1, nil},
		"GraphQL":           {graphQL, 1, nil},
		"SOAP":              {soap, 1, nil},
		"published twice":   {jsonRPC, 2, nil},
		"four times":        {soap, 4, nil},
		"twice, in order":   {soap, 2, []string{"ORDERING=queue"}},
		"twice, at a rate":  {jsonRPC, 2, []string{"FORWARD_RATE=2"}},
		"without conflicts": {soap, 1, []string{"DEDUP_ON_CONFLICT=duplicate"}},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startRefusing(c.style, c.settings...)
			w.Publish(slices.Repeat([]string{"bad"}, c.copies)...)
			time.Sleep(140 * time.Second)

			w.Want("requests", len(w.Requests("bad")), 2)
			w.WantDuration("the resend", w.AwaitRequest("bad", 2).At.Sub(w.Requests("bad")[0].At), "61s..70s")
			w.WantFinished(slices.Repeat([]string{"bad rejected"}, c.copies)...)
			for _, name := range story.DeadLetterNames(w) {
				shown := w.Command("dead-letters", "show", world.Queue, name).Stdout
				w.WantText("the dead letter", shown, invalidCause, "no search has found its work")
			}

			wantCorrected(w)
			time.Sleep(15 * time.Second)

			app.wantItems("bad", 1)
			w.WantFinished(slices.Repeat([]string{"bad rejected"}, c.copies-1)...)
		})
	}
}

func TestInspectAndTheLogNameTheCauseOfAnInvalidOrder(t *testing.T) {
	runSearch(t, "behind a traceback", func(w *world.World, app *searchApp) {
		w.Script("bad", jsonRPC.refusal)
		w.Script("witness", savedOrder)
		r := app.startWithWitness(slices.Concat(atDefaultTimes, jsonRPC.settings)...)
		app.store(w.Requests("witness")[0])
		w.Publish("bad")

		time.Sleep(30 * time.Second)
		w.WantText("inspect", r.Command("inspect", world.Queue).Stdout, invalidCause)
		w.WantLogged(0, "without FORWARD_DONE_TEXT") // no notice, because the settings expect this answer

		time.Sleep(2 * time.Minute)
		w.WantText("inspect", r.Command("inspect", world.Queue).Stdout, invalidCause)
		w.WantText("the log", fmt.Sprint(w.Logged("dead letter", "id=bad")), invalidCause)
	})
}

func TestTheStoreDoesNotShowTheErrorOfAnInvalidOrder(t *testing.T) {
	world.RunCase(t, "it can quote the message", searchingByMark, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(soap.refusal))
		w.Start("first", soap.settings...)
		w.Publish("bad")
		time.Sleep(3 * time.Second)

		memos, err := w.Memos().Read(t.Context(), fmt.Sprintf("rejected:%.16x", sha256.Sum256([]byte(w.Key("bad")))))
		w.Want("the error", err, nil)
		w.WantText("the memo", memos[0], "1 500")
		w.Want("the memo shows the cause", strings.Contains(memos[0], invalidCause), false)
	})
}

func TestTheBrakeQuotesAnErrorThatComesWith200(t *testing.T) {
	runSearch(t, "at a start", func(w *world.World, _ *searchApp) {
		w.Handle(world.Always(jsonRPC.refusal))
		r := w.Start("first", slices.Concat(atDefaultTimes, jsonRPC.settings)...)
		w.Publish(world.IDs("bad", 5)...)
		time.Sleep(10 * time.Second)

		w.WantText("the page", story.StatusPageOf(r), "answers 200 without confirming the work", "response: "+invalidCause)
	})
}

func TestOnlyTwoListedErrorsInARowRejectAnOrder(t *testing.T) {
	gatewayError := world.Reply{Status: http.StatusBadGateway}

	for name, c := range map[string]struct {
		replies     []world.Reply
		deadLetters []string
	}{
		"an error that passes":    {[]world.Reply{soap.refusal, savedOrder}, nil},
		"after a gateway's error": {[]world.Reply{gatewayError, soap.refusal, savedOrder}, nil},
		"with another in between": {[]world.Reply{soap.refusal, gatewayError, soap.refusal, savedOrder}, nil},
		"the last two":            {[]world.Reply{gatewayError, soap.refusal, soap.refusal}, []string{"a rejected"}},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startRefusing(soap)
			w.Script("a", c.replies...)
			w.Publish("a")
			time.Sleep(4 * time.Minute)

			w.Want("requests", len(w.Requests("a")), len(c.replies))
			w.WantFinished(c.deadLetters...)
		})
	}

	runSearch(t, "a status that is not listed keeps its attempts", func(w *world.World, app *searchApp) {
		app.startRefusing(soap, "FORWARD_STATUS_REJECT=400", "RETRY_MAX_ATTEMPTS=3")
		w.Publish("bad")
		time.Sleep(4 * time.Minute)

		w.Want("requests", len(w.Requests("bad")), 3)
		w.WantFinished("bad attempts-exhausted")
		wantCorrected(w)
	})

	runSearch(t, "errors during a failing health check do not count", func(w *world.World, app *searchApp) {
		app.startRefusing(soap)
		w.Handle(func(r world.Request) world.Reply {
			if r.Earlier >= 2 {
				app.store(r)
				return savedOrder
			}
			app.set(searchFaults{loggedOut: true})
			time.AfterFunc(10*time.Second, func() { app.set(searchFaults{}) })
			return soap.refusal
		})
		w.Publish("a")
		time.Sleep(3 * time.Minute)

		app.wantExact("a")
	})
}

func TestWorkThatIsSavedAfterAListedErrorIsNeitherRepeatedNorRejected(t *testing.T) {
	for _, request := range []int{1, 2} {
		runSearch(t, fmt.Sprint("request ", request), func(w *world.World, app *searchApp) {
			app.startRefusing(soap)
			w.Publish("bad", "bad")
			time.Sleep(time.Duration(request-1) * time.Minute)
			refused := w.AwaitRequest("bad", request)

			time.Sleep(58 * time.Second)
			app.store(refused)
			time.Sleep(time.Minute)

			w.Want("requests", len(w.Requests("bad")), request)
			app.wantExact("bad")
		})
	}
}

func TestAMaintenancePageWithAListedStatusRejectsNoBacklog(t *testing.T) {
	runSearch(t, "while the health path passes", func(w *world.World, app *searchApp) {
		app.startWithWitness(slices.Concat(atDefaultTimes, soap.settings)...)
		w.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError, Body: "maintenance"}))
		w.Publish(world.IDs("good", 60)...)
		time.Sleep(3 * time.Minute)

		w.Handle(app.post)
		time.Sleep(6 * time.Minute)
		app.wantExact(world.IDs("good", 60)...)
	})
}

func TestACorrectionAfterAnUnknownOutcome(t *testing.T) {
	// rejected runs a test once the order "bad" is a dead letter.
	rejected := func(name string, test func(w *world.World, app *searchApp)) {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startRefusing(soap, "FORWARD_TIMEOUT=5s")
			w.Publish("bad")
			time.Sleep(30 * time.Second)
			test(w, app)
		})
	}

	rejected("needs a confirmation", func(w *world.World, _ *searchApp) {
		result := correct(w, nil)
		w.WantText("the edit", result.Stderr, "both can be saved", "--yes")
		w.WantFinished("bad rejected")
	})

	rejected("becomes a dead letter if the original appears", func(w *world.World, app *searchApp) {
		app.store(w.Requests("bad")[1])
		wantCorrected(w)
		time.Sleep(15 * time.Second)

		app.wantItems("bad", 1)
		w.WantFinished("bad unknown-outcome")
		name := story.DeadLetterNames(w)[0]
		shown := w.Command("dead-letters", "show", world.Queue, name).Stdout
		w.WantText("the dead letter", shown, "found the original's work", correctedOrder)
		refusal := w.Command("dead-letters", "edit", world.Queue, name, "--keep-body").Stderr
		w.WantText("another edit", refusal, "cannot be edited", "may have processed the original body")

		w.Want("exit code of done", w.Command("dead-letters", "done", world.Queue, name, "--yes").Code, 0)
		app.wantExact("bad")
	})

	for _, status := range []int{http.StatusTooManyRequests, http.StatusBadRequest} {
		rejected(fmt.Sprint("is kept if the original appears while it gets ", status), func(w *world.World, app *searchApp) {
			original := w.Requests("bad")[1]
			w.Handle(func(world.Request) world.Reply {
				app.store(original)
				return world.Reply{Status: status}
			})
			wantCorrected(w)
			time.Sleep(15 * time.Second)

			app.wantItems("bad", 1)
			w.WantFinished("bad unknown-outcome")
		})
	}

	runSearch(t, "is kept through a crash before its dead letter is published", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(soap.settings...)
		w.Script("bad", soap.refusal)
		w.Publish("bad")
		time.Sleep(30 * time.Second)

		app.store(w.Requests("bad")[1])
		app.set(searchFaults{replace: func(string) *world.Reply {
			w.Broker.SetAlarm(true)
			return nil
		}, delay: time.Second})
		r.SetPaused(true)
		wantCorrected(w)
		r.SetPaused(false)
		time.Sleep(10 * time.Second)
		w.WantRecord("bad", dedup.StateDead)

		r.Kill()
		app.set(searchFaults{})
		w.Broker.SetAlarm(false)
		time.Sleep(time.Second)
		w.Broker.Purge(world.DeadLetterQueue) // as if the publish had not left the process
		r.StartAgain()
		time.Sleep(30 * time.Second)

		w.WantFinished("bad unknown-outcome")
		for _, name := range story.DeadLetterNames(w) {
			w.WantText("the dead letter", w.Command("dead-letters", "show", world.Queue, name).Stdout, "original's work")
		}
	})

	for name, c := range map[string]struct {
		originalAppears bool
		onConflict      string
		deadLetter      string
	}{
		"lets no duplicate ahead of it be sent":     {false, "deadletter", "bad rejected"},
		"is kept if a duplicate finds the original": {true, "deadletter", "bad conflict"},
		"also where conflicts count as duplicates":  {true, "duplicate", "bad conflict"},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			// Deliveries that arrive together race for the claim.
			oneByOne := []string{"PREFETCH=1", "FORWARD_CONCURRENCY=1", "DEDUP_ON_CONFLICT=" + c.onConflict}
			r := app.startWithWitness(append(oneByOne, soap.settings...)...)
			w.Script("bad", soap.refusal)
			w.Publish("bad")
			time.Sleep(30 * time.Second)
			r.SetPaused(true)

			if c.originalAppears {
				app.store(w.Requests("bad")[1])
			}
			w.Script("bad", savedOrder)
			w.Publish("bad")
			wantCorrected(w)
			r.SetPaused(false)
			time.Sleep(30 * time.Second)

			for _, request := range w.Requests("bad")[2:] {
				w.Want("a later request", request.Body, correctedOrder)
			}
			w.WantFinished(c.deadLetter)
		})
	}

	runSearch(t, "is not repeated by the edit of a second dead letter", func(w *world.World, app *searchApp) {
		app.startRefusing(soap, "FORWARD_TIMEOUT=5s")
		w.Publish("bad", "bad")
		time.Sleep(30 * time.Second)

		for range 2 {
			wantCorrected(w)
			time.Sleep(15 * time.Second)
		}
		app.wantExact("bad")
	})

	runSearch(t, "is refused if the ID is a hash", func(w *world.World, app *searchApp) {
		app.startWithWitness(append([]string{"DEDUP_ID_FROM=hash"}, soap.settings...)...)
		w.Handle(world.Always(soap.refusal))
		w.Publish("bad")
		time.Sleep(30 * time.Second)

		result := correct(w, []string{"DEDUP_ID_FROM=hash"}, "--yes")
		w.WantText("the edit", result.Stderr, "its ID is a hash of the content")
	})

	runSearch(t, "follows a 503 and then a 400", func(w *world.World, app *searchApp) {
		app.startRefusing(soap, "FORWARD_TIMEOUT=5s")
		w.Script("a", world.Reply{Status: http.StatusServiceUnavailable}, world.Reply{Status: http.StatusBadRequest}, savedOrder)
		w.Publish("a")
		time.Sleep(30 * time.Second)
		wantCorrected(w)
		time.Sleep(15 * time.Second)

		w.WantRequests("witness #1 200", "a #1 503", "a #2 flagged 400", "a #1 flagged 200")
		w.WantFinished()
	})

	runSearch(t, "is refused if the message cannot be searched for", func(w *world.World, app *searchApp) {
		app.startWithWitness(searchingByID...)
		w.Script("a/1", world.Reply{Drop: true}, world.Reply{Status: http.StatusBadRequest})
		w.Publish("a/1")
		time.Sleep(15 * time.Second)
		w.Command("dead-letters", "retry", world.Queue, story.DeadLetterNames(w)[0])
		time.Sleep(15 * time.Second)

		w.WantFinished("a/1 rejected")
		w.WantText("the edit", correct(w, nil, "--yes").Stderr, "may have processed the original body")
	})
}

func TestAnInvalidFirstOrderDoesNotStopAnOrderedQueue(t *testing.T) {
	for name, copies := range map[string]int{"published once": 1, "published twice": 2} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			w.Start("first", slices.Concat(atDefaultTimes, soap.settings, []string{"ORDERING=queue"})...)
			w.Script("bad", soap.refusal)
			w.Publish(slices.Repeat([]string{"bad"}, copies)...)
			w.Publish("good")
			time.Sleep(140 * time.Second)

			app.wantItems("good", 1)
			w.WantLogged(0, untrustedSearch)
			w.WantFinished(slices.Repeat([]string{"bad unknown-outcome"}, copies)...)

			for _, name := range story.DeadLetterNames(w) {
				w.WantText("the dead letter", w.Command("dead-letters", "show", world.Queue, name).Stdout, invalidCause)
				w.Command("dead-letters", "retry", world.Queue, name)
			}
			time.Sleep(140 * time.Second)
			wantCorrected(w)
		})
	}
}

func TestTheBrakeBeginsWithInvalidMessagesIfTheirAnswerIsARejection(t *testing.T) {
	for name, style := range map[string]errorStyle{"JSON-RPC": jsonRPC, "GraphQL": graphQL, "SOAP": soap} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			r := app.startRefusing(style)
			story.PublishThenWait(w, time.Minute, world.IDs("bad", 80)...)

			w.WantText("the status", r.Admin("GET /queues").Body, `"hint": "the messages are probably invalid`)
			w.WantText("the release", r.Command("resume", world.Queue, "--release-brake").Stderr, "the brake is released")
			w.WantText("a second release", r.Command("resume", world.Queue, "--release-brake").Stderr, "the brake was not holding")
		})
	}
}

func TestCheckNamesTheLikelyCauseBeforeAnInvalidSample(t *testing.T) {
	for status, cause := range map[int]string{
		http.StatusNotFound:             "check the path of FORWARD_URL",
		http.StatusInternalServerError:  "read in the service's log",
		http.StatusUnsupportedMediaType: "does not accept this content type",
		http.StatusForbidden:            "requires credentials",
	} {
		world.RunCase(t, http.StatusText(status), world.Options{}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: status}))

			report := w.Command("check", "--dry-request", "{}").Stdout

			before, after, _ := strings.Cut(report, cause)
			must.Omit(t, before, "sample")
			must.Contain(t, after, "sample")
		})
	}

	runSearch(t, "a crash, with a search", func(w *world.World, _ *searchApp) {
		w.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError}))

		report := w.StartCommand(world.Call{Args: []string{"check", "--dry-request", "{}"}, Environ: atDefaultTimes}).Wait().Stdout

		_, after, _ := strings.Cut(report, "read in the service's log")
		w.WantText("what follows the cause in "+report, after, "set FORWARD_STATUS_REJECT=400,422,500")
	})
}
