package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/faults/check"
)

// round publishes under faults for a while, waits until everything has settled, and returns what was recorded.
func (s *stage) round(seed uint64, d time.Duration, lanes []lane) (*check.History, error) {
	planted, err := s.plant()
	if err != nil {
		return nil, err
	}
	s.service.beginRound()
	meter := startLagMeter(s.probes()...)
	defer meter.stop()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	p := &publisher{
		url: s.servers.Broker.URL, service: s.service, draw: chance(fmt.Sprint(seed), "publisher"), prefix: fmt.Sprintf("s%d", seed), bodies: 1500,
		jobs: s.mix.jobs, zeroPriority: s.mix.zeroPriority, meter: meter, created: map[string]int{},
	}
	defer p.close()
	published := make(chan error, 1)
	publishing, stopPublishing := context.WithCancel(context.Background())
	go func() { published <- p.run(publishing, settling) }()
	faults, err := s.chaos(ctx, seed, lanes)
	<-ctx.Done()
	stopPublishing() // only now, because the last fault may wait for work
	if err := errors.Join(err, <-published); err != nil {
		return nil, err
	}
	unsettled, err := s.settle()
	if err != nil {
		return nil, err
	}
	if unsettled != "" {
		s.logf("not everything has settled:\n%s", unsettled)
	}
	setHalfOpenEnds(faults, s.storeHalfOpenTimes())
	h := &check.History{Queues: map[string]check.Queue{}, Publications: p.written, Faults: faults, Lags: meter.stop(), End: time.Now()}
	for _, q := range s.mix.queues() {
		queue := queueOf(q)
		queue.Searches = s.mix.searches(q)
		queue.HasTTL = s.mix.ttl > 0
		h.Queues[q] = queue
	}
	err = s.fill(h)
	separatePlanted(h, planted)
	return h, err
}

// fill reads all the journals.
func (s *stage) fill(h *check.History) error {
	var requestsErr, journalErr, processesErr, writesErr, lettersErr, limitErr error
	h.Requests, requestsErr = s.wire.take()
	entries, journalErr := s.service.Journal.Take()
	h.Processes, processesErr = s.processes()
	h.Writes, writesErr = s.log.take(keys(h.Publications))
	h.Letters, h.Left, lettersErr = s.collect()
	h.OverLimit, limitErr = s.collectOverLimit()
	h.Listings = s.listings.take()
	h.SearchMisses = s.service.searches.take()
	if err := errors.Join(requestsErr, journalErr, processesErr, writesErr, lettersErr, limitErr); err != nil {
		return err
	}
	var err error
	h.Requests, err = joined(h.Requests, entries)
	s.service.jobs.takeInto(h.Requests, entries)
	if s.books != nil && err == nil {
		h.SearchMisses, err = s.books.take(h.Requests)
	}
	return errors.Join(err, s.checkPauses(h), checkShutdowns(h), s.measure())
}

func letterOf(id check.ID, d amqp.Delivery) check.Letter {
	reason, _ := d.Headers["x-rabbitonce-reason"].(string)
	attempts, _ := d.Headers["x-rabbitonce-attempts"].(int64)
	problem, _ := d.Headers["x-rabbitonce-error"].(string)
	isBackup := strings.HasPrefix(problem, "this is a backup")

	for name := range d.Headers {
		if strings.HasPrefix(name, "x-rabbitonce-") || name == "x-delivery-count" || name == "x-acquired-count" { // the broker's, of the reading
			delete(d.Headers, name)
		}
	}
	return check.Letter{ID: id, Reason: reason, Attempts: int(attempts), Backup: isBackup, Payload: payloadOf(amqp.Publishing{
		MessageId: d.MessageId, Body: d.Body, DeliveryMode: d.DeliveryMode, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding,
		Type: d.Type, AppId: d.AppId, CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, Expiration: d.Expiration, Priority: d.Priority,
		Timestamp: d.Timestamp, UserId: d.UserId, Headers: d.Headers,
	})}
}
