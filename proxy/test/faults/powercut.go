package faults

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// powerCut kills the replicas, the store and the broker together, once. The store loses its last second.
type powerCut struct {
	store  *testkit.Redis
	lostAt time.Time // when that second began; zero before the cut
}

func (p *powerCut) lanes() []lane {
	return []lane{{name: "power cut", pause: time.Second, kinds: []kind{{name: "power cut", part: check.PartBroker, hit: p.hit}}}}
}

// hit waits until work is under way: at the very start of a round there is nothing to lose.
func (p *powerCut) hit(s *stage, _ *replica, _ *rand.Rand) error {
	if !p.lostAt.IsZero() {
		return nil
	}
	if _, err := awaitSuccesses(p.store, rate); err != nil {
		return err
	}

	p.lostAt = time.Now()
	cutStore, err := p.store.PlanPowerCut()
	if err != nil {
		return err
	}
	s.service.set(nil, timeout/2) // so that requests are in flight
	defer s.service.set(nil, 0)
	time.Sleep(time.Second)

	var errs []error
	for _, r := range s.replicas {
		errs = append(errs, r.current().Kill())
		r.ended(true)
	}
	errs = append(errs, cutStore(), s.servers.Broker.Kill())

	ctx, cancel := context.WithTimeout(context.Background(), brokerRestartTimeout)
	defer cancel()

	errs = append(errs, p.store.Start(ctx), s.servers.Broker.Start(ctx))
	for _, r := range s.replicas {
		errs = append(errs, r.next(0))
	}
	return errors.Join(errs...)
}
