package keepalive

import (
	"context"
	"errors"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
)

const (
	// standInHold is how long a stand-in keeps a message. It cannot keep it for good, because the message has to be processed.
	standInHold = time.Second
	// idleHold applies while this process could not take the message anyway, and spares the network.
	idleHold = 5 * time.Second
)

var errStandInEnded = errors.New("the broker ended the consumer")

// standIn is a second consumer on another connection, which lets sessions end without deleting an auto-delete queue. It has a low
// priority and a prefetch of one, and returns what it receives. Such queues are always classic, so returns count towards no limit.
type standIn struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// stop may be called on nil.
func (s *standIn) stop() {
	if s != nil {
		s.cancel()
		s.running.Wait()
	}
}

// needsStandIn assumes the worst of a classic queue whose declaration cannot be read. Under ORDERING the stand-in's message would be
// overtaken, unless the queue serves one consumer at a time.
func (k *Keeper) needsStandIn() bool {
	f := k.Facts()
	return f.Type == broker.TypeClassic && (f.AutoDelete || !f.readable()) && (!k.opts.Queue.Ordering.Enabled() || f.singleActive())
}

// OwnConsumers is how many consumers this process has on the source queue during a session.
func (k *Keeper) OwnConsumers() int {
	if k.standIn.Load() != nil {
		return 2
	}
	return 1
}

// Bridge gives an auto-delete queue a stand-in until the next session, even at the cost of the order. It reports false for other queues.
func (k *Keeper) Bridge(ctx context.Context) bool {
	return k.Facts().AutoDelete && k.withTurn(ctx, func() error { k.startStandIn(ctx); return nil }) == nil
}

// startStandIn returns after the first try to consume. The caller has the turn.
func (k *Keeper) startStandIn(ctx context.Context) {
	if k.standIn.Load() != nil {
		return
	}
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	firstTry, tried := context.WithCancel(ctx)
	s := &standIn{cancel: cancel}
	s.running.Go(func() {
		delays := backoff.Backoff{First: 100 * time.Millisecond, Last: 5 * time.Second}
		for life.Err() == nil {
			began := time.Now()
			if err := k.connectAndRelay(life, tried); firstTry.Err() == nil {
				k.logRisk(Risk{"the second consumer that keeps an auto-delete queue alive could not start", err.Error()})
			}
			tried()
			if time.Since(began) > delays.Last {
				delays.Reset()
			}
			_ = backoff.Sleep(life, delays.Next())
		}
	})
	k.standIn.Store(s)
	<-firstTry.Done()
}

func (k *Keeper) connectAndRelay(ctx context.Context, consuming func()) error {
	defer k.opts.StandIn.CloseUnshared()
	var ended error
	if err := k.opts.StandIn.WithConnection(ctx, func(conn *broker.Connection) { ended = k.relay(ctx, conn, consuming) }); err != nil {
		return err
	}
	return ended
}

// relay returns each message by closing its channel, after the next consumer has started. With a single active consumer, that also
// passes the turn on. It ends only with an error.
func (k *Keeper) relay(ctx context.Context, conn *broker.Connection, consuming func()) error {
	if kind, err := broker.QueueType(conn, k.opts.Queue.Name); kind != broker.TypeClassic { // it may have been replaced
		return errors.Join(errStandInEnded, err)
	}
	ch, deliveries, err := subscribe(conn, k.opts.Queue.Name, 1, broker.Table{})
	for err == nil {
		consuming()
		previous := ch
		if err = k.holdOne(ctx, deliveries); err == nil {
			ch, deliveries, err = subscribe(conn, k.opts.Queue.Name, 1, broker.Table{})
		}
		_ = previous.Close() // the next consumer notices a lost connection
	}
	return err
}

// holdOne waits for a message, and then until it is time to return it.
func (k *Keeper) holdOne(ctx context.Context, deliveries <-chan broker.Delivery) error {
	var due <-chan time.Time
	for {
		select {
		case _, ok := <-deliveries:
			if !ok {
				return errStandInEnded
			}
			if due = time.After(standInHold); k.opts.Idle() {
				due = time.After(idleHold)
			}
		case <-due:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

const consumerTag = "rabbitonce-keepalive"

// subscribe starts a consumer that gets messages only while no ordinary consumer has room for them
// (https://www.rabbitmq.com/docs/consumer-priority). A failure ends the channel.
func subscribe(
	conn *broker.Connection, queue string, prefetch int, arguments broker.Table,
) (ch *broker.Channel, deliveries <-chan broker.Delivery, err error) {
	arguments["x-priority"] = int32(-1)
	if ch, err = conn.Channel(); err == nil {
		err = ch.Qos(prefetch, 0, false)
	}
	if err == nil {
		deliveries, err = ch.Consume(queue, consumerTag, false, false, false, false, arguments)
	}
	return ch, deliveries, broker.ExplainOn(broker.AccessRead, err)
}
