package operator

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestTheDryRequestTellsHowManyWorkersAreNeeded(t *testing.T) {
	for name, tc := range map[string]struct {
		settings []string
		work     time.Duration
		want     string
	}{
		"four queues":         {[]string{"QUEUES=a,b,c,d"}, 5 * time.Second, "needs at least 2 workers"},
		"one slow queue":      {nil, 35 * time.Second, "needs at least 4 workers"},
		"a lower concurrency": {[]string{"QUEUES=a,b,c,d", "FORWARD_CONCURRENCY=1"}, 5 * time.Second, ""},
		"a line that fits":    {nil, 14 * time.Second, ""},
	} {
		world.RunCase(t, name, world.Options{Environ: tc.settings}, func(t *testing.T, w *world.World) {
			story.ServeWithOneWorker(w, tc.work)

			result := w.Command("check", "--dry-request", "{}", "--timeout", "1m")

			w.Want("the exit code", result.Code, 0)
			if tc.want == "" {
				must.Omit(t, result.Stdout, "needs at least")
			} else {
				must.Contain(t, result.Stdout, tc.want)
			}
		})
	}
}

func TestCheckExplainsARefusedOrUnansweredSample(t *testing.T) {
	const onPurpose = "change nothing if the sample is invalid on purpose"
	const healthPath = "set FORWARD_HEALTH_PATH to"

	for name, tc := range map[string]struct {
		settings    []string
		reply       world.Reply
		says, omits string
	}{
		"400":           {nil, world.Reply{Status: http.StatusBadRequest}, onPurpose, healthPath},
		"404":           {nil, world.Reply{Status: http.StatusNotFound}, onPurpose, healthPath},
		"an error text": {[]string{"FORWARD_FAIL_TEXT=error"}, world.Reply{Body: "error"}, onPurpose, healthPath},
		"401":           {nil, world.Reply{Status: http.StatusUnauthorized}, "credentials", onPurpose},
		"never sent":    {[]string{`FORWARD_BODY=json:{"a":{json:/a}}`}, world.Reply{}, "unknown product", onPurpose},
		"503":           {nil, world.Reply{Status: http.StatusServiceUnavailable}, healthPath, onPurpose},
		"a hang-up":     {nil, world.Reply{Drop: true}, healthPath, onPurpose},
		"a health path": {[]string{"FORWARD_HEALTH_PATH=/health"}, world.Reply{Drop: true}, "no answer", healthPath},
	} {
		world.RunCase(t, name, world.Options{Environ: tc.settings}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(tc.reply))

			report := w.Command("check", "--dry-request", "{}").Stdout

			must.Contain(t, report, tc.says)
			must.Omit(t, report, tc.omits)
		})
	}
}

func TestCheckLeadsToAPromptDeadLetterForARefusalWith403(t *testing.T) {
	for name, c := range map[string]struct {
		before []string
		advice []string
		after  []string
	}{
		"by default": {
			advice: []string{"FORWARD_STATUS_REJECT=400,403,422,"},
			after:  []string{"FORWARD_STATUS_REJECT=400,403,422"},
		},
		"with own lists": {
			before: []string{"FORWARD_STATUS_REJECT=410", "FORWARD_STATUS_FAIL=403,500"},
			advice: []string{"FORWARD_STATUS_REJECT=403,410,", "take it out of FORWARD_STATUS_FAIL"},
			after:  []string{"FORWARD_STATUS_REJECT=403,410", "FORWARD_STATUS_FAIL=500"},
		},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: http.StatusForbidden, Body: "unknown team"}))

			must.Contain(t, story.RunWithInput(w, "check --dry-request {}", "", 1, c.before...), c.advice...)

			again := story.RunWithInput(w, "check --dry-request {}", "", 1, c.after...)
			must.Contain(t, again, "dead-lettered at once", "invalid on purpose")
			must.Omit(t, again, "FORWARD_STATUS_REJECT")

			w.Start("first", c.after...)
			story.PublishThenWait(w, 10*time.Second, "bad")
			w.WantFinished("bad rejected")
		})
	}
}

func TestCheckNamesTheHealthPathIfTheAddressHangsUp(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		for _, method := range []string{http.MethodGet, "PROBE"} {
			w.HandleMethod(method, world.Always(world.Reply{Drop: true}))
		}

		must.Contain(t, w.Command("check", "--dry-request", "{}").Stdout, "closes every connection", "set FORWARD_HEALTH_PATH to")
	})
}

func TestAPlainCheckDoesNotRunAFunctionThatServesEveryPath(t *testing.T) {
	for _, healthPath := range []string{"", "/_/health"} {
		options := world.Options{Environ: []string{"FORWARD_HEALTH_PATH=" + healthPath}}

		world.RunCase(t, "health path "+healthPath, options, func(t *testing.T, w *world.World) {
			var runs atomic.Int64
			function := func(r world.Request) world.Reply {
				if r.Path != healthPath {
					runs.Add(1)
				}
				return world.Reply{Status: http.StatusOK}
			}
			w.Handle(function)
			for _, method := range []string{http.MethodGet, http.MethodOptions, "PROBE"} {
				w.HandleMethod(method, function)
			}

			must.Contain(t, w.Command("check").Stdout, "ok    service of orders")
			w.Want("runs of the function", runs.Load(), int64(0))
		})
	}
}
