package deadletters_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

const (
	teamQueue = "orders.dlq"
	teamKey   = "order.placed"
	withAPI   = "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress
)

// declareTeamQueue declares a queue behind the exchange "failed". The exchange "back" leads to the source queue.
func declareTeamQueue(w *world.World, arguments amqp.Table) {
	w.Declare(teamQueue, arguments)
	for exchange, queue := range map[string]string{"failed": teamQueue, "back": world.Queue} {
		w.Broker.DeclareExchange(exchange, "direct")
		w.Broker.Bind(exchange, teamKey, queue)
	}
	w.Broker.DeclareExchange("unbound", "direct")

	w.Declare("archive", nil)
	for exchange, kind := range map[string]string{"all": "fanout", "some": "direct"} {
		w.Broker.DeclareExchange(exchange, kind)
		w.Broker.Bind(exchange, teamKey, "archive")
	}
}

// diedIn returns a message that the broker has dead-lettered from a queue.
func diedIn(queue, reason, id string) amqp.Publishing {
	diedAt := time.Date(1999, time.December, 31, 23, 0, 0, 0, time.UTC) // an hour before virtual time begins

	m := world.Message(id)
	m.Headers = amqp.Table{"x-death": []any{amqp.Table{"queue": queue, "reason": reason, "time": diedAt}}}
	return m
}

func readTeamQueue(w *world.World, environ []string, args ...string) world.Result {
	return w.StartCommand(world.Call{Args: append(args, world.Queue, "--from", teamQueue), Environ: environ}).Wait()
}

func TestLookingKeepsWhereMessagesGo(t *testing.T) {
	const hour = int64(time.Hour / time.Millisecond)
	const exchange, ttl = "x-dead-letter-exchange", "x-message-ttl"
	api, rejecting := []string{withAPI}, []string{"DEADLETTER_MODE=reject", world.RetryUnknown}
	rejectingWithAPI := slices.Concat(api, rejecting)
	const needsAPI, hasLimit = "can read policies, the commands see", "only while the queue has a delivery limit"

	for name, c := range map[string]struct {
		arguments  amqp.Table
		environ    []string
		expiration string
		published  bool   // by rabbitonce, to the queue's name
		source     string // "": world.Queue

		returns bool   // otherwise the message still waits
		warning string // "": none
	}{
		"a delay queue":              {arguments: amqp.Table{exchange: "back", ttl: hour}, returns: true},
		"a delay queue, with an API": {arguments: amqp.Table{exchange: "back", ttl: hour}, environ: api, returns: true},
		"a delay in the message":     {arguments: amqp.Table{exchange: "back"}, environ: api, expiration: "3600000", returns: true},
		"a fixed key":                {arguments: amqp.Table{exchange: "back", ttl: hour, "x-dead-letter-routing-key": teamKey}},
		"no exchange":                {arguments: amqp.Table{ttl: hour}, environ: api},
		"unseen policies":            {arguments: amqp.Table{}, warning: needsAPI},
		"no TTL":                     {arguments: amqp.Table{exchange: "back"}, environ: api, warning: hasLimit},
		"a route to nowhere":         {arguments: amqp.Table{exchange: "unbound", ttl: hour}, environ: api},
		"a route into itself":        {arguments: amqp.Table{exchange: "failed", ttl: hour}, environ: api},
		"our own dead letter":        {arguments: amqp.Table{exchange: "unbound", ttl: hour}, published: true},
		"our own reject":             {arguments: amqp.Table{exchange: "unbound", ttl: hour}, environ: rejecting, warning: needsAPI},

		"an error queue that keeps for weeks": {arguments: amqp.Table{exchange: "back", ttl: 14 * 24 * hour}, environ: api, warning: hasLimit},
		"a message that keeps for a day":      {arguments: amqp.Table{exchange: "back"}, environ: api, expiration: "86400000", warning: hasLimit},

		"an unseen route from an error queue":  {arguments: amqp.Table{exchange: "unbound", ttl: 24 * hour}, warning: needsAPI},
		"an archive for every key":             {arguments: amqp.Table{exchange: "all", ttl: hour}, environ: api},
		"our reject, an archive for every key": {arguments: amqp.Table{exchange: "all", ttl: hour}, environ: rejectingWithAPI},
		"our reject, an archive for its key": {
			arguments: amqp.Table{exchange: "some", ttl: hour}, environ: rejectingWithAPI, warning: hasLimit,
		},
		"our reject in another queue": {
			arguments: amqp.Table{exchange: "some", ttl: hour}, environ: rejectingWithAPI, source: "refunds", warning: hasLimit,
		},
	} {
		world.RunCase(t, name, world.Options{Broker: fakebroker.Options{Version: "3.10.8"}}, func(t *testing.T, w *world.World) {
			c.arguments["x-delivery-limit"] = int64(3)
			declareTeamQueue(w, c.arguments)

			m := diedIn(cmp.Or(c.source, world.Queue), "rejected", "a")
			m.Expiration = c.expiration
			if c.published {
				w.PublishTo(teamQueue, stored(1, "a", "", nil))
			} else {
				w.Broker.Send("failed", teamKey, m)
			}

			var notes string
			for range 5 {
				notes += readTeamQueue(w, c.environ, "dead-letters", "list").Stderr
			}

			must.Equal(t, "warned in "+notes, c.warning != "", strings.Contains(notes, "republished 1 message(s)"))
			must.Contain(t, notes, c.warning)
			must.Equal(t, "returned and waiting", []bool{c.returns, !c.returns},
				[]bool{len(w.Broker.Messages(world.Queue)) == 1, len(w.Broker.Messages(teamQueue)) == 1})
		})
	}
}

