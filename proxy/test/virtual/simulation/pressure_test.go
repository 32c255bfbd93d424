//go:build long

package simulation

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// withLargeRows adds the cases that compute for longest, if -simulation.waits asks for them.
func withLargeRows[T any](usual []T, large ...T) []T {
	if *allWaits {
		return append(usual, large...)
	}
	return usual
}

func TestPressureOfARateLimit(t *testing.T) {
	type row struct {
		messages int
		limit    rateLimit
		bound    time.Duration
	}

	for _, c := range withLargeRows([]row{
		{600, rateLimit{10, time.Second, 429, false}, 5 * time.Minute},
		{600, rateLimit{10, time.Second, 503, false}, 5 * time.Minute},
		{600, rateLimit{10, time.Second, 429, true}, 5 * time.Minute},
		{600, rateLimit{10, time.Second, 503, true}, 5 * time.Minute},
	},
		row{600, rateLimit{100, time.Minute, 429, false}, 8 * time.Minute},
		row{600, rateLimit{100, time.Minute, 429, true}, 8 * time.Minute},
		row{5000, rateLimit{10, time.Second, 429, false}, 25 * time.Minute},
		row{5000, rateLimit{10, time.Second, 429, true}, 35 * time.Minute},
	) {
		runPressure(t, fmt.Sprint(c.messages, " at ", c.limit), func(p *pressure) {
			p.serve(c.limit.service())
			p.send("good", traffic{count: c.messages})

			p.wantDoneWithin(p.began, c.bound)
			p.wantRequestsForEachSuccess(5)
		})
	}
}

func TestPressureOnAServiceWithTwoWorkers(t *testing.T) {
	const work = 200 * time.Millisecond

	runPressure(t, "600 messages", func(p *pressure) {
		var busyUntil [2]time.Time
		p.serve(func(world.Request) world.Reply {
			free := slices.IndexFunc(busyUntil[:], func(until time.Time) bool { return !time.Now().Before(until) })
			if free < 0 {
				return world.Reply{Status: http.StatusServiceUnavailable, Delay: 2 * time.Millisecond}
			}

			busyUntil[free] = time.Now().Add(work)
			return world.Reply{Status: http.StatusNoContent, Delay: work}
		})
		p.send("good", traffic{count: 600})

		p.wantDoneWithin(p.began, 8*time.Minute)
		p.wantRequestsForEachSuccess(5)
	})
}

func TestPressureEndsSoonAfterAnOutage(t *testing.T) {
	type row struct {
		length          time.Duration
		status, percent int
		bound           time.Duration
	}

	for _, c := range withLargeRows([]row{
		{12 * time.Minute, 503, 100, time.Minute},
		{3 * time.Minute, 503, 75, time.Minute},
		{3 * time.Minute, 500, 100, time.Minute},
	},
		row{3 * time.Minute, 503, 100, time.Minute},
		row{12 * time.Minute, 503, 75, time.Minute},
		row{12 * time.Minute, 500, 100, time.Minute},
		row{12 * time.Minute, 500, 75, 11 * time.Minute},
		row{time.Hour, 503, 100, 3 * time.Minute},
		row{time.Hour, 500, 100, 3 * time.Minute},
	) {
		runPressure(t, fmt.Sprintf("%d to %d%% for %v", c.status, c.percent, c.length), func(p *pressure) {
			repaired := p.began.Add(c.length)
			p.serve(func(r world.Request) world.Reply {
				number, _ := strconv.Atoi(strings.TrimPrefix(r.ID, "good-"))
				if time.Now().Before(repaired) && number%4*25 < c.percent {
					return refused(c.status)
				}
				return accepted
			})

			// The last message comes after the repair, and releases the brake. With two replicas, each needs one.
			gap := max(500*time.Millisecond, c.length/1800)
			p.send("good", traffic{count: int(c.length/gap) + 4, gap: gap})
			if c.percent == 100 {
				p.Want("FORWARD_RATE is advised", p.advisesARate(), false)
			}

			bound := c.bound
			if c.status == http.StatusInternalServerError {
				time.Sleep(time.Until(repaired.Add(bound)))
				p.Want("at most one trial of each replica is left", p.unfinished() <= len(p.replicas), true)

				// The brake's last trial can be a message's fourth attempt, which is followed by a pause of two minutes.
				bound = max(bound, 2*time.Minute+5*time.Second)
			}
			p.wantDoneWithin(repaired, bound)
		})
	}
}

