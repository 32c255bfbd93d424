package scripted

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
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
			serveWithOneWorker(w, tc.work)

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

func TestCheckNamesTheHealthPathIfTheAddressHangsUp(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		for _, method := range []string{http.MethodGet, "PROBE"} {
			w.HandleMethod(method, world.Always(world.Reply{Drop: true}))
		}

		must.Contain(t, w.Command("check").Stdout, "closes every connection", "set FORWARD_HEALTH_PATH to")
	})
}
