package faults

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"rabbitonce/proxy/internal/dev/kit/testkit"
	"rabbitonce/proxy/internal/dev/suite/faults/check"
)

// drainedPause is the time between a successful `pause --all-replicas --wait` and its resume.
type drainedPause struct {
	queue string
	span  check.Span
}

func pauseLane() lane {
	return lane{name: "pauses", pause: 4 * time.Second, kinds: []kind{
		{name: "all replicas paused", part: check.PartOperator, hit: pauseAllReplicas},
	}}
}

// pauseAllReplicas pauses one queue for a while. Other faults may make the command fail, before or after its write.
func pauseAllReplicas(s *stage, _ *replica, draw *rand.Rand) error {
	queues := s.mix.queues()
	queue := queues[draw.IntN(len(queues))]

	drained, err := s.operate("pause", queue, "--all-replicas", "--wait", "--timeout", "20s")
	if err != nil {
		return err
	}

	from := time.Now()
	time.Sleep(between(draw, time.Second, 2*lease))
	if drained {
		s.pauses = append(s.pauses, drainedPause{queue: queue, span: check.Span{From: from, To: time.Now()}})
	}

	ctx, cancel := within()
	defer cancel()
	return testkit.Poll(ctx, time.Second, func() (bool, error) { return s.operate("resume", queue, "--all-replicas") })
}

// operate runs a command, and reports whether it succeeded. Exit code 1 is no error.
func (s *stage) operate(args ...string) (succeeded bool, err error) {
	env := environment("operator", s.servers.Broker.URL, s.store.urlVia(s.store.addr), s.service.Addr)
	if s.mix.jobs {
		maps.Copy(env, jobEnvironment(s.service.Addr, s.replicas[0].sidecarAddr))
	}

	process, err := testkit.StartReplica(s.listings.binary, env, args...)
	if err != nil {
		return false, err
	}

	ctx, cancel := within()
	defer cancel()
	code, err := process.Wait(ctx)
	if code > 1 {
		err = fmt.Errorf("%v: exit code %d:\n%s", args, code, process.Logs.Text())
	}
	if code == 1 {
		s.logf("%v ended with exit code 1:\n%s", args, process.Logs.Tail(2))
	}
	return code == 0, errors.Join(err, alarm(args[0], process), process.Close())
}

// checkPauses fails if a request was sent during one of the round's drained pauses, and forgets those pauses.
func (s *stage) checkPauses(requests []check.Request) error {
	var errs []error
	for _, pause := range s.pauses {
		s.logf("%s was paused and drained for %v", pause.queue, pause.span.To.Sub(pause.span.From).Round(time.Second))

		for _, r := range requests {
			if r.ID.Queue == pause.queue && r.Sent.After(pause.span.From) && r.Sent.Before(pause.span.To) {
				errs = append(errs, fmt.Errorf("%s sent %v at %v, although all replicas were paused", r.Process, r.ID, r.Sent))
			}
		}
	}

	s.pauses = nil
	return errors.Join(errs...)
}
