//go:build stacks

package services

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// hazard is an event that is harmless if the manual's advice is followed, and harmful if not. Both are run, so that the test
// proves that it meets the hazard.
type hazard struct {
	name     string
	edits    []edit // of the recipe, in both runs
	settings env    // in both runs
	event    func(*serverTest)

	unsafeEdits    []edit
	unsafeSettings env
	harm           harm // of the unsafe run
}

func (z hazard) test(t *testing.T, r recipe) {
	t.Parallel()
	t.Run("advice-followed", func(t *testing.T) { z.run(t, r.with(z.edits...), nil, harm{}) })
	t.Run("advice-ignored", func(t *testing.T) { z.run(t, r.with(z.edits...).with(z.unsafeEdits...), z.unsafeSettings, z.harm) })
}

func (z hazard) run(t *testing.T, r recipe, settings env, want harm) {
	t.Parallel()
	s := r.start(t, retryPolicy, env{"FORWARD_TIMEOUT": (2 * timeLimit).String()}, z.settings, settings)
	s.publish(s.batch("before", 1, nil)...)
	s.finished(1)

	z.event(s)

	must.Equal(t, "harm", want, s.harm())
}

// hazards returns them by the recipe's name.
func hazards() map[string][]hazard {
	return map[string][]hazard{
		nginxRecipe.name:    nginxHazards(),
		nginxFPMRecipe.name: nginxHazards(),
		haproxyRecipe.name:  haproxyHazards(),
		caddyRecipe.name:    caddyHazards(),
		traefikRecipe.name:  traefikHazards(),
		varnishRecipe.name:  {emptyBodyReplayed(`set bereq.http.Connection = "close";`)},
	}
}

// emptyBodyReplayed takes the line that turns the reuse of connections off.
func emptyBodyReplayed(remedy string) hazard {
	return hazard{
		name:        "empty-body-replayed",
		event:       publishing("drop", ""),
		unsafeEdits: []edit{{remedy, ""}},
		harm:        harm{Unflagged: 1},
	}
}

// brokenAnswerCompleted needs Caddy 2.6, which Debian has, or Traefik with fastProxy.
func brokenAnswerCompleted(edits ...edit) hazard {
	return hazard{
		name:           "broken-200-completed",
		edits:          edits,
		event:          publishing("break-chunks", "{}"),
		unsafeSettings: env{"FORWARD_STATUS_DONE": ""},
		harm:           harm{Lost: 1},
	}
}

func nginxHazards() []hazard {
	// With a health path, a probe precedes the first message after an idle second. Only a busy queue would meet the stop.
	noProbeFirst := maps.Clone(noHealthPath)
	noProbeFirst["FORWARD_ON_UNKNOWN"] = "" // the default, under which a needless doubt shows as a dead letter

	return []hazard{
		{
			name:        "stop-answered-502",
			settings:    noProbeFirst,
			event:       stopAndReturn,
			unsafeEdits: []edit{{"error_page 502 = @gone;", ""}},
			harm:        harm{Dead: 1},
		},
		{
			name:        "crash-answered-503",
			event:       crashAndReturn,
			unsafeEdits: []edit{{"$upstream_bytes_sent = 0", "$upstream_addr"}}, // which always holds
			harm:        harm{Unflagged: 1},
		},
	}
}

func haproxyHazards() []hazard {
	// If a request began on a reused connection to the service, HAProxy hangs up instead of answering 503, which is an unknown outcome
	// under any setting. http-server-close turns that reuse off, so that the answer does not depend on timing.
	retryOn := func(errors string) edit {
		return edit{"listen shop", "defaults\n    mode http\n    option http-server-close\n    retry-on " + errors + "\nlisten shop"}
	}
	retryPosts := edit{"http-request disable-l7-retry if METH_POST", ""}

	return []hazard{
		{
			name:        "post-retried",
			edits:       []edit{retryOn("all-retryable-errors")},
			event:       publishing("drop", "{}"),
			unsafeEdits: []edit{retryPosts},
			harm:        harm{Unflagged: 1},
		},
		{
			name:        "crash-answered-503",
			edits:       []edit{retryOn("conn-failure empty-response")},
			event:       crashAndReturn,
			unsafeEdits: []edit{retryPosts},
			harm:        harm{Unflagged: 1},
		},
		{
			name:           "crash-answered-503-while-posts-are-retried",
			edits:          []edit{retryOn("conn-failure empty-response"), retryPosts},
			settings:       env{"FORWARD_STATUS_UNKNOWN": "502-504"},
			event:          crashAndReturn,
			unsafeSettings: env{"FORWARD_STATUS_UNKNOWN": ""},
			harm:           harm{Unflagged: 1},
		},
	}
}

