package request

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	probeSees  = "the probe reaches the service"
	probeBlind = "the probe gets no further"
	probeLies  = "the probe fails although"
)

func containsSecret(w *world.World, secret string) bool {
	return slices.ContainsFunc(w.Logs(), func(l world.Line) bool { return strings.Contains(l.String(), secret) })
}

func TestAMessageThatKillsItsWorkerIsFlaggedAndDeadLettered(t *testing.T) {
	for name, kind := range frontKinds {
		for _, downFor := range []time.Duration{0, 5 * time.Second} { // one worker, or the whole service
			runBehind(t, fmt.Sprint(name, " ", downFor), kind, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
				w.Handle(func(r world.Request) world.Reply {
					if r.ID == "killer" && downFor > 0 {
						w.Net.Refuse(world.ServiceAddress, true)
						time.AfterFunc(downFor, func() { f.setDown(false) })
					}
					return world.Reply{Drop: r.ID == "killer"}
				})
				startProven(w)
				w.Publish("killer")
				time.Sleep(9 * time.Second)
				w.Publish("other")
				time.Sleep(time.Minute)
				w.WantRequests("before #1 200", "other #1 200", "killer #1 unanswered",
					"killer #2 flagged unanswered", "killer #3 flagged unanswered", "killer #4 flagged unanswered")
				w.WantFinished("killer unknown-outcome")
			})
		}
	}
}

func TestWhereApacheAnswersTheProbeOnlyTheAgeEndsRepeats(t *testing.T) {
	file := world.Reply{Header: http.Header{"Etag": {`"2-5f3a"`}}, Body: "ok"}
	for name, settings := range map[string][]string{
		"probe": nil, "a file as health path": {frontHealth}, "without a claim": {"DEDUP_ID_FROM=header:none", "DEDUP_ON_MISSING_ID=forward"},
	} {
		runBehind(t, "outage, "+name, likeApache, withQuickRetries(settings...).With(world.RetryUnknown), func(w *world.World, f *front) {
			f.intercept(func(r *http.Request) *world.Reply {
				return map[string]*world.Reply{"PROBE": new(apachePage(501)), "GET": &file}[r.Method]
			})
			r := startProven(w)
			f.setDown(true)
			w.Publish("a")
			time.Sleep(90 * time.Second)
			w.Want("more requests than attempts", len(f.times("POST")) > 7, true)
			f.setDown(false)
			time.Sleep(15 * time.Second)
			r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 2)
			w.Want("flagged", w.Requests()[len(w.Requests())-1].Flagged, true)
			w.WantLogged(1, probeBlind, "level=WARN", "proxy=Apache")
			w.WantFinished()
		})
	}
	runBehind(t, "killer", likeApache, withQuickRetries("RETRY_MAX_AGE=95s", world.RetryUnknown), func(w *world.World, f *front) {
		f.answerProbes(apachePage(404))
		w.Script("killer", world.Reply{Drop: true})
		startProven(w)
		w.Publish("killer")
		time.Sleep(2 * time.Minute)
		want := []string{"before #1 200", "killer #1 unanswered"}
		for attempt := 2; attempt <= max(9, len(w.Requests("killer"))); attempt++ { // none before the deadline of the one before
			want = append(want, fmt.Sprintf("killer #%d flagged unanswered +10s..11.3s", attempt))
		}
		w.WantRequests(want...)
		w.WantFinished("killer unknown-outcome")
	})
	runBehind(t, "deadletter", likeApache, withQuickRetries(), func(w *world.World, f *front) {
		f.answerProbes(apachePage(404))
		w.Script("killer", world.Reply{Drop: true})
		startProven(w)
		w.Publish("killer")
		time.Sleep(30 * time.Second)
		w.WantRequests("before #1 200", "killer #1 unanswered")
		w.WantFinished("killer unknown-outcome")
	})
}

