package page

import (
	"html"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/test/kit/must"
)

// allWell is a queue that is consumed.
func allWell() status.Snapshot {
	up := status.Dependency{Up: true, Since: time.Unix(1000, 0)}
	return status.Snapshot{
		Status: status.Status{State: status.StateConsuming, Started: time.Unix(0, 0), Store: up, Version: "test"},
		Queue:  status.Queue{Name: "orders", Consumer: up, Service: up, DeadLetters: up, WaitQueues: up, DeadLetterQueue: "orders.dead", Prefetch: 16, Concurrency: 4},
	}
}

func ago(d time.Duration) *time.Time {
	then := time.Now().Add(-d)
	return &then
}

func downWith(problem, why string) status.Dependency {
	return status.Dependency{Problem: problem, Why: why, Since: time.Unix(2000, 0)}
}

// viewOf is the page of these queues, which have one state and store: the first one's.
func viewOf(queues ...status.Snapshot) *view {
	s := queues[0].Status
	for _, q := range queues {
		s.Queues = append(s.Queues, q.Queue)
	}
	return newView(s, queues, time.Unix(3600, 0))
}

func TestASharedNoticeNamesTheLimitOfEachQueue(t *testing.T) {
	orders, prices := allWell(), allWell()
	prices.Name = "prices"
	prices.Drops.Retention.TTL = new(20 * time.Second)
	orders.Service = downWith("dial tcp: refused", "")
	prices.Service = orders.Service

	v := viewOf(orders, prices)

	const effect = "</span>: Messages go back to the queue and wait there. No attempt is used up."
	must.Equal(t, "notices", 1, len(v.notices))
	must.Contain(t, htmlOf(t, v), "orders"+effect+"</p>", "prices"+effect+" The queue has a TTL of 20 s")
}

// TestNoticesOfManyQueues are put together, and name some.
func TestNoticesOfManyQueues(t *testing.T) {
	queues := make([]status.Snapshot, 50)
	for i := range queues {
		queues[i] = allWell()
		queues[i].Name = "tenant-" + string(rune('a'+i%26)) + string(rune('a'+i/26))
		if i >= 20 {
			queues[i].Service = downWith("refused by "+queues[i].Name, "")
		}
	}
	v := viewOf(queues...)
	if want := "The service of 30 queues cannot be reached | 30 of 50 queues are stopped"; headlineOf(v) != want {
		t.Errorf("headline %q, want %q", headlineOf(v), want)
	}
	if len(v.notices) != 1 || !strings.Contains(htmlOf(t, v), "tenant-bb</span> and 22 more") || len(v.notices[0].errors) != maxNoticeErrors {
		t.Errorf("%d notices, the first: %+v", len(v.notices), v.notices[0])
	}
	if v.queues[0].severity != status.SeverityStopped || v.queues[49].severity != status.SeverityOK || strings.Contains(htmlOf(t, v), " open>") {
		t.Error("stopped queues do not come first, or many queues are open")
	}
	if !slices.Contains(v.queues[29].errors, "refused by "+v.queues[29].Name) {
		t.Errorf("%s does not say its own error", v.queues[29].Name)
	}
	for i := range queues {
		queues[i].Service = downWith("refused", "")
	}
	if v = viewOf(queues...); headlineOf(v) != "The service of 50 queues cannot be reached | All 50 queues are stopped" || !strings.Contains(htmlOf(t, v), ">all 50 queues") || len(v.queues[0].errors) > 0 {
		t.Errorf("%s: %+v, %v", headlineOf(v), v.notices[0], v.queues[0].errors)
	}
}

