//go:build e2e

package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a dead letter that inspect misses or uses up; a next step that does not work, or that repeats finished work.
func TestNoLossInInspectingDeadLetters(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(s *stand) {
		rejected := deadLetter(s.Queue, "4711", amqp.Table{"x-rabbitonce-status": int64(422), "x-rabbitonce-response": "no stock"})
		unknown := deadLetter(s.Queue, "other", amqp.Table{"x-rabbitonce-reason": "unknown-outcome"})
		s.Must(s.Client.PublishTo(s.Ctx, s.Dead, rejected, unknown))

		out := s.exitsWith(nil, 0, "no stock", "inspect", s.Queue, "4711")
		must.Contain(s, out, "rejected", "422", "2026-01-02T03:04:05Z")
		s.exitsWith(nil, 0, `"to_do": "check whether the service processed`, "inspect", s.Queue, "other", "--json")
		s.exitsWith(nil, 0, "no stock", "inspect", s.Queue, "4711", "--from", s.Dead)
		absent := s.exitsWith(nil, 1, "No dead letter in", "inspect", s.Queue, "stock")

		s.paste(nil, regexp.MustCompile(`rabbitonce dead-letters list .*`).FindString(absent), "4711")
		s.paste(nil, regexp.MustCompile(`rabbitonce dead-letters show .*`).FindString(out), "no stock")
		s.paste(nil, regexp.MustCompile("rabbitonce dead-letters retry [^`]*").FindString(out), "retried: 1")
		s.start().WaitLog("settled", "fate", "done")

		s.Must(s.Client.PublishTo(s.Ctx, s.Dead, rejected))
		must.Omit(s, s.exitsWith(nil, 0, "has succeeded", "inspect", s.Queue, "4711"), "dead-letters retry")

		withoutBroker := env{"RABBITMQ_URL": s.unreachableBroker()}
		must.Contain(s, s.exitsWith(withoutBroker, 0, "Could not see all dead letters", "inspect", s.Queue, "4711"), "done")
		s.exitsWith(withoutBroker, 1, "nothing is recorded", "inspect", s.Queue, "other")
		s.lettersAreInAnyOrder([]string{"4711", "other"})
	})
}

func TestNoLossInInspectingAQueueThatAllowsNoReturn(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.Must(s.Client.Delete(s.Dead))
	s.Must(s.Client.DeclareQuorum(s.Dead, amqp.Table{"x-delivery-limit": int64(0)}))
	s.publishLetters("a")

	s.exitsWith(nil, 1, "delivery limit", "inspect", s.Queue, "a")
	s.lettersAreInAnyOrder([]string{"a"})
}

// Catches: a count of 0 while a command or the console holds the dead letters, or an old count after they are gone.
func TestNoLossFromTheCountOfHeldDeadLetters(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(s *stand) {
		s.publishLetters("a")
		r := s.start()
		untilOverviewSays := func(text string) {
			s.UntilEvery(fixture.SlowPoll, text, func() (bool, error) {
				return strings.Contains(r.does(http.MethodGet, "/queues/"+s.Queue+"/messages"), text), nil
			})
		}
		untilOverviewSays("1 in " + s.Dead)

		cfg, _ := config.Parse([]string{"RABBITMQ_URL=" + s.Settings()["RABBITMQ_URL"]}) // only the broker's settings matter
		reader, _, err := broker.New(cfg).OpenSource(s.Ctx, s.Dead)
		s.Must(err)
		defer reader.Abort()
		_, _, err = reader.Announce(s.Ctx, 0)
		s.Must(err)
		_, _, err = reader.Take()
		s.Must(err)

		untilOverviewSays("1 in " + s.Dead + "; a client is reading")
		r.WaitMetric(`rabbitonce_dead_letters_waiting{queue="{queue}"}`, 1)

		s.Must(reader.Close(s.Ctx, 1))
		s.letters("discard", "--all", "--yes", "--no-backup")
		untilOverviewSays(`"dead_letters_waiting": 0`)
	})
}

func TestASelectionSaysWhatItCannotDo(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	damaged := deadLetter(s.Queue, "damaged", nil)
	damaged.Body = []byte("\x1f\x8b\x08")
	brotli := deadLetter(s.Queue, "brotli", nil)
	brotli.ContentEncoding = "br"
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, damaged, brotli, deadLetter(s.Queue, "plain", nil)))

	const note = "2 dead letter(s) whose compressed body could not be searched"
	s.exitsWith(nil, 0, note, "dead-letters", "list", s.Queue, "--text", "zipword")
	s.exitsWith(nil, 0, note, "redrive", s.Queue, "--dry-run", "--text", "zipword")

	refusal := s.exitsWith(nil, 2, "more than once",
		"dead-letters", "discard", s.Queue, "--yes", "--no-backup", "--text", "zipword", "--text", "plain")
	must.Omit(t, refusal, "usage:")
	s.WantReady(s.Dead, 3)
}

// exitsWith runs a command, wants its exit code and these words, and returns its output followed by its notes.
func (s *stand) exitsWith(settings env, code int, words string, args ...string) string {
	s.Helper()
	got := s.run(settings, args...)
	must.Equal(s, "exit code", code, got.code)
	must.Contain(s, got.out+got.notes, words)
	return got.out + got.notes
}

// unreachableBroker returns a URL at which connections are refused.
func (s *stand) unreachableBroker() string {
	down := s.StartFaultProxy(shared.Broker.Addr, testkit.AMQP)
	down.Refuse()
	return shared.Broker.URLVia(down.Addr)
}
