package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// The program may publish a dead letter twice, so a copy of one says nothing about listings. Each round therefore plants dead
// letters that only listings touch.
const (
	plantedPrefix  = "planted-"
	plantedInQueue = 150 // far more than a channel acknowledges without holding back
)

// listings are the runs of `redrive` that keep every dead letter.
type listings struct {
	binary string
	// broker keeps faults of the whole broker apart from listings. Otherwise most rounds would have a listing that broke off,
	// which may leave copies.
	broker sync.Mutex

	mu   sync.Mutex
	done []check.Listing
}

func listingLane() lane {
	return lane{name: "listings", pause: 4 * time.Second, kinds: []kind{
		{name: "dead letters listed", part: check.PartLetters, hit: func(s *stage, _ *replica, draw *rand.Rand) error {
			return s.list(draw, 1)
		}},
		{name: "dead letters listed twice at once", part: check.PartLetters, hit: func(s *stage, _ *replica, draw *rand.Rand) error {
			return s.list(draw, 2)
		}},
	}}
}

// list runs n listings of one queue at once.
func (s *stage) list(draw *rand.Rand, n int) error {
	queues := s.mix.queues()
	queue := queues[draw.IntN(len(queues))]
	ways := []string{"--dry-run", "--dry-run --limit 100", "--reason missing-id"} // every message has an ID
	errs := make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		flags := strings.Fields(ways[draw.IntN(len(ways))] + " --since 1971-01-01") // without it, a fault of the store ends the listing
		running.Go(func() { errs[i] = s.listOnce(queue, flags) })
	}
	running.Wait()
	s.awaitReaders(queue)
	return errors.Join(errs...)
}

func (s *stage) listOnce(queue string, flags []string) error {
	env := environment("listing", s.servers.Broker.URL, s.store.urlVia(s.store.addr), s.service.Addr)
	env["QUEUES"] = strings.Join(s.mix.queues(), ",")
	process, err := testkit.StartReplica(s.listings.binary, env, append([]string{"redrive", queue}, flags...)...)
	if err != nil {
		return err
	}
	ctx, cancel := within()
	defer cancel()
	code, err := process.Wait(ctx)

	// Meeting another listing excuses no copy. That notice is in the summary, and is repeated if it is the only error.
	onlyMetAnother := strings.Count(process.Logs.Text(), "another reader holds") == 2
	failed := code != 0 && !onlyMetAnother
	if failed { // as when the broker has just started, and the queue has no leader
		s.logf("a listing of %s ended with exit code %d:\n%s", queue, code, process.Logs.Tail(3))
	}
	s.listings.mu.Lock()
	defer s.listings.mu.Unlock()
	s.listings.done = append(s.listings.done, check.Listing{Queue: queue, Failed: failed})
	// A listing is meant to show the response, which is an entry with batches, but no body or secret.
	printed := strings.NewReplacer("response: "+echo, "", fmt.Sprintf(`response: {"error":%q`, echo), "").Replace(process.Logs.Text())
	return errors.Join(err, alarmIn("a listing of "+queue, process, printed), process.Close())
}

// awaitReaders waits until the queue has seen the end of the listings' channels. Their acks are on its disk then, and
// survive a kill of the broker.
func (s *stage) awaitReaders(queue string) {
	client, err := testkit.Dial(s.servers.Broker.URL)
	if err != nil {
		return
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := within()
	defer cancel()
	_ = testkit.Poll(ctx, 50*time.Millisecond, func() (bool, error) {
		ready, consumers, err := client.Depth(deadLetters(queue))
		return ready > 0 && consumers == 0, err
	})
}

func (l *listings) take() []check.Listing {
	l.mu.Lock()
	defer l.mu.Unlock()
	done := l.done
	l.done = nil
	return done
}

// plant publishes dead letters, and returns their IDs.
func (s *stage) plant() (planted []check.ID, err error) {
	if !s.mix.listings {
		return nil, nil
	}
	client, err := testkit.Dial(s.servers.Broker.URL)
	if err != nil {
		return nil, err
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := within()
	defer cancel()
	for _, queue := range s.mix.queues() {
		letters := make([]amqp.Publishing, plantedInQueue)
		for i := range letters {
			id := fmt.Sprint(plantedPrefix, i)
			planted = append(planted, check.ID{Queue: queue, Value: id})
			letters[i] = amqp.Publishing{
				MessageId: id, DeliveryMode: amqp.Persistent, Body: []byte(bodyMark),
				Headers: amqp.Table{"x-rabbitonce-queue": queue, "x-rabbitonce-reason": "rejected"},
			}
		}
		if err := client.PublishTo(ctx, deadLetters(queue), letters...); err != nil {
			return nil, err
		}
	}
	return planted, nil
}

// separatePlanted moves the planted dead letters from h.Letters to h.Planted.
func separatePlanted(h *check.History, planted []check.ID) {
	found, others := map[check.ID]int{}, h.Letters[:0]
	for _, l := range h.Letters {
		if strings.HasPrefix(l.ID.Value, plantedPrefix) {
			found[l.ID]++
		} else {
			others = append(others, l)
		}
	}
	h.Letters = others
	for _, id := range planted {
		h.Planted = append(h.Planted, check.Planted{ID: id, Found: found[id]})
	}
}