func TestTheNoticeCountsWaitingDeadLettersInItsHeading(t *testing.T) {
	waitingIn := func(queue, deadLetterQueue string, count int) status.Snapshot {
		s := allWell()
		s.Name = queue
		s.DeadLetterQueue = deadLetterQueue
		s.DeadLettersWaiting = &count
		return s
	}

	one := htmlOf(t, viewOf(waitingIn("orders", "orders.dead", 1)))
	must.Contain(t, one, "<h2>1 dead letter is waiting</h2>", "<b>Details")
	must.Omit(t, one, "<q>")

	several := viewOf(waitingIn("orders", "orders.dead", 1200), waitingIn("bills", "all.dead", 3), waitingIn("mails", "all.dead", 3))
	must.Contain(t, htmlOf(t, several), "<h2>1,203 dead letters are waiting</h2>")
}

func TestEachErrorOfASharedNoticeNamesItsQueues(t *testing.T) {
	queues := make([]status.Snapshot, 3)
	for i, name := range []string{"orders", "bills", "mails"} {
		queues[i] = allWell()
		queues[i].Name = name
		queues[i].Service = downWith("refused", "")
	}
	must.Omit(t, htmlOf(t, viewOf(queues...)), `<p class="error"><span class="name">`)

	queues[1].Service = downWith("timed out", "")
	const quote = `</span>: <span class="sr-only">Error: </span><q>`
	must.Contain(t, htmlOf(t, viewOf(queues...)), ">orders, mails"+quote+"refused<", ">bills"+quote+"timed out<")

	informational := viewOf(queues...)
	informational.notices[0].Informational = true
	must.Contain(t, htmlOf(t, informational), ">orders, mails</span>: refused</p>", ">bills</span>: timed out</p>")
}

func TestHeadlineNamesTheCause(t *testing.T) {
	for want, f := range map[string]failure.Failure{
		"The service of orders answers 500":                    {Kind: failure.Request, Outcome: forward.Fail, Status: 500},
		"The service of orders answers 504":                    {Kind: failure.Request, Outcome: forward.Unknown, Status: 504},
		"The service of orders times out or drops connections": {Kind: failure.Request, Outcome: forward.Unknown},
		"The service of orders does not report on its jobs":    {Kind: failure.Job, Outcome: forward.Unknown},
		"Messages have no ID (orders)":                         {Kind: failure.Unsent, Reason: dedup.ReasonMissingID},
		"Different messages have the same ID (orders)":         {Kind: failure.Unsent, Reason: dedup.ReasonConflict},
	} {
		healthy, braked, retrying := allWell(), allWell(), allWell()
		healthy.Name = "refunds"
		braked.Brake = &status.Brake{Failure: f}
		retrying.Retrying = 1
		retrying.Failures = []status.RecentFailure{{Failure: failure.Failure{Kind: failure.DeadLetter, Status: 422}}, {Failure: f, Next: ago(0)}}
		for _, q := range []status.Snapshot{braked, retrying} {
			if _, got := viewOf(healthy, q).headline(); got != want {
				t.Errorf("headline %q, want %q", got, want)
			}
		}
	}
}

func TestCommandsNameTheQueue(t *testing.T) {
	for name, argument := range map[string]string{"orders": "orders", "new orders": "'new orders'", "it's $1": `'it'\''s $1'`} {
		q := allWell()
		q.Name, q.Paused = name, []status.Pause{{Why: "admin"}}
		other := q
		other.Name = "refunds"
		for _, queues := range [][]status.Snapshot{{q}, {q, other}} {
			text := html.UnescapeString(htmlOf(t, viewOf(queues...)))
			must.Contain(t, text, "rabbitonce resume "+argument+"</code>")
			must.Omit(t, text, "QUEUE")
			must.Equal(t, "mentions other queues", len(queues) > 1, strings.Contains(text, "other affected queues"))
		}
	}
}

// headlineOf returns the headline and, if it names a problem, the first sentence below it.
func headlineOf(v *view) string {
	severity, text := v.headline()
	if severity < status.SeverityWarning {
		return text
	}
	impact, _, _ := strings.Cut(v.subheading(), ". ")
	return text + " | " + impact
}

func htmlOf(t *testing.T, v *view) string {
	t.Helper()
	var b strings.Builder
	must.Succeed(t, v.render(&b))
	return b.String()
}
