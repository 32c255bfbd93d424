package faults

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// mutation is the program with one of its rules taken out, and the faults that show it soonest. A run that does not notice is
// worth nothing.
type mutation struct {
	name  string
	edits []edit
	mix   mix
	kinds []string     // of the faults; all others are left out
	own   []kind       // faults that no other run has
	each  bool         // they are of one replica
	rules []check.Rule // one of these must be broken
}

func mutations() []mutation {
	const service, complete = "service network reset", "proxy/pipeline/delivery/complete.go"
	return []mutation{
		{
			name: "ack before record",
			edits: []edit{
				{complete, "\td.Records.Store.SucceedThen(", "\tm.Session.Settle(m.DeliveryTag, session.Ack)\n\td.Records.Store.SucceedThen("},
				{complete, "\toutcome := message.Done\n", "\toutcome := message.Unrecorded\n"},
			},
			own: []kind{{name: "killed while the store is stalled", part: check.PartStore, fatal: true, hit: killedUnrecorded}}, each: true,
			rules: []check.Rule{check.Unrecorded},
		},
		{
			name: "done on timeout",
			edits: []edit{{
				"forward/answer_rules.go", "\t{WhyTimeout, failedWith(",
				"\t{WhyTimeout, stoppedAt(awaitingAnswer), gives(Done), nil},\n\t{WhyTimeout, failedWith(",
			}},
			kinds: []string{service}, rules: []check.Rule{check.Lost},
		},
		{
			name:  "any 2xx accepted",
			edits: []edit{{"forward/answer_rules.go", "isUnlisted2xx, gives(Unknown)", "isUnlisted2xx, gives(Done)"}},
			kinds: []string{strangerFault},
			rules: []check.Rule{check.Lost},
		},
		{
			name:  "false success accepted",
			edits: []edit{{"forward/answer_rules.go", "believed(isUninspected)", "believed(always)"}},
			kinds: []string{strangerFault}, rules: []check.Rule{check.Lost},
		},
		{
			name:  "resend by default",
			edits: []edit{{"forward/config.go", "FORWARD_ON_UNKNOWN, default=deadletter", "FORWARD_ON_UNKNOWN, default=retry"}},
			kinds: []string{service}, rules: []check.Rule{check.SecondPost},
		},
		{
			name: "release without owner check",
			edits: []edit{{
				"dedup/scripts/protocol.lua", "if token_found ~= token or not found then",
				"if not found or (operation ~= 'release' and token_found ~= token) then",
			}},
			own: []kind{{name: "session lost while the store is stalled past the lease", part: check.PartStore, hit: lateRelease}}, each: true,
			rules: []check.Rule{check.AttemptRepeated, check.AtOnce, check.AfterDone},
		},
		{
			name: "settle on a new session",
			edits: []edit{
				{"proxy/broker/consumer.go", "// Address is", "func (c *Consumer) Queue() string { return c.queue }\n\n// Address is"},
				{"proxy/broker/session/session.go", "\t\"errors\"\n", "\t\"errors\"\n\t\"sync\"\n"},
				{"proxy/broker/session/session.go", "// Run calls", "var latest sync.Map\n\n// Run calls"},
				{"proxy/broker/session/session.go", "\tdefer s.sender.ackTimer", "\tlatest.Store(s.Consumer.Queue(), s)\n\tdefer s.sender.ackTimer"},
				{
					"proxy/broker/session/settle.go", "\tsettlement := Settlement{",
					"\tif now, ok := latest.Load(s.Consumer.Queue()); ok {\n\t\ts = now.(*Session)\n\t}\n\tsettlement := Settlement{",
				},
			},
			kinds: []string{"broker network cut", "broker network reset"}, rules: []check.Rule{check.Lost},
		},
		{
			name: "replay allowed",
			edits: []edit{{
				"forward/post.go", "retry = !began && reused &&", "retry = (!began || p.seen.Outcome == Unknown) && reused &&",
			}},
			kinds: []string{service, "service network replies lost"}, rules: []check.Rule{check.AttemptRepeated},
		},
		{
			name: "retry without confirm",
			edits: []edit{{
				"proxy/broker/publish/confirm.go", "\tselect {\n\tcase <-confirm.Done():\n\tcase <-giveUp:\n", "\tselect {\n\tdefault:\n\t\treturn nil\n\tcase <-giveUp:\n",
			}},
			own:   []kind{{name: "network cut under a memory alarm", part: check.PartBroker, hit: cutUnderAlarm}},
			rules: []check.Rule{check.Lost},
		},
		{
			name: "unknown repeated before its deadline",
			edits: []edit{
				{
					"dedup/scripts/protocol.lua", "      not_before = math.max(not_before, nearest((struct.unpack('>I5', found, 39))))\n    end\n    return write(struct.pack(HEAD, letter('w')",
					"    end\n    return write(struct.pack(HEAD, letter('w')",
				},
				{"proxy/pipeline/retry/delay.go", "next.Delay = max(next.Delay, pastDeadline)", "_ = pastDeadline"},
			},
			kinds: []string{service}, rules: []check.Rule{check.TooEarly},
		},
		{
			name: "report extends no lease", mix: mix{jobs: true},
			edits: []edit{{"dedup/report.go", "milliseconds(job.Silence)", "1"}},
			kinds: []string{service}, rules: []check.Rule{check.AtOnce},
		},
		{
			name: "job acked without a copy", mix: mix{jobs: true},
			edits: []edit{{"proxy/pipeline/longwork/follow.go", "h.Waits.TryMove(a.DrainCtx, m, config.WorkQueueTTL)", "config.WorkQueueTTL > 0"}},
			kinds: []string{"service restarted"}, rules: []check.Rule{check.Lost},
		},
		{
			// The TTL is short enough for backups. So each message that this loses leaves one, which must not hide the loss.
			name: "acked without a copy under a TTL", mix: mix{ttl: 30 * time.Minute},
			edits: []edit{{
				"proxy/pipeline/rescue/rescue.go", "err := r.Waits.Move(ctx, t.message, r.Waits.ShortestStep())", "var err error",
			}},
			kinds: []string{"SIGTERM", service}, rules: []check.Rule{check.Lost},
		},
	}
}