func TestLookingWithoutPoliciesRepublishesNothingOfAnotherProgram(t *testing.T) {
	for version, wantCodes := range map[string][]int{
		"3.10.8": {0, 0, 0, 0, 0},
		"4.1.0":  {0, 0, 1, 1, 1}, // each return counts towards the default delivery limit
		"4.3.6":  {0, 0, 0, 0, 0},
	} {
		world.RunCase(t, version, world.Options{Broker: fakebroker.Options{Version: version}}, func(t *testing.T, w *world.World) {
			declareTeamQueue(w, nil)
			delay := map[string]any{"message-ttl": 600_000, "dead-letter-exchange": "back"}
			w.Broker.SetPolicy(fakebroker.Policy{Name: "delay", Pattern: "dlq$", Definition: delay})
			for _, id := range world.IDs("a", 20) {
				w.Broker.Send("failed", teamKey, diedIn(world.Queue, "rejected", id))
			}

			var codes []int
			for range wantCodes {
				got := readTeamQueue(w, nil, "dead-letters", "list")
				codes = append(codes, got.Code)
				must.Equal(t, "refused in "+got.Stderr, got.Code != 0, strings.Contains(got.Stderr, "let rabbitonce read policies"))
			}
			must.Equal(t, "exit codes", wantCodes, codes)
			must.Equal(t, "exit code after the remedy", 0, readTeamQueue(w, []string{world.SeekManagement}, "dead-letters", "list").Code)

			time.Sleep(11 * time.Minute)
			w.WantQueue(world.Queue, 20, 0)
		})
	}
}

func TestEveryCommandSaysWhatItHasRepublished(t *testing.T) {
	for _, command := range []string{
		"dead-letters groups", "dead-letters export", "dead-letters show --id b", "dead-letters retry --id b",
		"dead-letters discard --id b", "redrive --dry-run", "redrive --id b", "redrive --id b --delete",
	} {
		world.RunCase(t, command, world.Options{Broker: fakebroker.Options{Version: "3.10.8"}}, func(t *testing.T, w *world.World) {
			api := []string{withAPI}
			declareTeamQueue(w, amqp.Table{"x-dead-letter-exchange": "back", "x-delivery-limit": int64(3)})
			w.Broker.Send("failed", teamKey, diedIn(world.Queue, "rejected", "a"))
			for range 2 {
				readTeamQueue(w, api, "dead-letters", "list")
			}

			must.Contain(t, readTeamQueue(w, api, strings.Fields(command)...).Stderr, "republished 1 message(s) to the end of "+teamQueue)
		})
	}
}

// A redrive without IDs may take long, so it holds only some of the messages that it skips, and not for long.
func TestALongRedriveKeepsTheKeysInADelayQueue(t *testing.T) {
	for name, c := range map[string]struct {
		skipped, selected int
		rate, says        string
	}{
		"many": {skipped: reader.MaxHeld + 10, selected: 1, rate: "0"},
		"slow": {skipped: 3, selected: 60, rate: "0.01", says: "cannot be held any longer"},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			declareTeamQueue(w, amqp.Table{"x-queue-type": "classic", "x-dead-letter-exchange": "back", "x-message-ttl": int64(86_400_000)})
			for _, id := range world.IDs("skipped", c.skipped) {
				w.Broker.Send("failed", teamKey, world.Message(id))
			}
			for _, id := range world.IDs("selected", c.selected) {
				w.Broker.Send("failed", teamKey, diedIn(world.Queue, "rejected", id))
			}

			got := readTeamQueue(w, nil, "redrive", "--rate", c.rate)
			must.Contain(t, got.Stderr, c.says)
			must.Equal(t, "ended before the broker's timeout", true, w.Elapsed() < 30*time.Minute)

			left := w.Broker.Messages(teamQueue)
			must.Equal(t, "messages", c.skipped+c.selected, len(left)+len(w.Broker.Messages(world.Queue)))
			hasOtherKey := func(m fakebroker.Message) bool { return m.Key != teamKey }
			must.Equal(t, "a key has changed", false, slices.ContainsFunc(left, hasOtherKey))
		})
	}
}

func TestAnEmptyResultSaysWhyAndAdvisesNoLoss(t *testing.T) {
	const repeat, shovel = "repeat the command", "migration-cases.md#your-own-retry-queues"

	for name, c := range map[string]struct {
		message     amqp.Publishing
		says, omits []string
	}{
		"published by the consumer": {world.Message("a"), []string{"not dead-lettered by the broker", shovel}, []string{repeat}},
		"after a delay queue":       {diedIn("orders.retry", "expired", "a"), []string{"TTL or a limit", shovel}, []string{repeat}},
		"expired in another queue":  {diedIn("refunds", "expired", "a"), []string{`limit of "refunds"`}, []string{repeat}},
		"after its delivery limit":  {diedIn("orders.retry", "delivery_limit", "a"), []string{shovel}, []string{repeat}},
		"after a wait queue":        {diedIn("orders.wait.30s", "expired", "a"), []string{shovel}, []string{repeat, "belong to"}},
		"rejected in another queue": {diedIn("refunds", "rejected", "a"), []string{`belong to "refunds"`, repeat}, []string{shovel}},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			declareTeamQueue(w, amqp.Table{"x-queue-type": "classic"})
			w.Broker.Send("failed", teamKey, c.message)

			for _, command := range []string{"dead-letters", "dead-letters export", "dead-letters retry --all", "redrive"} {
				got := readTeamQueue(w, nil, strings.Fields(command)...)
				w.WantText(command, got.Stderr, c.says...)
				for _, words := range append(c.omits, "from other queues") {
					must.Equal(t, command+" says "+words, false, strings.Contains(got.Stdout+got.Stderr, words))
				}
			}
		})
	}
}
