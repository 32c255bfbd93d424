package request

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// longOutage is longer than all quick retries, and has two trials.
const longOutage = 150 * time.Second

func TestAnOutageBehindAProxyCostsLittle(t *testing.T) {
	const (
		shortAge   = "RETRY_MAX_AGE=30s"
		deadletter = "FORWARD_ON_UNKNOWN=deadletter"
	)
	lookup := []string{shortAge, "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + frontAddress + "/lookup/{id}"}
	maintenance := frontKind{"nginx", world.Reply{Status: 500, Body: "back soon"}, nginxPage(502)}
	for name, c := range map[string]struct {
		kind          frontKind
		messages      int
		settings      []string
		dead, unknown int // at most
	}{
		"nginx, one message":        {likeNginx, 1, nil, 0, 3},
		"nginx, 21 messages":        {likeNginx, 21, []string{"FORWARD_BRAKE_AFTER=3"}, 0, 6},
		"nginx, 300 messages":       {likeNginx, 300, nil, 0, 6},
		"nginx, health path":        {likeNginx, 21, []string{frontHealth}, 0, 4},
		"Caddy":                     {likeCaddy, 97, nil, 0, 6},
		"Traefik":                   {likeTraefik, 97, nil, 0, 6},
		"Apache":                    {likeApache, 97, []string{shortAge}, 0, 6},
		"HAProxy":                   {likeHAProxy, 97, []string{shortAge}, 0, 0},
		"HAProxy, one message":      {likeHAProxy, 1, []string{shortAge}, 0, 0},
		"Envoy":                     {likeEnvoy, 97, []string{shortAge}, 0, 0},
		"Varnish":                   {likeVarnish, 97, []string{shortAge}, 0, 6},
		"Varnish, 503 listed":       {likeVarnish, 3, []string{"FORWARD_STATUS_UNKNOWN=502-504"}, 0, 6},
		"lookup":                    {likeNginx, 21, lookup, 0, 4},
		"page with 500":             {maintenance, 3, []string{frontHealth}, 0, 0},
		"deadletter":                {likeNginx, 97, []string{deadletter}, 10, 6},
		"deadletter, health path":   {likeNginx, 21, []string{deadletter, frontHealth}, 0, 0},
		"without a claim":           {likeNginx, 1, []string{"DEDUP_ID_FROM=header:none", "DEDUP_ON_MISSING_ID=forward"}, 0, 3},
		"one attempt, health path":  {likeNginx, 21, []string{"RETRY_MAX_ATTEMPTS=1", frontHealth}, 0, 0},
		"two attempts, one message": {likeNginx, 1, []string{"RETRY_MAX_ATTEMPTS=2"}, 0, 1},
	} {
		options := withQuickRetries(world.RetryUnknown).With(c.settings...)

		runBehind(t, name, c.kind, options, func(w *world.World, f *front) {
			r, ids := startProven(w), world.IDs("order", c.messages)
			f.setDown(true)
			w.Publish(ids...)
			time.Sleep(longOutage)
			r.WantState("waiting", "service")
			r.WantMetric(serviceUp, 0)
			w.Want("the brake", r.Status().Queues[0].Brake == nil, true)
			sent := len(w.Requests())
			f.setDown(false)
			time.Sleep(5 * time.Second)
			r.WantState("consuming")
			r.WantMetric(serviceUp, 1)
			if c.messages > c.unknown {
				w.Want("work has resumed", len(w.Requests()) > sent, true)
			}
			time.Sleep(15 * time.Second)
			dead, unknown := len(story.IDsInQueue(w, world.DeadLetterQueue)), int(r.Metric(story.UnknownOutcomes))
			w.Want(fmt.Sprintf("%d dead letters and %d unknown outcomes are few", dead, unknown), dead <= c.dead && unknown <= c.unknown, true)
			r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, float64(1+c.messages-dead))
			w.WantSettled()
		})
	}
}

func TestABusyQueueLosesOnlyItsRequestsInFlightToDeadletter(t *testing.T) {
	options := withQuickRetries(frontHealth)
	runBehind(t, "busy", likeNginx, options, func(w *world.World, f *front) {
		w.Handle(world.Always(world.Reply{Delay: 100 * time.Millisecond}))
		startProven(w)
		w.Publish(world.IDs("order", 200)...)
		time.Sleep(2050 * time.Millisecond)
		w.Want("health probes: at the start, for the start log, and before the first four of each burst", len(f.times("GET")) <= 7, true)
		f.setDown(true)
		time.Sleep(30 * time.Second)
		f.setDown(false)
		time.Sleep(15 * time.Second)
		w.Want("dead letters", len(story.IDsInQueue(w, world.DeadLetterQueue)), 4)
		w.WantSettled()
	})
}