func TestAProbeThatLiesIsDroppedAfterOneTrial(t *testing.T) {
	runBehind(t, "another backend", likeNginx, withQuickRetries(), func(w *world.World, f *front) {
		w.Script("a", world.Reply{Status: 503}, world.Reply{Delay: 7 * time.Second}) // the trial outlasts its session
		w.Script("b", world.Reply{Delay: 7 * time.Second})
		w.Script("c", world.Reply{Status: 503}, world.Reply{})
		r := startProven(w)
		f.answerProbes(nginxPage(502)) // after it has passed once
		w.Publish("a")
		time.Sleep(10 * time.Second)
		w.Publish("b")
		w.Until(95 * time.Second)
		w.WantLogged(1, probeLies, "level=WARN")
		r.WantState("consuming")
		probes := len(f.times("PROBE"))
		w.Publish("c")
		time.Sleep(2 * time.Second)
		w.WantRequests("before #1 200 @0s", "a #1 503", "a #2 200 @70s..85s", "b #1 200 @70s..85s", "c #1 503", "c #2 200 +0.8s..1s")
		w.Want("probes", len(f.times("PROBE")), probes)
		r.Stop()
		w.Start("remedied", frontHealth)
		time.Sleep(time.Second)
		w.WantLogged(1, probeSees, "by=remedied")
	})
}

func TestAReplacedErrorPageIsFlaggedIfAListNames503(t *testing.T) {
	replaced := world.Reply{Status: 503, Body: "back soon"}
	options := withQuickRetries("FORWARD_STATUS_UNKNOWN=502-504")
	runBehind(t, "error_page", frontKind{"nginx", replaced, replaced}, options.With(world.RetryUnknown), func(w *world.World, f *front) {
		w.Script("a", world.Reply{Drop: true}, world.Reply{})
		startProven(w)
		w.Publish("a")
		time.Sleep(time.Second)
		f.setDown(true)
		time.Sleep(50 * time.Second)
		f.setDown(false)
		time.Sleep(5 * time.Second)
		w.WantRequests("before #1 200", "a #1 unanswered", "a #4 flagged 200")
	})
}

func TestATrueProbeIsKept(t *testing.T) {
	runBehind(t, "a graceful stop", likeNginx, withQuickRetries(), func(w *world.World, f *front) {
		w.Script("slow", world.Reply{Delay: 3 * time.Second})
		r := startProven(w)
		w.Publish("slow")
		time.Sleep(time.Second)
		w.Net.Refuse(world.ServiceAddress, true)
		w.Publish("a")
		time.Sleep(30 * time.Second)
		w.WantDone("before", "slow")
		w.WantLogged(0, probeLies)
		r.WantMetric(serviceUp, 0)
	})
	runBehind(t, "the proxy refuses the trial", likeNginx, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
		r := startProven(w)
		f.setDown(true)
		w.Publish("a")
		time.Sleep(time.Second)
		f.intercept(func(r *http.Request) *world.Reply {
			return map[string]*world.Reply{"POST": new(nginxPage(413))}[r.Method]
		})
		time.Sleep(90 * time.Second)
		w.WantDeadLetters("a rejected")
		w.WantLogged(0, probeLies)
		r.WantMetric(serviceUp, 0)
	})
	runBehind(t, "the service returns with the trial", likeNginx, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
		r := startProven(w)
		f.setDown(true)
		w.Publish("a")
		time.Sleep(time.Second)
		f.intercept(func(r *http.Request) *world.Reply {
			if r.Method == http.MethodPost {
				f.setDown(false)
			}
			return nil
		})
		time.Sleep(90 * time.Second)
		w.WantDone("before", "a")
		w.WantLogged(0, probeLies)
		r.WantMetric(serviceUp, 1)
	})
}