func caddyHazards() []hazard {
	return []hazard{
		emptyBodyReplayed("keepalive off"),
		brokenAnswerCompleted(),
		{
			name:           "body-timeout-answered-200",
			edits:          []edit{{"http://", "servers {\ntimeouts {\nread_body 3s\n}\n}\nhttp://"}},
			event:          publishing("read-late", strings.Repeat("x", 12<<20)),
			unsafeSettings: env{"FORWARD_STATUS_DONE": ""},
			harm:           harm{Dead: 1}, // Caddy's own 200 is recognised, and not resent
		},
	}
}

func traefikHazards() []hazard {
	buffering := edit{"  services:\n", `      middlewares: [buffer]
  middlewares:
    buffer:
      buffering:
        maxRequestBodyBytes: 1000000
  services:
`}
	answered500 := func(what string, event func(*serverTest), edits ...edit) hazard {
		return hazard{
			name:           what + "-answered-500",
			edits:          edits,
			event:          event,
			unsafeSettings: env{"FORWARD_STATUS_UNKNOWN": ""},
			harm:           harm{Unflagged: 1},
		}
	}

	return []hazard{
		emptyBodyReplayed("maxIdleConnsPerHost: -1"),
		brokenAnswerCompleted(edit{"providers:", "experimental:\n  fastProxy: {}\nproviders:"}, edit{"maxIdleConnsPerHost: -1", ""}),
		answered500("h2c-crash", crashAndReturn, edit{"url: http://", "url: h2c://"}),
		answered500("broken-headers", publishing("break-headers", "{}")),
		answered500("repeated-encoding", publishing("repeat-encoding", "{}")),
		answered500("broken-buffered-body", publishing("break-chunks", "{}"), buffering),
		{
			name:        "post-retried",
			edits:       []edit{buffering},
			event:       publishing("drop", "{}"),
			unsafeEdits: []edit{{"buffering:", "buffering:\n        retryExpression: IsNetworkError() && Attempts() < 2"}},
			harm:        harm{Unflagged: 1},
		},
		{
			name:           "router-vanished",
			event:          removeRouterForAWhile,
			unsafeSettings: noHealthPath,
			harm:           harm{Dead: 1},
		},
	}
}

// publishing returns the event of one message with a command for testdata/fragile.js.
func publishing(command, body string) func(*serverTest) {
	return func(s *serverTest) {
		m := s.batch(command, 1, amqp.Table{"do": command})[0]
		m.body = body
		s.publish(m)
	}
}

func crashAndReturn(s *serverTest) {
	s.killAfterWork()
	s.awaitMetric(pausedForService, 1)
	s.Must(s.host.keepers[0].start())
}

// stopAndReturn sends one message to a service that was stopped while it was idle.
func stopAndReturn(s *serverTest) {
	s.Must(s.host.keepers[0].close())

	s.publish(s.batch("meanwhile", 1, nil)...)
	s.awaitMetric(pausedForService, 1)

	s.Must(s.host.keepers[0].start())
}

// removeRouterForAWhile does to Traefik's routes what a stopped container does.
func removeRouterForAWhile(s *serverTest) {
	routes, err := os.ReadFile(filepath.Join(s.host.dir, "shop.yml"))
	s.Must(err)
	s.host.write("shop.yml", strings.Replace(string(routes), "`/`", "`/other`", 1))
	s.Eventually("Traefik has dropped the router", func() error {
		if answers(s.host.addr) == nil {
			return errors.New("the service answers")
		}
		return nil
	})

	s.publish(s.batch("meanwhile", 1, nil)...)
	s.Eventually("the queue is held, or the message is dead", func() error {
		dead, _, err := s.client.Depth(s.dead)
		if err == nil && dead == 0 && s.metric(pausedForService) == 0 {
			return errors.New("neither")
		}
		return err
	})

	testkit.Sleep(s.Ctx, timeLimit) // longer than all retries of a failure
	s.host.write("shop.yml", string(routes))
}
