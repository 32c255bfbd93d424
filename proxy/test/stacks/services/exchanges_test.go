//go:build stacks

package services

import (
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// attempts is how often both consumers try a message.
const attempts = 2

// exchangeKinds take part in the exchanges, besides the kinds that go through all scenarios.
var exchangeKinds = []kind{
	{name: "uvicorn", start: startUvicorn},
	{name: "uwsgi-router-buffering", start: startBufferingUWSGIRouter},
	{name: "node-tls", start: startNodeWithTLS},
	{name: "node-socket", start: startNodeOnSocket},
	{name: "gunicorn-tls", start: startGunicornWithTLS},
	{name: "gunicorn-socket", start: startGunicornOnSocket},
}

// score counts situations.
type score struct{ all, rabbitonce, curl atomic.Int64 }

// TestServersAndTheirHandlersBooks runs each situation with rabbitonce and with a consumer built on curl, and judges both by
// what the handler has saved. rabbitonce must get it right, unless the situation names a limit.
func TestServersAndTheirHandlersBooks(t *testing.T) {
	var right score
	t.Cleanup(func() {
		t.Logf("%d situations: rabbitonce got %d right, curl %d", right.all.Load(), right.rabbitonce.Load(), right.curl.Load())
	})

	for _, k := range slices.Concat(kinds, exchangeKinds) {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			h.timeLimit = patientTimeout
			h.keepAlive = patientTimeout // on a busy machine, the end of a short one crosses the next request
			h.writePages()
			k.start(h)

			for _, s := range situations() {
				if s.runsOn(k.name) {
					t.Run(s.name, func(t *testing.T) { s.test(t, k, h, &right) })
				}
			}
		})
	}
}

func (s situation) test(t *testing.T, k kind, h *host, right *score) {
	limit, isLimited := s.limitOn(k.name)
	if isLimited && limit.harm != loses {
		s.mayBreak = true
	}

	ours := s.withRabbitonce(t, h)
	curls := s.withCurl(t, h)
	t.Logf("rabbitonce %+v, curl %+v", ours, curls)

	right.all.Add(1)
	if ours.isRight() {
		right.rabbitonce.Add(1)
	}
	if curls.isRight() {
		right.curl.Add(1)
	}

	if !isLimited {
		must.Equal(t, "rabbitonce's books", books{}, ours)
		return
	}

	t.Log("a known limit: " + limit.reason)
	limit.check(t, ours, curls)
}

func (s situation) withRabbitonce(t *testing.T, h *host) books {
	t.Helper()
	test := newServerTest(t, h, retryPolicy, env{
		"FORWARD_TIMEOUT":     s.timeout().String(),
		"FORWARD_FAIL_TEXT":   s.failText,
		"FORWARD_DONE_TEXT":   s.doneText,
		"FORWARD_HEADERS":     s.header,
		"FORWARD_CONCURRENCY": "1", // as curl has
		"RETRY_MAX_ATTEMPTS":  strconv.Itoa(attempts),
		"FORWARD_UNKNOWN_MAX": strconv.Itoa(attempts - 1),
	})
	messages := s.messages(test.queue)
	test.publish(messages...)

	dead := map[string]bool{}
	for id := range test.letters(test.awaitSettled()) {
		dead[id] = true
	}
	found := h.audit(test.Test, s, messages, dead)

	for _, m := range messages {
		// A repeat can overtake a first attempt that waits on its connection, so the order of the requests says nothing.
		story := test.story(m.id)
		isFlagged := slices.ContainsFunc(story.works, func(work line) bool { return work.Unknown })
		if len(story.works) > 1 && !isFlagged {
			t.Errorf("%s was repeated without Delivery-Outcome-Unknown: %s", m.id, story)
		}
	}

	test.emptied()
	test.Must(shared.Broker.DeleteQueuesOf(test.Ctx, test.queue)) // hundreds of queues would slow the broker for later tests
	return found
}

func (s situation) withCurl(t *testing.T, h *host) books {
	t.Helper()
	test := fixture.New(t)
	messages := s.messages(fmt.Sprint("curl.", queueNumber.Add(1)))

	dead := curlConsumer{test, h, s}.consume(messages)
	return h.audit(test, s, messages, dead)
}
