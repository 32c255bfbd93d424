package broker

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// basicPublish is the class and method of a publish, and its reserved field.
var basicPublish = []byte{0, 60, 0, 40, 0, 0}

// resettingEnd is the broker's end of a connection that a publish finds broken.
type resettingEnd struct {
	net.Conn
	armed *atomic.Bool
	delay time.Duration
}

func (e resettingEnd) Read(b []byte) (int, error) {
	n, err := e.Conn.Read(b)
	if !bytes.Contains(b[:n], basicPublish) {
		return n, err
	}

	armed := e.armed.Swap(false)
	if !armed {
		return n, err
	}

	time.Sleep(e.delay)
	_ = e.Close()
	return 0, net.ErrClosed
}

// resetAtFirstPublish drops the first publish, and closes its connection after the delay.
func resetAtFirstPublish(w *world.World, delay time.Duration) {
	var armed atomic.Bool
	armed.Store(true)
	w.Net.Serve(world.BrokerAddress, func(conn net.Conn) {
		w.Broker.Serve(resettingEnd{Conn: conn, armed: &armed, delay: delay})
	})
}

// beginExpiringWork returns at 3 s. The message "a" has expired by then, and its request will fail at 5 s.
func beginExpiringWork(w *world.World, settings ...string) *world.Replica {
	w.Script("a", world.Reply{Status: 500, Delay: 5 * time.Second}, world.Reply{})
	r := w.Start("first", append(settings, world.Fails500)...)
	story.PublishExpiring(w, "a", "2000")
	w.Until(3 * time.Second)
	return r
}

func TestBackupFollowsAMoveThatTimesOut(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		resetAtFirstPublish(w, 5*time.Second)
		beginExpiringWork(w).Stop()

		w.Want("backups", story.IDsInQueue(w, world.DeadLetterQueue), []string{"a"})
	})
}

func TestBackupFollowsAMoveOnANewConnection(t *testing.T) {
	for _, confirm := range []time.Duration{10 * time.Millisecond, 1500 * time.Millisecond} {
		var confirms story.ConfirmDelay
		options := confirms.Options()
		options.Arguments = amqp.Table{"x-message-ttl": int64(2000)}

		world.RunCase(t, confirm.String(), options, func(_ *testing.T, w *world.World) {
			r := beginExpiringWork(w)
			confirms.Set(confirm)
			story.CutFromBroker(w, r.Name)
			r.Stop()

			w.Want("backups", story.IDsInQueue(w, world.DeadLetterQueue), []string{"a"})
		})
	}
}

func TestBackupOfOrderedWorkOutlivesABrokenConnection(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		resetAtFirstPublish(w, 0)
		r := beginExpiringWork(w, "ORDERING=queue", world.RetryUnknown)
		w.Net.Legs(r.Name, world.BrokerAddress)[0].Cut()
		w.Until(time.Minute)

		w.Want("backups", story.IDsInQueue(w, world.DeadLetterQueue), []string{"a"})
	})
}

func TestMoveAtShutdownOutlivesABrokenConnection(t *testing.T) {
	for _, noticed := range []time.Duration{0, 3 * time.Second} {
		world.RunCase(t, noticed.String(), world.Options{}, func(_ *testing.T, w *world.World) {
			resetAtFirstPublish(w, noticed)
			beginExpiringWork(w).Stop()
			w.Start("second")
			w.Until(3 * time.Minute)

			w.WantRecord("a", dedup.StateDone)
			w.WantDeadLetters()
		})
	}
}

func TestAnUnconfirmedMoveLeavesAShutdownTimeForTheBackup(t *testing.T) {
	var confirms story.ConfirmDelay
	options := confirms.Options()
	options.Arguments = amqp.Table{"x-message-ttl": int64(2000)}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		r := beginExpiringWork(w, "SHUTDOWN_GRACE=6s")
		confirms.Set(time.Minute)
		w.Until(5100 * time.Millisecond) // the move has begun
		confirms.Set(1500 * time.Millisecond)
		r.Stop()

		w.Want("backups", story.IDsInQueue(w, world.DeadLetterQueue), []string{"a"})
	})
}