func TestALoneMessageOutlastsAnOutageAndResumesAtOnce(t *testing.T) {
	for _, replicas := range []int{1, 4} {
		runBehind(t, fmt.Sprint(replicas), likeNginx, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
			for _, name := range world.IDs("replica", replicas) {
				w.Start(name)
			}
			w.Until(10 * time.Second)
			f.setDown(true)
			w.Publish("a")
			w.Until(5 * time.Minute)
			w.Want("requests", len(f.times("POST")), 3)
			f.setDown(false)
			time.Sleep(10 * time.Second)
			w.WantRequests("a #4 flagged 200 @5m..5m5s")
			w.Want("returns are few", story.MostReturns(w) <= 2, true)
			w.WantFinished()
		})
	}
}

func TestAPostponedMessageIsNotHeldUntilTheConsumerTimeout(t *testing.T) {
	runBehind(t, "nginx", likeNginx, withQuickRetries("RETRY_MAX_ATTEMPTS=2", world.RetryUnknown), func(w *world.World, f *front) {
		r := startProven(w)
		f.setDown(true)
		w.Publish("a")
		w.Until(2 * time.Minute) // a trial is due, and would be the message's last attempt
		moves := r.Metric(story.MovedToWaitQueues)
		w.Until(7 * time.Minute)
		r.WantMetric(story.MovedToWaitQueues, moves+1)
		w.Want("requests, with the one before", len(f.times("POST")), 2)
	})
}

// With the default settings. HAProxy's slow answer leaves time for a second trial to slip through.
func TestTrialsDoubleAndLeaveTheServiceDown(t *testing.T) {
	const trials = 6
	for name, kind := range map[string]frontKind{"nginx": likeNginx, "HAProxy": likeHAProxy} {
		options := world.Options{Broker: fakebroker.Options{Version: "4.3.6"}}.With(world.RetryUnknown)

		runBehind(t, name, kind, options, func(w *world.World, f *front) {
			story.SetPolicy(w, story.Definition{"delivery-limit": 3})
			r, ids := startProven(w), world.IDs("order", 30)
			f.setDown(true)
			w.Publish(ids...)
			noticed := w.Elapsed() + 2*kind.down.Delay // for the requests, and for the probe
			for w.Until(noticed); w.Elapsed() < noticed+time.Minute<<(trials-1)+20*time.Second; {
				time.Sleep(20 * time.Second)
				r.WantMetric(serviceUp, 0)
			}
			w.WantLogged(1, "posting messages to the service")
			w.WantLogged(0, "up", "part=service")
			posts := f.times("POST")
			w.Want("requests: one before, four in flight, and the trials", len(posts), 5+trials)
			for i, at := range posts[min(5, len(posts)):] {
				w.WantDuration("lateness of a trial", at-noticed-time.Minute<<i, "0s..6s")
			}
			f.setDown(false)
			time.Sleep(70 * time.Second)
			wantEachDoneOnce(w, ids)
			w.WantFinished()
		})
	}
}

func TestThePageSaysThatTheServiceIsDownBehindItsProxy(t *testing.T) {
	for name, kind := range frontKinds {
		for _, health := range []string{"FORWARD_HEALTH_PATH=", frontHealth + "?token=secret-token"} {
			runBehind(t, name+" "+health, kind, withQuickRetries(health, world.RetryUnknown), func(w *world.World, f *front) {
				f.setDown(true) // before the start
				r := w.Start("first")
				w.Publish("a")
				for _, at := range []time.Duration{9 * time.Second, 80 * time.Second} { // the second after a trial
					w.Until(at)
					r.WantMetric(serviceUp, 0)
					r.WantMetric(`rabbitonce_queue_paused{why="service"}`, 1)
					r.WantAdmin("GET /queues/orders/messages", http.StatusOK, `the service is down behind its proxy"`)
				}
				advised := strings.Contains(r.Admin("GET /queues/orders/messages").Body, "Without FORWARD_HEALTH_PATH")
				w.Want("a health path is named", advised, !strings.HasPrefix(health, frontHealth))
				w.WantLogged(1, "waiting", "part=service", "why=behind-proxy")
				w.Want("lines with the secret", len(w.Logs()) > 0 && !containsSecret(w, "secret-token"), true)
				f.setDown(false)
				time.Sleep(6 * time.Second)
				wantEachDoneOnce(w, []string{"a"})
				w.WantFinished()
			})
		}
	}
}

