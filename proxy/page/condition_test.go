package page

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/dedup"
	"rabbitonce/proxy/status"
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

// TestConditions: each row of the table is found where it should be, is the only one found, and has the words that a person needs.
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
			"The queue stands still: somebody paused it (rabbitonce pause)",
			[]string{"rabbitonce resume QUEUE"},
		},
		"drained": {
			func(s *status.Snapshot) {
				s.Paused, s.Consumer = []status.Pause{{Why: "drain", Since: time.Now()}}, downWith("paused on request", "halted")
			},
			[]string{"paused"},
			"The queue stands still: somebody drains the process (rabbitonce drain)", nil,
		},
		"before the service stops": {
			func(s *status.Snapshot) {
				s.Paused, s.Consumer = []status.Pause{{Why: "pre-stop", Since: time.Now()}}, downWith("paused on request", "halted")
			},
			[]string{"paused"},
			"The queue stands still: its service is about to stop (GET /drain)",
			[]string{"by itself"},
		},
		"store away": {
			func(s *status.Snapshot) { s.Store = downWith("dial tcp: refused", "") },
			[]string{"store"},
			"The queue stands still: the store (Redis) does not answer, or takes no writes",
			[]string{"REDIS_URL", "dial tcp: refused", "Nothing is lost"},
		},
		"store not asked yet": {
			func(s *status.Snapshot) { s.Store = downWith(status.NotReachedYet, "") },
			[]string{"store"},
			"The queue stands still: the store (Redis) has not answered yet",
			[]string{"just started"},
		},
		"store away, not needed": {
			func(s *status.Snapshot) { s.Store = downWith("gone", ""); s.GoesOnWithoutStore = true },
			[]string{"without-store"},
			"The queue is consumed, but somebody should look: the store (Redis) does not answer, and the queue goes on without it",
			[]string{"twice", "DEDUP_ON_STORE_DOWN"},
		},
		"service away": {
			func(s *status.Snapshot) { s.Service = downWith("connection refused", "") },
			[]string{"service"},
			"The queue stands still: its service cannot be reached",
			[]string{"FORWARD_URL", "connection refused", "nothing is dead-lettered"},
		},
		"service away for long: the consumer was given up": {
			func(s *status.Snapshot) {
				s.Service, s.Consumer = downWith("connection refused", ""), downWith("paused: the service does not answer", "paused")
			},
			[]string{"service"},
			"The queue stands still: its service cannot be reached", nil,
		},
		"service not there yet, so nothing consumed yet": {
			func(s *status.Snapshot) {
				s.Service, s.Consumer = downWith("refused", ""), downWith(status.NotReachedYet, "")
			},
			[]string{"service"},
			"The queue stands still: its service cannot be reached", nil,
		},
		"service not asked yet": {
			func(s *status.Snapshot) { s.Service = downWith(status.NotReachedYet, "") },
			[]string{"service"},
			"The queue stands still: its service has not answered yet", nil,
		},
		"service back, consumer not yet": {
			func(s *status.Snapshot) { s.Consumer = downWith("paused: the service does not answer", "paused") },
			[]string{"broker"},
			"The queue stands still: its service was away, and consuming begins again", nil,
		},
		"broker not asked yet": {
			func(s *status.Snapshot) { s.Consumer = downWith(status.NotReachedYet, "") },
			[]string{"broker"},
			"The queue stands still: the broker has not answered yet", nil,
		},
		"broker away": {
			func(s *status.Snapshot) { s.Consumer = downWith("dial tcp: refused", "unreachable") },
			[]string{"broker"},
			"The queue stands still: the broker cannot be reached",
			[]string{"RABBITMQ_URL", "dial tcp: refused"},
		},
		"broker and store away": {
			func(s *status.Snapshot) {
				s.Consumer, s.Store = downWith("refused", "unreachable"), downWith("refused", "")
			},
			[]string{"store", "broker"},
			"The queue stands still: the store (Redis) does not answer, or takes no writes, and 1 more reason", nil,
		},
		"a reason from a newer version": {
			func(s *status.Snapshot) { s.Consumer = downWith("odd", "eclipse") },
			[]string{"broker"},
			"The queue stands still: consuming ended",
			[]string{"odd"},
		},
		"brake": {
			func(s *status.Snapshot) {
				s.Brake = &status.Brake{InARow: 21, Last: "fail (status 404)", Hint: "check FORWARD_URL", Next: time.Unix(60, 0)}
			},
			[]string{"brake"},
			"The queue goes on slowly: the brake is on: messages in a row did not end done",
			[]string{"Check FORWARD_URL.", "fail (status 404)", "00:01:00 UTC", "rabbitonce resume QUEUE", "FORWARD_BRAKE_AFTER=0"},
		},
		"letters stuck": {
			func(s *status.Snapshot) { s.DeadLetters = downWith("access refused", "permission") },
			[]string{"dead-letter-publishing"},
			"The queue is consumed, but somebody should look: dead letters cannot be published",
			[]string{"access refused"},
		},
		"waits stuck": {
			func(s *status.Snapshot) { s.WaitQueues = downWith("alarm", "") },
			[]string{"wait-queue-publishing"},
			"The queue is consumed, but somebody should look: messages cannot be moved to wait queues",
			[]string{"alarm"},
		},
		"unrecorded": {
			func(s *status.Snapshot) { s.Recent.Sums[status.TallyUnrecorded] = 2 },
			[]string{"unrecorded"},
			"The queue is consumed, but somebody should look: messages done in the last 15 minutes could not be recorded",
			[]string{"second time"},
		},
		"foreign keys": {
			func(s *status.Snapshot) { s.Unclaimable = 1 },
			[]string{"unclaimable"},
			"The queue is consumed, but somebody should look: messages cannot be claimed",
			[]string{"rabbitonce inspect"},
		},
		"none is done": {
			func(s *status.Snapshot) { s.Retrying = 1 },
			[]string{"waiting"},
			"The queue is consumed, but somebody should look: nothing was done in the last minute, and messages wait for their next attempt",
			[]string{"503", "rabbitonce inspect QUEUE"},
		},
		"some wait, and some are done": {
			func(s *status.Snapshot) { s.Retrying, s.Recent.Rates[status.TallyDone] = 16, 1 }, nil, "The queue is consumed", nil,
		},
		"a hanging service": {
			func(s *status.Snapshot) { s.Oldest, s.InFlight, s.Waiting = ago(time.Minute), 4, 12 },
			[]string{"hanging"},
			"The queue is consumed, but somebody should look: the service takes requests and does not answer them",
			[]string{"FORWARD_TIMEOUT", "rabbitonce inspect QUEUE", "4 of 4 requests at once (FORWARD_CONCURRENCY), the oldest for 1 min"},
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
			"The queue is consumed, but somebody should look: messages went to the dead letters in the last 15 minutes",
			[]string{"redrive", "unknown-outcome"},
		},
		"new dead letters, by reject": {
			func(s *status.Snapshot) { s.Recent.Sums[status.TallyDeadLetters], s.DeadLetterQueue = 1, "" },
			[]string{"dead-letters"},
			"The queue is consumed, but somebody should look: messages went to the dead letters in the last 15 minutes",
			[]string{"it has dropped them", "redrive QUEUE --from"},
		},
		"new dead letters, conflicts among them": {
			func(s *status.Snapshot) {
				s.Recent.Sums[status.TallyDeadLetters], s.Reasons = 1, map[string]uint64{"conflict": 1}
			},
			[]string{"dead-letters"},
			"The queue is consumed, but somebody should look: messages went to the dead letters in the last 15 minutes",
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
			nil, "Shutting down: 2 requests are still under way", nil,
		},
	}
	tried := map[string]bool{}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := allWell()
			c.change(&s)
			v := viewOf(s)
			var got []string
			for _, n := range v.Notices {
				got = append(got, n.Name)
				tried[n.Name] = true
				if n.What == "" || n.Meanwhile == "" || n.Remedy == "" {
					t.Errorf("%s lacks words: %+v", n.Name, n.Notice)
				}
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("notices (-want +got):\n%s", diff)
			}
			if v.Headline != c.headline {
				t.Errorf("headline %q, want %q", v.Headline, c.headline)
			}
			text := v.Write()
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
func viewOf(queues ...status.Snapshot) PageView {
	s := queues[0].Status
	for _, q := range queues {
		s.Queues = append(s.Queues, q.Queue)
	}
	return ViewPage(s, queues, time.Unix(3600, 0))
}

