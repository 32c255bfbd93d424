//go:build e2e

package e2e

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

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// newStandThatCountsReturns has a quorum queue for dead letters, also in a run on classic queues, which count no returns.
func newStandThatCountsReturns(t *testing.T) *stand {
	t.Helper()
	s := newStand(t, nil)
	s.redeclare(s.Dead, s.Client.DeclareQuorum, nil)
	return s
}

// useUpReturns drops a connection twice while it holds the first count dead letters. That counts on every version of
// RabbitMQ, so the next reading moves them to the end of the queue.
func (s *stand) useUpReturns(count int) {
	for range 2 {
		connection, err := testkit.Connect(s.Broker.URL)
		s.Must(err)
		channel, err := connection.Channel()
		s.Must(err)

		for range count {
			_, _, err := channel.Get(s.Dead, false)
			s.Must(err)
		}

		_ = connection.Close()
		s.Until("the dead letters are back", func() (bool, error) {
			ready, consumers, err := s.Client.Depth(s.Dead)
			return ready >= count && consumers == 0, err
		})
	}
}

// From RabbitMQ 4.0 on, copies with a high priority overtake the dead letters that are still unread.
func TestNoLossOfPropertiesInAMove(t *testing.T) {
	t.Parallel()
	s := newStandThatCountsReturns(t)
	want := s.publishVariedDeadLetters(60)
	s.useUpReturns(1)

	listed, last := s.parse(s.redrive("--dry-run", "--json"))
	must.Equal(t, "listed", slices.Sorted(maps.Keys(want)), slices.Sorted(slices.Values(listed)))
	must.Equal(t, "moved", len(want), last.MovedToEnd)

	for _, delivery := range s.Take(s.Dead, len(want)) {
		must.Equal(t, delivery.MessageId, want[delivery.MessageId], asPublished(delivery), cmpopts.EquateEmpty())
	}
	s.NoDeadLetters()
}

func TestNoLossOfAnotherUsersID(t *testing.T) {
	t.Parallel()
	s := newStandThatCountsReturns(t)
	user := "operator-" + strconv.FormatInt(time.Now().UnixNano(), 10)
	s.ctl("add_user", user, "secret")
	s.ctl("set_permissions", user, ".*", ".*", ".*")

	moveAsOperator := func() amqp.Delivery {
		dead := deadLetter(s.Queue, "a", nil)
		dead.UserId = "guest"
		s.Must(s.Client.PublishTo(s.Ctx, s.Dead, dead))
		s.useUpReturns(1)

		login := env{"RABBITMQ_USERNAME": user, "RABBITMQ_PASSWORD": "secret"}
		s.exitsWith(login, 0, "moved to the end", "redrive", s.Queue, "--dry-run")
		return s.Take(s.Dead, 1)[0]
	}

	moved := moveAsOperator()
	must.Equal(t, "property and header", []any{"", "guest"}, []any{moved.UserId, moved.Headers["x-rabbitonce-user-id"]})

	s.ctl("set_user_tags", user, "impersonator")
	moved = moveAsOperator()
	must.Equal(t, "as an impersonator", []any{"guest", nil}, []any{moved.UserId, moved.Headers["x-rabbitonce-user-id"]})
	s.NoDeadLetters()
}

// A closing terminal sends SIGHUP twice. Here the signals arrive while a copy is on its way.
func TestNoLossOrCopyAfterRepeatedSignals(t *testing.T) {
	t.Parallel()
	s := newStandThatCountsReturns(t)
	all := fixture.IDs("a", 3)
	s.publishLetters(all...)
	s.useUpReturns(1)

	proxies := s.NewProxies()
	barrier := proxies.AMQP.Barrier(testkit.ToServer, testkit.BasicPublish(s.Dead))
	command := s.startRedrive(proxies.Env, "--dry-run")
	s.Must(barrier.Wait(s.Ctx))

	process, err := os.FindProcess(command.PID())
	s.Must(err)
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM} {
		signalTwice(process, signal)
	}
	barrier.Release()

	code, err := command.Wait(s.Ctx)
	s.Must(err)
	must.Equal(t, "ended by a signal", false, code < 0)
	s.lettersAreInAnyOrder(all)
}
