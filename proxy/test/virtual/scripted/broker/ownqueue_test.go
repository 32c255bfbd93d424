package broker

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

func TestCheckSparesATeamsDelayQueue(t *testing.T) {
	for name, c := range map[string]struct{ queue, setting, advice string }{
		"as the dead-letter queue": {"orders.dlq", "DEADLETTER_QUEUE=orders.dlq", "set DEADLETTER_QUEUE to a new name"},
		"as a wait queue":          {"orders.wait.30s", "RETRY_BACKOFF=1m", "keep it while your consumer needs it"},
	} {
		world.RunCase(t, name, world.Options{Environ: []string{c.setting}}, func(_ *testing.T, w *world.World) {
			w.Broker.DeclareExchange("back", "direct")
			w.Declare(c.queue, amqp.Table{"x-message-ttl": int64(30_000), "x-dead-letter-exchange": "back"})

			output := strings.Join(strings.Fields(w.Command("check").Stdout), " ")
			w.WantText("the output", output, c.advice)
			w.Want("advises to keep the TTL", strings.Contains(output, "keep the TTL"), false)
		})
	}
}

func TestChecksAdviceMovesOnlyDeadLettersOutOfADelayQueue(t *testing.T) {
	const delayQueue = "orders.dlq"

	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Broker.DeclareExchange("back", "direct")
		w.Declare(delayQueue, amqp.Table{"x-message-ttl": int64(86_400_000), "x-dead-letter-exchange": "back"})

		retry, dead := world.Message("retry"), world.Message("dead")
		retry.Headers = amqp.Table{"x-death": []any{amqp.Table{"queue": world.Queue, "reason": "rejected"}}}
		dead.Headers = amqp.Table{"x-rabbitonce-queue": world.Queue, "x-rabbitonce-reason": "max-age"}
		w.PublishTo(delayQueue, retry, dead)

		check := w.StartCommand(world.Call{Args: []string{"check"}, Environ: []string{"DEADLETTER_QUEUE=" + delayQueue}}).Wait()
		advice := strings.Join(strings.Fields(check.Stdout), " ")
		commands := regexp.MustCompile(`dead-letters (export|import) .*?FILE`).FindAllString(advice, -1)
		w.Want("commands in "+advice, len(commands), 2)

		names := strings.NewReplacer("'", "", "QUEUE", world.Queue, "FILE", filepath.Join(t.TempDir(), "dead.jsonl"))
		for _, command := range commands {
			w.Want("exit code of "+command, w.Command(strings.Fields(names.Replace(command))...).Code, 0)
		}

		w.Want("dead letters", len(w.Broker.Messages(world.DeadLetterQueue)), 1)
		w.WantText("the list", w.Command("dead-letters", "list", world.Queue).Stdout, "max-age")
	})
}
