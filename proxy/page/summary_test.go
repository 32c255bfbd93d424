package page

import (
	"html"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/kit/must"
	"rabbitonce/proxy/status"

	"github.com/google/go-cmp/cmp"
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

// TestConditions: each row of the table is found where it should be, is the only one found, and has the text that an operator needs.
func TestConditions(t *testing.T) {
	cases := map[string]struct {
		change   func(*status.Snapshot)
		want     []string // names of the notices
		headline string
		says     []string // in the first notice
	}{
		"all well": {func(*status.Snapshot) {}, nil, "The queue is consumed", nil},
		"paused": {
			func(s *status.Snapshot) {
				s.Paused, s.Consumer = []status.Pause{{Why: "admin", Since: time.Now()}}, downWith("paused on request", "halted")
			},
			[]string{"paused"},
			"An operator paused the queue with rabbitonce pause | The queue is stopped",
			[]string{"rabbitonce resume orders"},
		},
		"deleted during a pause": {
			func(s *status.Snapshot) {
				s.Paused, s.Consumer = []status.Pause{{Why: "admin", Since: time.Now()}}, downWith("no queue", "queue-missing")
			},
			[]string{"paused", "broker"},
			"An operator paused the queue with rabbitonce pause, and 1 more problem | The queue is stopped",
			[]string{"are lost"},
		},
		"policy": {
			func(s *status.Snapshot) {
				s.Refused, s.Consumer = "the policy slow sets delayed-retry-type", downWith(status.NotReachedYet, "")
			},
			[]string{"policy"},
			"A policy of the broker would break the order | The queue is stopped",
			[]string{"the policy slow", "Nothing is lost"},
		},
		"drained": {
			func(s *status.Snapshot) {
				s.Paused, s.Consumer = []status.Pause{{Why: "drain", Since: time.Now()}}, downWith("paused on request", "halted")
			},
			[]string{"paused"},
			"An operator drained the process with rabbitonce drain | The queue is stopped", nil,
		},
		"before the service stops": {
			func(s *status.Snapshot) {
				s.Paused, s.Consumer = []status.Pause{{Why: "pre-stop", Since: time.Now()}}, downWith("paused on request", "halted")
			},
			[]string{"paused"},
			"The service of orders is about to stop (GET /drain) | The queue is stopped",
			[]string{"by itself"},
		},
		"store down": {
			func(s *status.Snapshot) { s.Store = downWith("dial tcp: refused", "") },
			[]string{"store"},
			"The store (Redis) does not answer or refuses writes | The queue is stopped",
			[]string{"REDIS_URL", "dial tcp: refused", "Nothing is lost"},
		},
		"store not asked yet": {
			func(s *status.Snapshot) { s.Store = downWith(status.NotReachedYet, "") },
			[]string{"store"},
			"The store (Redis) has not answered yet | The queue is stopped",
			[]string{"just started"},
		},
		"store away, not needed": {
			func(s *status.Snapshot) { s.Store = downWith("gone", ""); s.GoesOnWithoutStore = true },
			[]string{"without-store"},
			"The store (Redis) does not answer, and the queue continues without it | The queue is consumed",
			[]string{"twice", "DEDUP_ON_STORE_DOWN"},
		},
		"table refused at the start": {
			func(s *status.Snapshot) {
				s.Table, s.Consumer = &status.Table{Database: downWith("no unique index", "")}, downWith(status.NotReachedYet, "")
			},
			[]string{"table"},
			"The service's table cannot be used | The queue is stopped",
			[]string{"no unique index"},
		},
		"table unreadable": {
			func(s *status.Snapshot) {
				s.Table = &status.Table{Database: downWith("refused", ""), Examined: true, Done: 7, NotDone: 3, AwaitDatabase: 2}
			},
			[]string{"table-unreadable"},
			"The service's table cannot be read | The queue is consumed",
			[]string{"found 7 done and 3 not done; 0 waiting for a transaction, 2 for the database"},
		},
		"table with a long transaction": {
			func(s *status.Snapshot) {
				s.Table = &status.Table{Database: s.Service, Examined: true, AwaitTransaction: 1, OpenSince: *ago(time.Hour), PIDs: []string{"4711"}}
			},
			[]string{"table-transaction"},
			"An open transaction in the service's table delays messages | The queue is consumed",
			[]string{"pid 4711"},
		},
		"service down": {
			func(s *status.Snapshot) { s.Service = downWith("connection refused", "") },
			[]string{"service"},
			"The service of orders cannot be reached | The queue is stopped",
			[]string{"FORWARD_URL", "connection refused", "nothing is dead-lettered"},
		},
		"service away for long: the consumer was given up": {
			func(s *status.Snapshot) {
				s.Service, s.Consumer = downWith("connection refused", ""), downWith("paused: the service does not answer", "paused")
			},
			[]string{"service"},
			"The service of orders cannot be reached | The queue is stopped", nil,
		},
		"service not there yet, so nothing consumed yet": {
			func(s *status.Snapshot) {
				s.Service, s.Consumer = downWith("refused", ""), downWith(status.NotReachedYet, "")
			},
			[]string{"service"},
			"The service of orders cannot be reached | The queue is stopped", nil,
		},
		"service not asked yet": {
			func(s *status.Snapshot) { s.Service = downWith(status.NotReachedYet, "") },
			[]string{"service"},
			"The service of orders has not answered yet | The queue is stopped", nil,
		},
		"service back, consumer not yet": {
			func(s *status.Snapshot) { s.Consumer = downWith("paused: the service does not answer", "paused") },
			[]string{"broker"},
			"The service of orders was down, and consuming is resuming | The queue is stopped", nil,
		},
		"broker not asked yet": {
			func(s *status.Snapshot) { s.Consumer = downWith(status.NotReachedYet, "") },
			[]string{"broker"},
			"The broker has not answered yet | The queue is stopped", nil,
		},
		"broker down": {
			func(s *status.Snapshot) { s.Consumer = downWith("dial tcp: refused", "unreachable") },
			[]string{"broker"},
			"The broker cannot be reached | The queue is stopped",
			[]string{"RABBITMQ_URL", "dial tcp: refused"},
		},
		"broker and store down": {
			func(s *status.Snapshot) {
				s.Consumer, s.Store = downWith("refused", "unreachable"), downWith("refused", "")
			},
			[]string{"store", "broker"},
			"The store (Redis) does not answer or refuses writes, and 1 more problem | The queue is stopped", nil,
		},
		"a reason from a newer version": {
			func(s *status.Snapshot) { s.Consumer = downWith("odd", "eclipse") },
			[]string{"broker"},
			"Consuming ended | The queue is stopped",
			[]string{"odd"},
		},
		"brake": {
			func(s *status.Snapshot) {
				s.Brake = &status.Brake{InARow: 21, Last: "fail (status 404)", Hint: "check FORWARD_URL", Next: time.Unix(60, 0)}
			},
			[]string{"brake"},
			"The service of orders answers 404 | The queue is slowed down",
			[]string{"Check FORWARD_URL.", "fail (status 404)", "00:01:00 UTC", "rabbitonce resume orders", "rabbitonce resume orders --release-brake"},
		},
		"letters stuck": {
			func(s *status.Snapshot) { s.DeadLetters = downWith("access refused", "permission") },
			[]string{"dead-letter-publishing"},
			"Dead letters cannot be published | The queue is consumed",
			[]string{"access refused"},
		},
		"waits stuck": {
			func(s *status.Snapshot) { s.WaitQueues = downWith("alarm", "") },
			[]string{"wait-queue-publishing"},
			"Messages cannot be moved to wait queues | The queue is consumed",
			[]string{"alarm"},
		},
		"work queue down": {
			func(s *status.Snapshot) { s.Jobs = &status.Jobs{Consumer: downWith("access refused", "")} },
			[]string{"work-queue"},
			"The work queue is not consumed | The queue is consumed",
			[]string{"access refused"},
		},
		"lost records": {
			func(s *status.Snapshot) { s.StoreLoss = &status.StoreLoss{At: *ago(time.Minute), Cause: "emptied"} },
			[]string{"store-loss"},
			"The store (Redis) lost records | The queue is consumed",
			[]string{"without persistence", "not flagged"},
		},
		"records lost over an hour ago": {
			func(s *status.Snapshot) {
				s.StoreLoss = &status.StoreLoss{At: *ago(61 * time.Minute), Cause: "emptied"}
			},
			nil, "The queue is consumed", nil,
		},
		"unrecorded": {
			func(s *status.Snapshot) { s.Recent.Sums[status.TallyUnrecorded] = 2 },
			[]string{"unrecorded"},
			"Results could not be recorded in the last 15 minutes | The queue is consumed",
			[]string{"second time"},
		},
		"too large": {
			func(s *status.Snapshot) { s.SetAside = 1 },
			[]string{"set-aside"},
			"Messages are too large and have been set aside | The queue is consumed",
			[]string{"max_message_size"},
		},
		"no memory": {
			func(s *status.Snapshot) { s.Memory = &status.Dependency{Problem: "mails holds 28.0 MiB"} },
			[]string{"memory"},
			"A large message waits for memory | The queue is slowed down",
			[]string{"GOMEMLIMIT", "mails holds 28.0 MiB"},
		},
		"foreign keys": {
			func(s *status.Snapshot) { s.Unclaimable = 1 },
			[]string{"unclaimable"},
			"Messages cannot be claimed | The queue is consumed",
			[]string{"rabbitonce inspect"},
		},
		"none is done": {
			func(s *status.Snapshot) { s.Retrying = 1 },
			[]string{"waiting"},
			"No message succeeded in the last minute, and messages wait for their next attempt | The queue is consumed",
			[]string{"503", "rabbitonce inspect orders"},
		},
		"some wait, and some are done": {
			func(s *status.Snapshot) { s.Retrying, s.Recent.Rates[status.TallyDone] = 16, 1 }, nil, "The queue is consumed", nil,
		},
		"a hanging service": {
			func(s *status.Snapshot) { s.Oldest, s.InFlight, s.Waiting = ago(time.Minute), 4, 12 },
			[]string{"hanging"},
			"The service of orders accepts requests but does not answer them | The queue is consumed",
			[]string{"FORWARD_TIMEOUT", "rabbitonce inspect orders", "4 of 4 requests at once (FORWARD_CONCURRENCY), the oldest for 1 min"},
		},
		"a long request that nobody waits for": {
			func(s *status.Snapshot) { s.Oldest, s.InFlight = ago(time.Minute), 1 }, nil, "The queue is consumed", nil,
		},
		"a request that has just begun": {
			func(s *status.Snapshot) { s.Oldest, s.InFlight, s.Waiting = ago(time.Second), 1, 9 }, nil, "The queue is consumed", nil,
		},
		"new dead letters": {
			func(s *status.Snapshot) { s.Recent.Sums[status.TallyDeadLetters] = 1 },
			[]string{"dead-letters"},
			"Messages were dead-lettered in the last 15 minutes | The queue is consumed",
			[]string{"redrive", "unknown-outcome"},
		},
		"new dead letters, by reject": {
			func(s *status.Snapshot) { s.Recent.Sums[status.TallyDeadLetters], s.DeadLetterQueue = 1, "" },
			[]string{"dead-letters"},
			"Messages were dead-lettered in the last 15 minutes | The queue is consumed",
			[]string{"it has dropped them", "redrive orders --from"},
		},
		"new dead letters, conflicts among them": {
			func(s *status.Snapshot) {
				s.Recent.Sums[status.TallyDeadLetters], s.Reasons = 1, map[string]uint64{"conflict": 1}
			},
			[]string{"dead-letters"},
			"Messages were dead-lettered in the last 15 minutes | The queue is consumed",
			[]string{"publish the message under a new ID instead", "the ID of another message, with a different body"},
		},
		"hint": {
			func(s *status.Snapshot) { s.Hint = "set FORWARD_STATUS_DONE=200-299,409" },
			[]string{"hint"},
			"The queue is consumed",
			[]string{"Set FORWARD_STATUS_DONE=200-299,409."},
		},
		"draining": {
			func(s *status.Snapshot) { s.State, s.Store, s.InFlight = status.StateDraining, downWith("gone", ""), 2 },
			nil, "Shutting down: 2 requests in flight", nil,
		},
	}
	tried := map[string]bool{}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := allWell()
			c.change(&s)
			v := viewOf(s)
			var got []string
			for _, n := range v.notices {
				got = append(got, n.Name)
				tried[n.Name] = true
				if n.What == "" || n.Meanwhile == "" || n.Remedy == "" {
					t.Errorf("%s lacks words: %+v", n.Name, n.Notice)
				}
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("notices (-want +got):\n%s", diff)
			}
			if headlineOf(v) != c.headline {
				t.Errorf("headline %q, want %q", headlineOf(v), c.headline)
			}
			text := htmlOf(t, v)
			for _, words := range c.says {
				if !strings.Contains(text, words) {
					t.Errorf("the page does not say %q", words)
				}
			}
		})
	}
	for _, c := range status.Conditions() {
		if !tried[c.Name] {
			t.Errorf("no case finds %s", c.Name)
		}
	}
}