func TestPressureOfBadMessagesSparesGoodOnes(t *testing.T) {
	for _, c := range []struct {
		bad, status int
		bound       time.Duration
	}{
		{600, 500, 10 * time.Second},
		{5000, 500, time.Minute},
		{600, 429, 10 * time.Second},
	} {
		runPressure(t, fmt.Sprintf("%d that get %d", c.bad, c.status), func(p *pressure) {
			p.serve(only("bad", always(refused(c.status))))
			p.publish("bad", c.bad)
			p.send("good", traffic{count: 45, gap: time.Second})

			p.wantWaitsWithin(c.bound)
		})
	}
}

func TestPressureOfOneTenantSparesTheOthers(t *testing.T) {
	runPressure(t, "one of ten gets 429", func(p *pressure) {
		p.serve(only("bad", always(refused(http.StatusTooManyRequests))))
		for range 100 {
			p.publish("bad", 1)
			p.send("good", traffic{count: 9})
		}
		p.send("good", steady)

		p.wantWaitsWithin(10 * time.Second)
	})
}

// The budget stays spent, so the good message has to win a token, or to grow old enough to need none.
func TestPressureOfRefusedMessagesStrandsNoOther(t *testing.T) {
	runPressure(t, "deferred twice among 300", func(p *pressure) {
		p.serve(func(r world.Request) world.Reply {
			if strings.HasPrefix(r.ID, "bad") || r.Earlier < 2 {
				return refused(http.StatusTooManyRequests)
			}
			return accepted
		})
		p.publish("bad", 300)
		time.Sleep(time.Minute)
		p.send("good", traffic{count: 10})

		p.wantWaitsWithin(11 * time.Minute)
	})
}

func TestPressureOfWorkThatIsStillRunning(t *testing.T) {
	const work = 3 * time.Minute

	runPressure(t, "409 for three minutes", func(p *pressure) {
		p.serve(only("running", func(world.Request) world.Reply {
			if time.Since(p.began) < work {
				return refused(http.StatusConflict)
			}
			return accepted
		}))
		p.send("running", traffic{count: 100})
		p.send("good", traffic{count: 180, gap: time.Second})
		p.Want("FORWARD_RATE is advised", p.advisesARate(), false)

		p.wantDoneWithin(p.began, work+time.Minute)
	}, world.RetryUnknown) // only a service with an inbox answers 409 for work in progress
}

// A Retry-After counts for an hour at most, so each task is deferred once an hour. Whenever they have returned, another
// message is deferred three times, and needs the budget.
func TestPressureOfScheduledTasks(t *testing.T) {
	type row struct {
		tasks, hours int
		lateness     time.Duration
	}

	for _, c := range withLargeRows([]row{{300, 4, 10 * time.Second}}, row{5000, 23, time.Minute}) {
		runPressure(t, fmt.Sprintf("%d for %d hours", c.tasks, c.hours), func(p *pressure) {
			due := p.began.Add(time.Duration(c.hours)*time.Hour + 3*time.Minute)
			p.serve(func(r world.Request) world.Reply {
				reply := refused(http.StatusTooManyRequests)
				switch {
				case strings.HasPrefix(r.ID, "task") && time.Now().Before(due):
					reply.Header = retryAfter(time.Until(due))
				case strings.HasPrefix(r.ID, "good") && r.Earlier < 3:
					reply.Header = retryAfter(time.Second)
				default:
					reply = accepted
				}
				return reply
			})

			p.send("task", traffic{count: c.tasks})
			for hour := range c.hours + 1 {
				time.Sleep(time.Until(p.began.Add(time.Duration(hour)*time.Hour + 2*time.Minute)))
				p.send("good", traffic{count: 5})
				p.wantWaitsWithin(4 * time.Second)
			}

			p.wantDoneWithin(due, c.lateness)
			p.Want("FORWARD_RATE is advised", p.advisesARate(), false)
		})
	}
}

func TestPressureKeepsTheOrder(t *testing.T) {
	runPressure(t, "300 at a rate limit", func(p *pressure) {
		p.serve(rateLimit{10, time.Second, 429, false}.service())
		p.send("good", traffic{count: 300})

		p.wantDoneWithin(p.began, 2*time.Minute)
		p.wantRequestsForEachSuccess(5)
	}, byCustomer)
}
