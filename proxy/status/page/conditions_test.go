package page

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/claimtable"
	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/drops"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/sharedid"
	"rabbitonce/proxy/status/symptom"
	"rabbitonce/proxy/test/kit/must"
)

type conditionCase struct {
	change  func(*status.Snapshot)
	notices string   // their names
	impact  string   // in or below the headline
	shows   []string // the first in the headline, the others anywhere
}

// conditionCases are also the source of the manual's list of headlines, so each headline needs a case.
func conditionCases() map[string]conditionCase {
	type snapshot = *status.Snapshot
	const stopped, slowed, consumed = "is stopped", "is slowed down", "is consumed"
	refused, notYet := downWith("dial tcp: refused", ""), downWith(status.NotReachedYet, "")
	halted, givenUp, unreachable := downWith("paused on request", "halted"), downWith("paused", "paused"), downWith("dial tcp: refused", "unreachable")
	paused := func(why string, consumer status.Dependency) func(snapshot) {
		return func(s snapshot) { s.Paused, s.Consumer = []status.Pause{{Why: why, Since: time.Now()}}, consumer }
	}
	lost := func(d time.Duration) func(snapshot) {
		return func(s snapshot) { s.StoreLoss = &status.StoreLoss{At: *ago(d), Cause: "emptied"} }
	}
	dead := func(queue string) func(snapshot) {
		return func(s snapshot) {
			s.Recent.Sums[status.TallyDeadLetters], s.DeadLetterQueue = 1, queue
		}
	}
	waiting := func(n int) func(snapshot) {
		return func(s snapshot) { dead("orders.dead")(s); s.DeadLettersWaiting = &n }
	}
	withoutID := func(d time.Duration, chosen bool) func(snapshot) {
		return func(s snapshot) { s.WithoutID = &status.WithoutID{Deliveries: 20, Last: *ago(d), Chosen: chosen} }
	}
	showing := func(symptoms symptom.Report) func(snapshot) { return func(s snapshot) { s.Symptoms = symptoms } }
	slowFailures := func(waiting int64) func(snapshot) {
		return func(s snapshot) { s.Symptoms.SlowFailureRatio, s.InFlight, s.Waiting = 0.9, 4, waiting }
	}
	brake := status.Brake{InARow: 21, Last: "fail (status 404)", Failure: failure.Failure{Status: 404}, Hint: "check FORWARD_URL", Next: time.Date(2100, 1, 1, 0, 1, 0, 0, time.UTC)}
	unreadable := status.Table{Database: refused, Examined: true, Done: 7, NotDone: 3, AwaitDatabase: 2}
	blocked := status.Table{Database: allWell().Service, Examined: true, AwaitTransaction: 1, OpenSince: *ago(time.Hour), PIDs: []string{"4711"}}
	retryAfter := func(kind failure.Kind) []status.RecentFailure {
		return []status.RecentFailure{{Next: ago(0), Failure: failure.Failure{Kind: kind}}}
	}
	longAfterUnknown := func(code int) func(snapshot) {
		unknown := failure.OfRequest(forward.Result{Outcome: forward.Unknown, Status: code})
		return func(s snapshot) {
			s.Oldest, s.InFlight, s.Waiting = ago(time.Minute), 4, 12
			s.Failures = []status.RecentFailure{{At: *s.Oldest, Failure: unknown}}
		}
	}
	dropped := func(d time.Duration) func(snapshot) {
		retention := policy.Retention{TTL: new(5 * time.Minute), Kept: policy.Yes, KeptIn: []string{"expired"}}
		return func(s snapshot) { s.Drops.Latest = &drops.Finding{Expired: true, Until: *ago(d), Retention: retention} }
	}

	return map[string]conditionCase{
		"all well":               {func(snapshot) {}, "", consumed, nil},
		"paused":                 {paused("admin", halted), "paused", stopped, []string{"rabbitonce pause", "rabbitonce resume orders"}},
		"deleted during a pause": {paused("admin", downWith("no queue", "queue-missing")), "paused broker", stopped, []string{"1 more problem", "are lost"}},
		"kept copies": {
			func(s snapshot) { s.HeldBy, s.Consumer = map[string]string{"kept-copies": "3 copies"}, givenUp },
			"kept-copies", stopped,
			[]string{"copies fill their memory", "3 copies"},
		},
		"lost consumer, ordered": {
			func(s snapshot) { s.HeldBy, s.Consumer = map[string]string{"lost-consumer": "until noon"}, givenUp },
			"lost-consumer", stopped,
			[]string{"lost consumer", "until noon", "bring it back"},
		},
		"lost consumer": {
			func(s snapshot) { s.LostConsumer = "until noon" },
			"kept-by-lost-consumer", consumed,
			[]string{"lost consumer", "until noon", "bring it back"},
		},
		"wrong binding": {
			func(s snapshot) { s.WrongBindings = []string{"shop/orders*"} },
			"wrong-binding", consumed,
			[]string{"match no message", "shop/orders*"},
		},
		"unrouted retries": {
			func(s snapshot) { s.DroppedRetries = &policy.Danger{What: "dlx has no binding", Remedy: "bind failed"} },
			"unrouted-retries", consumed,
			[]string{"drops retried messages", "dlx has no binding", "Bind failed"},
		},
		"a store that forgets": {
			func(s snapshot) {
				s.StoreRisks = []claimtable.Warning{{Cause: "appendonly no", Remedy: "set appendonly yes"}}
			},
			"store-forgets", consumed,
			[]string{"forget records", "appendonly no", "Set appendonly yes."},
		},
		"refused renewal": {
			func(s snapshot) { s.RefusedLogin = "status 401 (invalid_client)" },
			"login-refused", consumed,
			[]string{"login has failed", "invalid_client", "retry-now"},
		},
		"failing replies": {
			func(s snapshot) { s.FailedReplies = "5 as refused" },
			"replies", consumed,
			[]string{"Replies fail", "5 as refused", "Retryable failures: 0"},
		},
		"wait queue down": {
			func(s snapshot) { s.QueuesDown = map[string]string{"orders.wait.2m": "it has no leader"} },
			"own-queue-down", consumed,
			[]string{"wait queue is down", "orders.wait.2m: it has no leader", "do not delete"},
		},
		"pause unreadable": {
			func(s snapshot) { s.HeldBy, s.Consumer = map[string]string{"registration": "NOPERM"}, notYet },
			"registration", stopped,
			[]string{"cannot register", "NOPERM"},
		},
		"drained":                 {paused("drain", halted), "paused", stopped, []string{"rabbitonce drain", "rabbitonce drain <span>--undo"}},
		"before the service ends": {paused("pre-stop", halted), "paused", stopped, []string{"GET /drain", "by itself"}},
		"shutting down":           {func(s snapshot) { s.State, s.Store, s.InFlight = status.StateDraining, refused, 2 }, "", "Shutting down: 2 requests", nil},
		"policy":                  {func(s snapshot) { s.Refused, s.Consumer = "the policy slow", notYet }, "policy", stopped, []string{"policy", "the policy slow"}},

		"store not asked":  {func(s snapshot) { s.Store = notYet }, "store", stopped, []string{"not answered yet"}},
		"store not needed": {func(s snapshot) { s.Store, s.GoesOnWithoutStore = refused, true }, "without-store", consumed, []string{"Redis", "twice", "DEDUP_ON_STORE_DOWN"}},
		"lost records":     {lost(time.Minute), "store-loss", consumed, []string{"lost records", "without persistence", "done twice"}},
		"lost an hour ago": {lost(61 * time.Minute), "", consumed, nil},
		"unrecorded":       {func(s snapshot) { s.Recent.Sums[status.TallyUnrecorded] = 2 }, "unrecorded", consumed, []string{"not be recorded", "second time"}},
		"foreign keys":     {func(s snapshot) { s.Unclaimable = 1 }, "unclaimable", consumed, []string{"cannot be claimed", "rabbitonce inspect"}},

		"table refused":    {func(s snapshot) { s.Table, s.Consumer = &status.Table{Database: refused}, notYet }, "table", stopped, []string{"table", "dial tcp: refused"}},
		"table unreadable": {func(s snapshot) { s.Table = &unreadable }, "table-unreadable", consumed, []string{"table", "7 done and 3 not done", "2 for the database"}},
		"long transaction": {func(s snapshot) { s.Table = &blocked }, "table-transaction", consumed, []string{"transaction", "pid 4711"}},

		"blind search": {func(s snapshot) { s.Search = new(refused) }, "search", consumed, []string{"search cannot be trusted", "refused"}},
		"echo":         {func(s snapshot) { s.Service = downWith("", status.WhySearchEchoes) }, "service", stopped, []string{"echoes"}},

		"login": {func(s snapshot) { s.Service = downWith("status 401", "login") }, "login", stopped, []string{"login", "status 401"}},

		"service down":          {func(s snapshot) { s.Service = refused }, "service", stopped, []string{"cannot be reached", "FORWARD_URL", "dial tcp: refused"}},
		"service down for long": {func(s snapshot) { s.Service, s.Consumer = refused, givenUp }, "service", stopped, []string{"cannot be reached"}},
		"service never there":   {func(s snapshot) { s.Service, s.Consumer = refused, notYet }, "service", stopped, []string{"cannot be reached"}},
		"service not asked":     {func(s snapshot) { s.Service = notYet }, "service", stopped, []string{"not answered yet"}},
		"service just back":     {func(s snapshot) { s.Consumer = givenUp }, "broker", stopped, []string{"resuming"}},
		"brake":                 {func(s snapshot) { s.Brake = &brake }, "brake", slowed, []string{"answers 404", "Check FORWARD_URL.", "00:01:00 UTC", "rabbitonce resume orders <span>--release-brake"}},
		"some succeed":          {func(s snapshot) { s.Retrying, s.Recent.Rates[status.TallyDone] = 16, 1 }, "", consumed, nil},
		"long, and none waits":  {func(s snapshot) { s.Oldest, s.InFlight = ago(time.Minute), 1 }, "", consumed, nil},
		"just begun":            {func(s snapshot) { s.Oldest, s.InFlight, s.Waiting = ago(time.Second), 1, 9 }, "", consumed, nil},
		"hint":                  {func(s snapshot) { s.Hint = "set FORWARD_STATUS_DONE" }, "hint", consumed, []string{"", "Set FORWARD_STATUS_DONE."}},

		"paused everywhere": {paused("all-replicas", halted), "paused", stopped, []string{"on all replicas", "A restart does not end"}},
		"unhealthy": {
			func(s snapshot) { s.Service = downWith("status 503", proxyprobe.WhyUnhealthy) },
			"service", stopped,
			[]string{"is unhealthy", "status 503"},
		},
		"down behind its proxy": {
			func(s snapshot) { s.Service = downWith("status 502", status.WhyBehindProxy) },
			"service", stopped,
			[]string{"is down behind its proxy", "status 502"},
		},
		"first checks under a rate": {
			func(s snapshot) { s.Service = downWith("waiting", status.WhyStarting) },
			"service", "",
			[]string{"The queue is starting", "wait for FORWARD_RATE or for an answer"},
		},
		"dead-letter queue down": {
			func(s snapshot) { s.QueuesDown = map[string]string{"orders.dead": "no leader"} },
			"own-queue-down", consumed,
			[]string{"dead-letter queue is down", "orders.dead: no leader"},
		},
		"both kinds of queue down": {
			func(s snapshot) {
				s.QueuesDown = map[string]string{"orders.dead": "no leader", "orders.wait.2m": "no leader"}
			},
			"own-queue-down", consumed,
			[]string{"dead-letter queue and a wait queue are down"},
		},
		"shared dead-letter queue": {
			func(s snapshot) { waiting(23)(s); s.DeadLettersSharedBy = []string{"orders", "refunds"} },
			"dead-letters", consumed,
			[]string{"in a shared queue", "They may all belong to one"},
		},

		"store down": {
			func(s snapshot) { s.Store = refused },
			"store", stopped,
			[]string{"does not answer", "REDIS_URL", "Do not restart", "dial tcp: refused"},
		},
		"none succeeds": {
			func(s snapshot) { s.Retrying, s.Failures = 1, retryAfter(failure.NotDue) },
			"waiting", consumed,
			[]string{"No message succeeded", "rabbitonce inspect orders"},
		},
		"a long wait for another replica": {
			func(s snapshot) { s.Setup.Timeout, s.Retrying, s.Failures = time.Hour, 1, retryAfter(failure.Busy) },
			"waiting", consumed,
			[]string{"No message succeeded", "A restart does not shorten"},
		},
		"a stranger": {
			func(s snapshot) { s.Service = downWith("200 (text/html)", status.WhyStranger) },
			"service", stopped,
			[]string{"Waiting: something other", "text/html"},
		},
		"presumed": {
			func(s snapshot) { s.Service = downWith("503", status.WhyPresumed) },
			"service", stopped,
			[]string{"may be down", "FORWARD_HEALTH_PATH"},
		},
		"unlisted 2xx": {
			func(s snapshot) { s.Unlisted = &status.Unlisted{Status: 200, Done: "204", Remedy: "Answer 204"} },
			"unlisted-2xx", consumed,
			[]string{"200, but only 204", "Answer 204."},
		},
		"no confirming text": {
			func(s snapshot) {
				s.Unlisted = &status.Unlisted{Status: 200, LacksText: true, Remedy: "Read the response"}
			},
			"unlisted-2xx", consumed,
			[]string{"200 without FORWARD_DONE_TEXT", "Read the response."},
		},

		"broker not asked":  {func(s snapshot) { s.Consumer = notYet }, "broker", stopped, []string{"not answered yet"}},
		"broker down":       {func(s snapshot) { s.Consumer = unreachable }, "broker", stopped, []string{"cannot be reached", "RABBITMQ_URL", "dial tcp: refused"}},
		"broker and store":  {func(s snapshot) { s.Consumer, s.Store = unreachable, refused }, "store broker", stopped, []string{"refuses writes, and 1 more"}},
		"an unknown reason": {func(s snapshot) { s.Consumer = downWith("odd", "eclipse") }, "broker", stopped, []string{"Consuming ended", "odd"}},
		"no dead letters":   {func(s snapshot) { s.DeadLetters = refused }, "dead-letter-publishing", consumed, []string{"Dead letters", "dial tcp: refused"}},
		"no wait queues":    {func(s snapshot) { s.WaitQueues = refused }, "wait-queue-publishing", consumed, []string{"wait queues", "dial tcp: refused"}},
		"no work queue":     {func(s snapshot) { s.Jobs = &status.Jobs{Consumer: refused} }, "work-queue", consumed, []string{"work queue", "dial tcp: refused"}},
		"too large":         {func(s snapshot) { s.SetAside = 1 }, "set-aside", consumed, []string{"too large", "max_message_size"}},
		"no memory":         {func(s snapshot) { s.Memory = &status.Dependency{Problem: "mails holds 28.0 MiB"} }, "memory", slowed, []string{"memory", "GOMEMLIMIT", "mails holds 28.0 MiB"}},

		"long requests": {
			func(s snapshot) { s.Oldest, s.InFlight, s.Waiting = ago(time.Minute), 4, 12 },
			"hanging", consumed,
			[]string{"", "behind long requests", `"top"><span class="mark ok`},
		},
		"long requests after a 500": {longAfterUnknown(500), "hanging", consumed, []string{"", "behind long requests"}},
		"hanging": {
			longAfterUnknown(0),
			"hanging", consumed,
			[]string{"does not answer", "have timed out", "a lock", "4 of 4", "1 min"},
		},
		"a broken search that no message needs": {
			func(s snapshot) { s.Search = new(downWith("status 500", status.WhySearchBroken)) },
			"search-unused", consumed,
			[]string{"search cannot be trusted", "No message waits"},
		},
		"an ordered queue after a crash": {
			func(s snapshot) {
				s.Ordered = true
				s.Failures = []status.RecentFailure{{Next: new(time.Now().Add(time.Hour)), Failure: failure.Failure{Kind: failure.LateCommit}}}
			},
			"late-commit", consumed,
			[]string{"may still save its work", "ORDERING", "the next search is at"},
		},
		"a search after a purge": {
			func(s snapshot) { s.Search = new(downWith("finds nothing", status.WhySearchUntestable)) },
			"search-unused", consumed,
			[]string{"", "cannot be tested now", `"top"><span class="mark ok`},
		},
		"deferrals": {
			func(s snapshot) { s.Hint, s.HintIsForDeferrals = "in any words", true },
			"hint", consumed,
			[]string{"defers the same messages", "If it has a rate limit, set FORWARD_RATE"},
		},

		"falling behind": {
			func(s snapshot) { s.Backlog = backlog.Report{Ready: new(392), WorkSeconds: 655, FallingBehind: true} },
			"falling-behind", consumed,
			[]string{"falling behind", "392 messages ready, which will take about 11 min", "FORWARD_RATE"},
		},
		"draining": {
			func(s snapshot) { s.Backlog = backlog.Report{Ready: new(392), WorkSeconds: 655} },
			"", consumed,
			[]string{"", "<b>about 11 min</b> of backlog"},
		},
		"not moving": {
			func(s snapshot) { s.Backlog = backlog.Report{Ready: new(3), FallingBehind: true, NotMoving: true} },
			"not-moving", stopped,
			[]string{"not moving", "3 messages ready", "list_consumers"},
		},
		"not moving for a known cause": {
			func(s snapshot) { s.Backlog.NotMoving, s.Service = true, refused },
			"service", stopped,
			[]string{"cannot be reached"},
		},
		"another consumer": {
			func(s snapshot) { s.Backlog.OtherConsumers = 2 },
			"other-consumers", consumed,
			[]string{"not a replica", "2 consumers", "migration"},
		},
		"another broker": {
			func(s snapshot) { s.Backlog.OtherBroker = &backlog.OtherBroker{Replicas: 2} },
			"other-broker", consumed,
			[]string{"another broker", "2 replicas", "no replica consumes them", "shovel"},
		},
		"another ID": {
			func(s snapshot) { s.Backlog.OtherID = true },
			"other-id", consumed,
			[]string{"different DEDUP_ID_FROM", "done twice"},
		},
		"alarm under the brake": {
			func(s snapshot) { s.BrokerAlarm, s.Brake, s.Waiting, s.Retrying = "low on memory", &brake, 16, 16 },
			"broker-alarm brake", slowed,
			[]string{"alarm holds the retries", "low on memory"},
		},

		"most fail": {
			showing(symptom.Report{Succeeded: 4, Failed: 68, PeriodSeconds: 60, MostRequestsFail: true}),
			"failing", consumed,
			[]string{
				"Most requests fail", "68 failed and 4 succeeded in the last 1 min", "<b>5%</b> succeed", "5% of 72",
				"invalid messages alone",
			},
		},
		"retries are missing": {
			showing(symptom.Report{LatenessSeconds: 540, MissingRetries: 5}),
			"missing-retries", consumed,
			[]string{"Retries have not come back", "at least 5 messages", "Delete no wait queue"},
		},
		"one is late": {
			showing(symptom.Report{LatenessSeconds: 420, LateMessages: 1}),
			"late", consumed,
			[]string{"Work is late", "1 message, unfinished for up to 7 min", "<b>7 min</b> late"},
		},
		"many are late":    {showing(symptom.Report{LatenessSeconds: 420, LateMessages: 10}), "late", consumed, []string{"", "at least 10"}},
		"not late yet":     {showing(symptom.Report{LatenessSeconds: 120}), "", consumed, []string{"", "<b>2 min</b> late"}},
		"slow failures":    {slowFailures(12), "slow-failures", consumed, []string{"Slow failures", "too few workers", "90%"}},
		"slow, none waits": {slowFailures(0), "", consumed, nil},

		"held from start": {func(s snapshot) { s.DeadLettersBeingRead = true }, "", consumed, []string{"", "are not counted", `"top"><span class="mark info`}},

		"no ID":           {withoutID(23*time.Hour, false), "missing-id", consumed, []string{"without an ID", "DEDUP_ID_FROM", "20 since the start"}},
		"no ID, chosen":   {withoutID(0, true), "missing-id-chosen", consumed, []string{"The queue is consumed", "without an ID"}},
		"no ID yesterday": {withoutID(25*time.Hour, false), "", consumed, nil},

		"brake for retries": {
			func(s snapshot) { s.Brake = &status.Brake{Holds: "retries", Failure: brake.Failure, Hint: brake.Hint} },
			"brake", consumed,
			[]string{"answers 404, so retries are held", "only these messages are bad", "New messages are sent at once"},
		},
		"brake lets go before a TTL ends": {
			func(s snapshot) {
				s.Brake = &status.Brake{Holds: "all", LetGo: "expiry", Failure: brake.Failure, Hint: brake.Hint}
			},
			"brake", slowed,
			[]string{"answers 404", "TTL or their own expiration", "can become dead letters"},
		},
		"brake lets go of invalid messages": {
			func(s snapshot) {
				s.Brake = &status.Brake{Holds: "all", LetGo: "invalid", Failure: brake.Failure, Hint: brake.Hint}
			},
			"brake", consumed,
			[]string{"answers 404", "sent at full speed", "rabbitonce dead-letters orders"},
		},
		"brake lets go near a length limit": {
			func(s snapshot) {
				s.Brake = &status.Brake{Holds: "retries", LetGo: "length", Failure: brake.Failure, Hint: brake.Hint}
			},
			"brake", consumed,
			[]string{"answers 404", "near its length limit", "can become dead letters"},
		},

		"binding fails": {func(s snapshot) { s.Bindings = &refused }, "bindings", consumed, []string{"RABBITMQ_BIND fails", "dial tcp: refused"}},
		"nothing to bind": {
			func(s snapshot) { s.Bindings, s.Consumer = &refused, downWith("no queue", "queue-missing") },
			"broker", stopped,
			[]string{"no such queue"},
		},

		"slow store": {
			func(s snapshot) { s.SlowStore = &status.SlowStore{ClaimMillis: 550, Remedy: "raise PREFETCH"} },
			"slow-store", consumed,
			[]string{"limits the queue", "550 ms", "PREFETCH"},
		},

		"a false success": {
			func(s snapshot) {
				s.Unlisted = &status.Unlisted{Status: 200, Problem: "the answer is a web page", Remedy: "Set FORWARD_DONE_TEXT"}
			},
			"unlisted-2xx", consumed,
			[]string{"answered 200, but the answer is a web page", "Set FORWARD_DONE_TEXT"},
		},

		"shared ID": {
			func(s snapshot) {
				s.SharedIDs = &sharedid.Report{OtherKind: 7, Last: *ago(time.Hour), Handling: sharedid.Copied, Cure: "type+message-id"}
			},
			"shared-id", consumed,
			[]string{"messages share an ID", "type+message-id", "conflict-sent", "7 with only another routing key or type", "24 hours"},
		},
		"shared ID, long ago": {func(s snapshot) { s.SharedIDs = &sharedid.Report{Last: *ago(25 * time.Hour)} }, "", consumed, nil},
		"a slow resend": {
			func(s snapshot) { s.SlowResend = &status.SlowResend{At: *ago(time.Minute), Took: time.Minute} },
			"resent", consumed,
			[]string{"Messages are sent again after unknown outcomes", "same lock", "slow request took 1 min"},
		},
		"a slow resend, long ago": {func(s snapshot) { s.SlowResend = &status.SlowResend{At: *ago(time.Hour)} }, "", consumed, nil},
		"resent after a crash":    {func(s snapshot) { s.LastRepeatAfterTakeover = ago(time.Minute) }, "", consumed, nil},

		"a stop outlasted the TTL": {
			dropped(time.Minute), "dropped", consumed,
			[]string{"may have dropped messages", "outlasted its TTL of 5 min", "--from</span> expired <span>--reason</span> broker-expired"},
		},
		"a stop outlasted the TTL, long ago": {dropped(16 * time.Minute), "", consumed, nil},

		"an expired call": {
			func(s snapshot) { s.LastExpiredCall = ago(time.Minute) },
			"expired-calls", consumed,
			[]string{"expired before they could be sent", "FORWARD_CONCURRENCY"},
		},
		"an expired call, long ago": {func(s snapshot) { s.LastExpiredCall = ago(time.Hour) }, "", consumed, nil},

		"a skipped empty body": {
			func(s snapshot) { s.LastSkippedEmptyBody = ago(time.Hour) },
			"empty-body", consumed,
			[]string{"empty body", "ignores headers", "DEDUP_ID_FROM"},
		},

		"a run of duplicates": {
			func(s snapshot) { s.DuplicateRun = &status.DuplicateRun{Length: 500, Last: *ago(time.Minute)} },
			"duplicates", consumed,
			[]string{"The queue is consumed", "skipped as duplicates", "<b>Details", "replays.md", "500 in a row"},
		},

		"dead letters": {dead("orders.dead"), "dead-letters", consumed, []string{"dead-lettered", "rabbitonce dead-letters orders"}},
		"letters wait": {waiting(23), "dead-letters", consumed, []string{"Dead letters are waiting", "23 in orders.dead", "rabbitonce console", "<b>23</b> dead"}},
		"letters gone": {waiting(0), "", consumed, nil},
		"by reject":    {dead(""), "dead-letters", consumed, []string{"dead-lettered", "dropped", "rabbitonce inspect orders ID"}},
	}
}

// TestConditions: each condition is found where it should be, is the only one found, and shows the facts that an operator needs.
func TestConditions(t *testing.T) {
	tried := map[string]bool{}
	for name, c := range conditionCases() {
		t.Run(name, func(t *testing.T) {
			s := allWell()
			c.change(&s)
			v := viewOf(s)
			var got []string
			for _, n := range v.notices {
				got, tried[n.Name] = append(got, n.Name), true
				if n.What == "" || n.Meanwhile == "" || n.Remedy == "" {
					t.Errorf("%s lacks words: %+v", n.Name, n.Notice)
				}
				checkCommandsAreMarked(t, n.Remedy)
			}
			must.Equal(t, "notices", c.notices, strings.Join(got, " "))
			must.Contain(t, headlineOf(v), append([]string{c.impact}, c.shows[:min(1, len(c.shows))]...)...)
			must.Contain(t, htmlOf(t, v), c.shows...)
			checkManualPages(t, v)
		})
	}
	for _, c := range status.Conditions {
		if !tried[c.Name] {
			t.Errorf("no case finds %s", c.Name)
		}
	}
}