func TestAQueueGoesOnWithOneOfTwoBackends(t *testing.T) {
	options := withQuickRetries("FORWARD_CONCURRENCY=1", "FORWARD_UNKNOWN_MAX=30", "RETRY_MAX_ATTEMPTS=30", world.RetryUnknown)

	runBehind(t, "in turn", likeNginx, options, func(w *world.World, f *front) {
		var turn atomic.Int64
		startProven(w)
		f.intercept(func(*http.Request) *world.Reply { return []*world.Reply{nil, &f.down}[turn.Add(1)%2] })
		ids := world.IDs("order", 20)
		w.Publish(ids...)
		time.Sleep(2 * time.Minute)
		wantEachDoneOnce(w, ids)
		w.WantLogged(0, probeLies)
		w.WantFinished()
	})
}

// It needs retry, because by default a quiet queue also checks its service before each request.
func TestOnlyAGatewaysErrorIsFollowedByAProbe(t *testing.T) {
	for name, c := range map[string]struct {
		reply  world.Reply
		probes int
	}{
		"502": {world.Reply{Status: 502}, 1}, "503": {world.Reply{Status: 503}, 1}, "504": {world.Reply{Status: 504}, 1},
		"500": {world.Reply{Status: 500}, 0}, "429": {world.Reply{Status: 429}, 0}, "Retry-After": {story.DeferredBy(1), 0},
	} {
		runBehind(t, name, likeTraefik, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
			w.Script("a", c.reply, world.Reply{})
			startProven(w)
			w.Want("probes at the start without a known web server", len(f.times("PROBE")), 0)
			w.Publish("a")
			time.Sleep(15 * time.Second)
			w.Want("probes", len(f.times("PROBE")), c.probes)
			w.WantLogged(0, "waiting", "part=service")
		})
	}
}

func TestTheStartLogSaysWhetherAnOutageCanBeSeen(t *testing.T) {
	for _, name := range []string{"nginx", "Apache", "Caddy", "Envoy", "Varnish"} {
		runBehind(t, name, frontKinds[name], withQuickRetries(), func(w *world.World, _ *front) {
			startProven(w)
			w.WantLogged(1, probeSees, "level=INFO", "proxy="+name)
			w.WantLogged(0, probeBlind)
		})
	}
	for name, reply := range map[string]world.Reply{"try_files": nginxPage(404), "return 444": {Drop: true}} {
		runBehind(t, name, likeNginx, withQuickRetries(), func(w *world.World, f *front) {
			f.answerProbes(reply)
			r := startProven(w)
			w.WantLogged(1, probeBlind, "level=WARN", "proxy=nginx")
			f.setDown(true)
			w.Publish(world.IDs("order", 30)...)
			time.Sleep(5 * time.Second)
			w.WantText("the brake's hint", r.Status().Queues[0].Brake.Hint, "set FORWARD_HEALTH_PATH")
			f.setDown(false)
			r.Stop()
			w.Start("remedied", frontHealth)
			time.Sleep(time.Second)
			w.WantLogged(1, probeSees, "by=remedied")
		})
	}
}

func TestAProbeWithoutAnAnswerMeansDownAndDelaysNoStop(t *testing.T) {
	awaitOutage := func(r *world.Replica) {
		_ = r.Queues[0].ServiceGate().WaitOutage(context.Background(), 0) //nolint:errcheck // only the time that it takes counts
	}

	for name, c := range map[string]struct {
		stop func(*world.Replica)
		took string
	}{
		"SIGTERM": {func(r *world.Replica) { r.Stop() }, "0s"},
		"drain":   {func(r *world.Replica) { r.Admin("POST /drain") }, "0s"},
		"none":    {awaitOutage, "9s"},
	} {
		runBehind(t, name, likeNginx, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
			r := startProven(w)
			f.answerProbes(world.Reply{Hang: true})
			f.setDown(true)
			w.Publish("a")
			w.Until(11 * time.Second)
			c.stop(r)
			w.WantDuration("the wait", w.Elapsed()-11*time.Second, c.took)
			r.Stop()
			w.Want("unknown outcomes in the record", w.Record("a").Unknown, 1)
			f.intercept(nil)
			f.setDown(false)
			w.Start("second")
			time.Sleep(15 * time.Second)
			w.WantRequests("before #1 200", "a #2 flagged 200")
			w.WantFinished()
		})
	}
}
