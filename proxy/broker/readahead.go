package broker

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"rabbitonce/proxy/broker/wire"
	"rabbitonce/proxy/wait"
)

// batchTimeout ends a batch that does not fill: messages may have expired, or gone to another client.
const batchTimeout = 2 * time.Second

// Estimates of the memory that a delivery and a header value need besides their content.
const (
	deliveryOverhead = 1024
	valueOverhead    = 64
)

// readAheadBatch is a consumer for a fixed number of messages.
type readAheadBatch struct {
	deliveries chan *Delivery // closed when the consumer has ended
	cancel     func()         // cancels the consumer; may be called more than once
	cancelled  chan struct{}  // closed when the broker has answered the cancel
	remaining  int

	defersAcks   bool // until the consumer has ended, because each ack would admit another message
	deferredAcks []uint64
}

// ReadAhead requests up to n messages at once, unless some are requested already. The caller must Take them all,
// because a message that returns unseen could exceed a delivery limit.
//
// ReadAhead acts only on a quorum queue, where each basic.get waits for the disk and slows down with every
// unacknowledged message. A classic queue is fast anyway, and an auto-delete queue would vanish with the consumer.
func (s *Source) ReadAhead(n int) error {
	if s.batch != nil || !s.isQuorum() {
		return nil
	}

	// Request no more than are ready. A consumer with spare prefetch could get messages while it is being cancelled,
	// and the broker would return those unseen.
	state, err := inspectQueue(s.ch, s.queue)
	if err != nil {
		return s.readError(err)
	}

	s.unconfirmed = 0

	size := min(n, state.Messages)
	if size == 0 {
		return nil
	}
	return s.startBatch(size)
}

// startBatch starts a consumer for size messages, and makes it the current batch.
func (s *Source) startBatch(size int) error {
	if err := setPrefetch(s.ch, size); err != nil {
		return s.readError(err)
	}

	s.batchesStarted++
	tag := fmt.Sprintf("redrive-%09d", s.batchesStarted) // the broker requeues in the order of the tags
	arriving, err := consume(s.ch, s.queue, tag, nil)
	if err != nil {
		return s.readError(err)
	}

	batch := &readAheadBatch{
		deliveries: make(chan *Delivery, size),
		cancelled:  make(chan struct{}),
		remaining:  size,
		defersAcks: true,
	}

	// Cancel in the background, because the broker's reply may be behind messages. An error ends the consumer too.
	batch.cancel = sync.OnceFunc(func() {
		s.batchWork.Go(func() {
			_ = s.ch.Cancel(tag, awaitReply)
			close(batch.cancelled)
		})
	})

	s.batchWork.Go(func() { s.bufferDeliveries(arriving, batch) })
	s.batch = batch
	return nil
}

// bufferDeliveries passes on what arrives and counts it in the backlog. After Abort it drops the deliveries.
// It cancels the consumer as soon as the batch is complete, so that acks need not wait until all of it is taken.
func (s *Source) bufferDeliveries(arriving <-chan Delivery, batch *readAheadBatch) {
	defer close(batch.deliveries)

	missing := cap(batch.deliveries)
	for delivery := range arriving {
		notePriority(&delivery)

		open := s.backlog.Add(Footprint(&delivery))
		if open {
			batch.deliveries <- &delivery
		}

		missing--
		if missing == 0 {
			batch.cancel()
		}
	}
}

// TakeAhead returns the next message that ReadAhead requested, or nil if there is none.
func (s *Source) TakeAhead() (*Delivery, error) {
	batch := s.batch
	if batch == nil {
		return nil, nil
	}

	delivery, ok := batch.next()
	if !ok {
		return nil, s.endBatch()
	}
	s.backlog.Add(-Footprint(delivery))

	batch.remaining--
	if batch.remaining == 0 {
		return delivery, s.endBatch()
	}
	return delivery, nil
}

// next waits for a delivery, and cancels the consumer if none arrives within batchTimeout. It reports false once the
// consumer has ended.
func (b *readAheadBatch) next() (*Delivery, bool) {
	for {
		select {
		case delivery, ok := <-b.deliveries:
			return delivery, ok
		case <-time.After(batchTimeout):
			b.cancel() // keep waiting: the consumer's end closes deliveries
		}
	}
}

// endBatch waits for the batch's consumer to end, and then sends the acks that are still deferred.
func (s *Source) endBatch() error {
	s.batchWork.Wait()
	batch := s.batch
	s.batch = nil

	if !batch.defersAcks {
		return nil
	}
	return s.sendDeferredAcks(batch)
}

// deferAck adds an ack to those of the current batch, and sends them all if its consumer has ended meanwhile.
func (s *Source) deferAck(tag uint64) error {
	s.batch.deferredAcks = append(s.batch.deferredAcks, tag)

	if wait.IsClosed(s.batch.cancelled) {
		return s.sendDeferredAcks(s.batch)
	}
	return nil
}

// sendDeferredAcks is called once for each batch, after its consumer has ended.
func (s *Source) sendDeferredAcks(batch *readAheadBatch) error {
	batch.defersAcks = false

	// No earlier ack is pending any more. The channel passed them all to the queue when the consumer started, and the
	// queue has since answered the cancel, which came after them.
	s.acks = unappliedAcks{}

	for _, tag := range batch.deferredAcks {
		if err := s.sendAck(tag); err != nil {
			return err
		}
	}
	return nil
}

// Footprint estimates the memory that a delivery occupies.
func Footprint(d *Delivery) int { return deliveryOverhead + len(d.Body) + valueFootprint(d.Headers) }

// valueFootprint estimates the memory of a header value, including nested values.
func valueFootprint(value any) int {
	size := valueOverhead

	switch value := value.(type) {
	case string:
		size += len(value)
	case []byte:
		size += len(value)
	case []any:
		for _, element := range value {
			size += valueFootprint(element)
		}
	case Table:
		for name, field := range value {
			size += len(name) + valueFootprint(field)
		}
	}

	return size
}

// pacedBy returns a Broker whose connections stop reading while the backlog is full.
func (b *Broker) pacedBy(backlog *wire.Backlog) *Broker {
	connect := func(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
		conn, err := b.dialTCP(ctx, address, timeout)
		return backlog.Pace(conn), err
	}

	return &Broker{
		config:  b.config,
		version: b.version,
		origin:  b.origin,
		connect: connect,
		demoted: b.demoted,
	}
}
