//go:build e2e

package deadletters

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// newCountingDeployment has a quorum queue for dead letters, also in a run on classic queues, which count no returns.
func newCountingDeployment(t *testing.T) *fixture.Deployment {
	t.Helper()
	d := fixture.NewDeployment(t, nil)
	d.Redeclare(d.Dead, d.Client.DeclareQuorum, nil)
	return d
}

// useUpReturns drops a connection twice while it holds the first count dead letters. That counts on every version of
// RabbitMQ, so the next reading moves them to the end of the queue.
func useUpReturns(d *fixture.Deployment, count int) {
	for range 2 {
		connection, err := testkit.Connect(d.Broker.URL)
		d.Must(err)
		channel, err := connection.Channel()
		d.Must(err)

		for range count {
			_, _, err := channel.Get(d.Dead, false)
			d.Must(err)
		}

		_ = connection.Close()
		d.Until("the dead letters are back", func() (bool, error) {
			ready, consumers, err := d.Client.Depth(d.Dead)
			return ready >= count && consumers == 0, err
		})
	}
}

// From RabbitMQ 4.0 on, copies with a high priority overtake the dead letters that are still unread.
func TestAMoveKeepsEveryProperty(t *testing.T) {
	t.Parallel()
	d := newCountingDeployment(t)
	want := publishVariedDeadLetters(d, 60)
	useUpReturns(d, 1)

	listed, last := d.ParseRedrive(d.Redrive("--dry-run", "--json"))
	must.Equal(t, "listed", slices.Sorted(maps.Keys(want)), slices.Sorted(slices.Values(listed)))
	must.Equal(t, "moved", len(want), last.MovedToEnd)

	for _, delivery := range d.Take(d.Dead, len(want)) {
		must.Equal(t, delivery.MessageId, want[delivery.MessageId], asPublished(delivery), cmpopts.EquateEmpty())
	}
	d.NoDeadLetters()
}

func TestAMoveKeepsAnotherUsersID(t *testing.T) {
	t.Parallel()
	d := newCountingDeployment(t)
	user := "operator-" + strconv.FormatInt(time.Now().UnixNano(), 10)
	d.Ctl("add_user", user, "secret")
	d.Ctl("set_permissions", user, ".*", ".*", ".*")

	moveAsOperator := func() amqp.Delivery {
		dead := fixture.NewDeadLetter(d.Queue, "a", nil)
		dead.UserId = "guest"
		d.PlantDeadLetters(dead)
		useUpReturns(d, 1)

		login := fixture.Env{"RABBITMQ_USERNAME": user, "RABBITMQ_PASSWORD": "secret"}
		d.WantCommand(login, 0, "moved to the end", "redrive", d.Queue, "--dry-run")
		return d.Take(d.Dead, 1)[0]
	}

	moved := moveAsOperator()
	must.Equal(t, "property and header", []any{"", "guest"}, []any{moved.UserId, moved.Headers["x-rabbitonce-user-id"]})

	d.Ctl("set_user_tags", user, "impersonator")
	moved = moveAsOperator()
	must.Equal(t, "as an impersonator", []any{"guest", nil}, []any{moved.UserId, moved.Headers["x-rabbitonce-user-id"]})
	d.NoDeadLetters()
}

// A closing terminal sends SIGHUP twice. Here the signals arrive while a copy is on its way.
func TestRepeatedSignalsLeaveNoCopy(t *testing.T) {
	t.Parallel()
	d := newCountingDeployment(t)
	all := fixture.IDs("a", 3)
	d.PublishDeadLetters(all...)
	useUpReturns(d, 1)

	proxies := d.NewProxies()
	barrier := proxies.AMQP.Barrier(testkit.ToServer, testkit.BasicPublish(d.Dead))
	command := startRedrive(d, proxies.Env, "--dry-run")
	d.Must(barrier.Wait(d.Ctx))

	process, err := os.FindProcess(command.PID())
	d.Must(err)
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM} {
		signalTwice(process, signal)
	}
	barrier.Release()

	code, err := command.Wait(d.Ctx)
	d.Must(err)
	must.Equal(t, "ended by a signal", false, code < 0)
	wantDeadLetters(d, all)
}