// TestReasonWords: every reason of a dead letter has words.
func TestReasonWords(t *testing.T) {
	for _, r := range dedup.Reasons() {
		if reasonWords(r) == "" {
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
	if want := "30 of 50 queues stand still: its service cannot be reached"; v.Headline != want {
		t.Errorf("headline %q, want %q", v.Headline, want)
	}
	if len(v.Notices) != 1 || len(v.Notices[0].Queues) != namedQueues || v.Notices[0].More != 22 || len(v.Notices[0].Words) != saidMost {
		t.Errorf("%d notices, the first: %+v", len(v.Notices), v.Notices[0])
	}
	if v.Queues[0].Grade != status.SeverityStopped || v.Queues[49].Grade != status.SeverityOK || v.Queues[0].Open {
		t.Error("those that stand still do not come first, or many queues are open")
	}
	if !slices.Contains(v.Queues[29].Words, "refused by "+v.Queues[29].Name) {
		t.Errorf("%s does not say its own error", v.Queues[29].Name)
	}
	for i := range queues {
		queues[i].Service = downWith("refused", "")
	}
	if v = viewOf(queues...); v.Headline != "All 50 queues stand still: its service cannot be reached" || !v.Notices[0].All || len(v.Queues[0].Words) > 0 {
		t.Errorf("%s: %+v, %v", v.Headline, v.Notices[0], v.Queues[0].Words)
	}
}
