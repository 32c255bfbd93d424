package operator

import (
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/world"
)

func TestTheDryRequestIsNotSentWhileASettingIsInvalid(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		args := []string{"check", "--dry-request", "{}"}

		for _, setting := range []string{"FORWARD_BODY=form:a={jsno:/a}", "FORWARD_BODY_FILE=missing", "RETRY_MAX_ATTEMPTS=many"} {
			result := w.StartCommand(world.Call{Args: args, Environ: []string{setting}}).Wait()

			w.Want("the exit code", result.Code, 2)
			w.WantText(setting, result.Stdout, "the dry request was not sent")
			w.Want("requests", len(w.Requests())+len(w.Gets()), 0)
		}

		w.Command(args...)
		w.Want("requests with valid settings", len(w.Requests()), 1)
	})
}

func TestCheckSaysWhatMayBeResentWithoutSendingAMessage(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_HEALTH_PATH=/up"}}, func(t *testing.T, w *world.World) {
		w.HandleGet(world.Always(world.Reply{Status: http.StatusOK, Header: http.Header{"Server": {"nginx"}}}))

		for _, c := range []struct {
			setting, text string
			isSaid        bool
		}{
			{"FORWARD_METHOD=PUT", "nginx can repeat a PUT", true},
			{"FORWARD_METHOD=DELETE", "nginx can repeat a DELETE", true},
			{"FORWARD_METHOD=POST", "nginx can repeat", false},
			{"FORWARD_BODY=raw", "A 500 is an unknown outcome", true},
			{"FORWARD_STATUS_FAIL=500", "A 500 is retried", true},
		} {
			result := w.StartCommand(world.Call{Args: []string{"check"}, Environ: []string{c.setting}}).Wait()
			w.Want(c.setting, strings.Contains(result.Stdout, c.text), c.isSaid)
		}
	})
}