func TestAnOrderedQueueKeepsItsOrderThroughAnOutageBehindAProxy(t *testing.T) {
	options := withQuickRetries("ORDERING=queue", world.RetryUnknown)
	options.Arguments = map[string]any{"x-single-active-consumer": true}
	for _, replicas := range []int{1, 2} {
		runBehind(t, fmt.Sprint(replicas), likeNginx, options, func(w *world.World, f *front) {
			startProven(w)
			for _, name := range world.IDs("standby", replicas-1) {
				w.Start(name)
			}
			f.setDown(true)
			w.Publish("a", "b", "c")
			time.Sleep(longOutage)
			f.setDown(false)
			time.Sleep(5 * time.Second)
			w.WantDone("before", "a", "b", "c")
			w.WantFinished()
		})
	}
}

func TestJobsOutlastAnOutageBehindAProxy(t *testing.T) {
	for name, kind := range map[string]frontKind{"nginx": likeNginx, "blind Apache": likeApache} {
		options := withQuickRetries(world.LongWork, "FORWARD_SILENCE=30s", "FORWARD_UNKNOWN_MAX=2", world.RetryUnknown)

		runBehind(t, name, kind, options, func(w *world.World, f *front) {
			if name != "nginx" {
				f.answerProbes(apachePage(501))
			}
			startProven(w)
			f.setDown(true)
			w.Publish("a")
			time.Sleep(5 * time.Minute)
			w.Handle(world.Always(world.Accept))
			f.setDown(false)
			w.Job("a", 1).WantReport("done", http.StatusNoContent)
			w.Want("flagged", w.Requests("a")[0].Flagged, true)
			time.Sleep(10 * time.Second)
			w.WantFinished()
		})
	}
}

func TestAServiceWithLongWorkMayRefuseTheProbeWith503(t *testing.T) {
	runBehind(t, "busy", likeNginx, withQuickRetries(world.LongWork), func(w *world.World, f *front) {
		f.answerProbes(world.Reply{Status: 503}) // it lacks Delivery-Report
		w.Script("a", world.Reply{Status: 503}, world.Reply{})
		startProven(w)
		w.Publish("a")
		time.Sleep(2 * time.Second)
		w.WantRequests("before #1 200", "a #1 503", "a #2 200")
	})
}

func TestALookupThatAProxyAnswersMakesNoDeadLetter(t *testing.T) {
	options := withQuickRetries("RETRY_MAX_AGE=5s", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://"+frontAddress+"/lookup/{id}")
	runBehind(t, "too old", likeNginx, options, func(w *world.World, f *front) {
		w.Script("a", world.Reply{Drop: true})
		w.ScriptLookup("a", world.Reply{Status: 200})
		r := startProven(w)
		w.Publish("a")
		time.Sleep(time.Second)
		f.setDown(true) // unnoticed until the lookup, which is the message's last
		time.Sleep(time.Minute)
		r.WantState("waiting", "down behind its proxy")
		f.setDown(false)
		time.Sleep(5 * time.Second)
		w.WantRequests("before #1 200", "a #1 unanswered", "a lookup 200", "a lookup 200")
		w.WantFinished()
	})
}

func TestBatchesBehindAProxy(t *testing.T) {
	for name, kind := range map[string]frontKind{"nginx": likeNginx, "Apache": likeApache, "HAProxy": likeHAProxy} {
		runBehind(t, name, kind, story.BatchOptions("FORWARD_RATE=0.5"), func(w *world.World, f *front) {
			story.ListOutcomes(w)
			r := w.Start("first")
			w.Publish("filler")
			w.Until(10 * time.Second)
			story.PublishTogether(w, world.IDs("m", 20)...)
			w.Until(11500 * time.Millisecond)
			f.setDown(true)
			w.Until(30 * time.Second)
			r.WantMetric(serviceUp, 0)
			r.WantMetric(`rabbitonce_batch_messages_total{outcome="unknown"}`, 10)
			w.Until(10 * time.Minute)
			w.Want("the POSTs of the outage: one batch, and a trial after 1, 2, 4 and 8 minutes", len(f.times(http.MethodPost))-2, 5)
			b := r.Status().Queues[0].Batches
			w.Want("trials are single messages", b.Messages-b.Requests, uint64(9))
			r.WantMetric(`rabbitonce_queue_paused{why="brake"}`, 0)
			f.setDown(false)
			time.Sleep(10 * time.Minute)
			r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 22)
			entries := story.SentEntries(w)
			w.Want("messages that reached the service", len(entries), 20)
			w.Want("the batch that met the outage is flagged", strings.Count(fmt.Sprint(entries), "!") >= 10, true)
			w.WantFinished()
		})
	}
}