// viewOf is the page of these queues, which have one state and store: the first one's.
func viewOf(queues ...status.Snapshot) *view {
	s := queues[0].Status
	for _, q := range queues {
		s.Queues = append(s.Queues, q.Queue)
	}
	return newView(s, queues, time.Unix(3600, 0))
}

// TestReasonWords: every reason of a dead letter has words.
func TestReasonWords(t *testing.T) {
	for _, r := range dedup.Reasons() {
		if reasonTexts[r] == "" {
			t.Errorf("%s has no words", r)
		}
	}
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

func TestHeadlineNamesTheCause(t *testing.T) {
	for want, failure := range map[string]flow.Failure{
		"The service of orders answers 500":                    {Outcome: forward.Fail, Status: 500},
		"The service of orders answers 504":                    {Outcome: forward.Unknown, Status: 504},
		"The service of orders times out or drops connections": {Outcome: forward.Unknown},
		"Messages have no ID (orders)":                         {Reason: dedup.ReasonMissingID},
		"Different messages have the same ID (orders)":         {Reason: dedup.ReasonConflict},
	} {
		healthy, braked, retrying := allWell(), allWell(), allWell()
		healthy.Name = "refunds"
		braked.Brake = &status.Brake{Last: failure.String()}
		retrying.Retrying = 1
		retrying.Failures = []status.RecentFailure{{Why: "dead letter: rejected (status 422)"}, {Why: failure.String(), Next: ago(0)}}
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
			if !strings.Contains(text, "rabbitonce resume "+argument+" ") || strings.Contains(text, "QUEUE") {
				t.Errorf("the command does not name %s:\n%s", argument, text)
			}
			if got := strings.Contains(text, "other affected queues"); got != (len(queues) > 1) {
				t.Errorf("%d queues: mentions other queues: %v", len(queues), got)
			}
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
