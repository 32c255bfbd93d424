//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const sameEventAdvice = "If both are the same event, discard the dead letter"

// publishConflict lets the first body succeed, and waits for the dead letter of the second. Both have the ID 7.
func (r *replica) publishConflict(first, second string) {
	s := r.stand
	s.Helper()
	s.Service.KeepBodies()

	s.publishOrderSeven(first)
	r.WaitLog("settled", "fate", "done")
	s.publishOrderSeven(second)
	r.WaitLog("settled", "fate", "dead_letter")
	s.holdsReady(s.Dead, 1)
}

func (s *stand) publishOrderSeven(body string) {
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, amqp.Publishing{MessageId: "7", Body: []byte(body)}))
}

// wantBodies wants exactly these requests, and no dead letter.
func (s *stand) wantBodies(want ...string) {
	s.Helper()
	s.PostsBegun(len(want))
	s.Settled()

	var got []string
	for _, request := range s.Service.Journal.Entries() {
		got = append(got, string(request.Body))
	}
	must.Equal(s, "requests", want, got)
	s.NoDeadLetters()
}

func TestNoLossNorRepeatInEditingAResend(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"queue", "reject"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			s.Must(s.Client.Delete(s.Queue))
			s.Must(s.Client.DeclareClassic(s.Queue, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": s.Dead}))
			settings := env{"DEADLETTER_MODE": mode}
			r := s.start(settings)
			r.publishConflict(`{"sent":1}`, `{"sent":2}`)

			edit := "rabbitonce dead-letters edit " + s.Queue + " --id 7 --keep-body --from " + s.Dead
			unanswered := s.paste(settings, edit+"; echo exit $?", "add --yes")
			must.Contain(t, unanswered, "succeeded at 2", sameEventAdvice, "exit 1")
			s.paste(settings, "echo n | "+edit, "nothing was changed")
			must.Contain(t, r.Logs.Text(), sameEventAdvice)

			s.letters("discard", "--id", "7", "--yes", "--no-backup")
			s.wantBodies(`{"sent":1}`)
		})
	}
}

func TestNoLossOfAnEventWhoseIDAnotherHasUsedSince(t *testing.T) {
	t.Parallel()
	for name, yes := range map[string]string{"asked": "echo y | EDIT", "script": "EDIT --yes"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
			s.Service.KeepBodies()
			r := s.start()
			s.publishOrderSeven("paid")
			r.WaitLog("settled", "fate", "dead_letter")
			s.UntilEvery(fixture.SlowPoll, "the dead record is deleted", func() (bool, error) {
				got := s.run(nil, "inspect", s.Queue, "7")
				return strings.Contains(got.out+got.notes, "as if it were new"), nil
			})

			s.Service.Behave(nil)
			s.publishOrderSeven("shipped")
			r.WaitLog("settled", "fate", "done")

			edit := "rabbitonce dead-letters edit " + s.Queue + " --id 7 --keep-body"
			out := s.paste(nil, strings.Replace(yes, "EDIT", edit, 1), "sent to "+s.Queue)
			must.Contain(t, out, "a different body succeeded at", sameEventAdvice)
			s.wantBodies("paid", "shipped", "paid")
		})
	}
}

func TestNoLossOfAValueThatServesAsID(t *testing.T) {
	t.Parallel()
	const paid, shipped = `{"order_id":7,"event":"paid"}`, `{"order_id":7,"event":"shipped"}`
	s := newStand(t, nil)
	settings := env{"DEDUP_ID_FROM": "json:/order_id"}
	r := s.start(settings)
	r.publishConflict(paid, shipped)

	out := s.paste(settings, "rabbitonce dead-letters edit "+s.Queue+" --id 7 --keep-body", "nothing was changed")
	must.Contain(t, out, "overwrites json:/order_id", `" instead of 7.`, "correct DEDUP_ID_FROM")

	r.Terminate()
	corrected := env{"DEDUP_ID_FROM": "json:/order_id+json:/event"}
	s.start(corrected)
	s.paste(corrected, "rabbitonce dead-letters retry "+s.Queue+" --all", "retried: 1")
	s.wantBodies(paid, shipped)
}

func TestNoLossNorRepeatInRedrivingAConflictWithoutARecord(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.start().publishConflict("paid", "shipped")
	must.Contain(t, s.run(nil, "forget", s.Queue, "7", "--done").out, "forgotten")

	must.Contain(t, s.redrive().out, "while the first record exists", "processed otherwise. If one returns")
	s.wantBodies("paid", "shipped")
}