// killedUnrecorded kills a process when services have answered it and the store has not heard of that.
func killedUnrecorded(_ *stage, r *replica, draw *rand.Rand) error {
	r.store.Stall()
	time.Sleep(between(draw, timeout/10, timeout/4))
	err := r.kill(0)
	r.store.Reset() // with what was on its way
	r.store.Unstall()
	return err
}

// lateRelease has a process give its claims back while others work under theirs. What it is granted it hears only when it has lost
// its session, so it gives that back; and the store hears of this when the leases are over.
func lateRelease(s *stage, r *replica, draw *rand.Rand) error {
	const granted, noticed, takeover = 300 * time.Millisecond, 100 * time.Millisecond, time.Second
	r.store.Stall(testkit.ToClient)
	time.Sleep(granted)
	r.broker.Cut()
	time.Sleep(noticed)
	r.store.Stall(testkit.ToServer)
	r.store.Unstall(testkit.ToClient)
	time.Sleep(lease - granted - noticed)
	hung := make(chan struct{})
	go func() { // keeps the requests of the replicas that take over in flight
		defer close(hung)
		s.service.hang(takeover + timeout)
	}()
	time.Sleep(between(draw, takeover, takeover+timeout/2))
	r.store.Unstall()
	<-hung
	return nil
}

// cutUnderAlarm blocks publishes to wait and dead-letter queues with an alarm, then cuts the connections so that they never arrive.
func cutUnderAlarm(s *stage, _ *replica, draw *rand.Rand) error {
	err := s.alarm(between(draw, timeout/2, timeout))
	for _, r := range s.replicas {
		r.broker.Cut()
	}
	return errors.Join(err, s.noAlarm())
}

// lanes are those of a mutation: only its kinds of faults, at a quick pace.
func (m mutation) lanes() []lane {
	const pace = 300 * time.Millisecond
	var few []lane
	if len(m.own) > 0 {
		few = append(few, lane{name: "own", kinds: m.own, each: m.each, pause: pace})
	}
	for _, l := range lanes() {
		l.kinds = slices.DeleteFunc(l.kinds, func(k kind) bool { return !slices.Contains(m.kinds, k.name) })
		if len(l.kinds) > 0 {
			l.pause = pace
			few = append(few, l)
		}
	}
	return few
}

// caught returns the violations of the rules that a mutation has to break.
func (m mutation) caught(r check.Report) []check.Violation {
	return slices.DeleteFunc(slices.Clone(r.Violations), func(v check.Violation) bool { return !slices.Contains(m.rules, v.Rule) })
}
