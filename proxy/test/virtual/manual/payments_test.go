package manual

import (
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// paymentSettings returns the safe minimum, and the settings that the steps for a payment provider add to it.
func paymentSettings(t *testing.T) []string {
	steps := doctest.Section(t, safeMinimumPage, "## If it calls a payment provider")
	settings := safeMinimum(t)

	for _, match := range regexp.MustCompile("`([A-Z_]+=[^`]+)`").FindAllStringSubmatch(steps, -1) {
		settings = append(settings, match[1])
	}
	return settings
}

// Any request may have charged the card, whatever its answer.
func TestTheStepsForPaymentsSendNoOrderTwice(t *testing.T) {
	const failText = "Fatal error"

	// The brake would spread hundreds of failures in a row over hours.
	options := world.Options{Environ: append(paymentSettings(t), "FORWARD_FAIL_TEXT="+failText, "FORWARD_BRAKE_AFTER=0")}

	for name, c := range map[string]struct {
		reply    world.Reply
		statuses string
	}{
		"a bare status":       {world.Reply{}, "300-599"},
		"Retry-After":         {world.Reply{Header: http.Header{"Retry-After": {"1"}}}, "400-429, 503"},
		"FORWARD_FAIL_TEXT":   {world.Reply{Body: failText}, "200"},
		"a broken connection": {world.Reply{Drop: true}, "200"},
		"a timeout":           {world.Reply{Hang: true}, "200"},
	} {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			ids := statusesIn(t, c.statuses)
			for _, id := range ids {
				status, err := strconv.Atoi(id)
				must.Succeed(t, err)

				c.reply.Status = status
				w.Script(id, c.reply, world.Reply{Status: http.StatusCreated})
			}

			w.Start("first")
			w.Publish(ids...)
			time.Sleep(10 * time.Minute)
			w.WantSettled()

			for _, id := range ids {
				w.Want("requests for "+id, len(w.Requests(id)), 1)
			}
		})
	}
}

func TestWithTheStepsForPaymentsCheckBlamesNoTimeoutForAnAnswer(t *testing.T) {
	for _, status := range []int{400, 402, 404, 422} {
		world.RunCase(t, strconv.Itoa(status), world.Options{Environ: paymentSettings(t)}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: status, Body: "no such customer"}))

			report := w.Command("check", "--dry-request", "{}").Stdout
			must.Contain(t, report, "would be unknown", "read in the response why")
			must.Omit(t, report, "within FORWARD_TIMEOUT", "CSRF", "FORWARD_STATUS_*")
		})
	}
}
