package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestANameThatLooksLikeAMistakeIsConsumedButNotDeclared(t *testing.T) {
	const missing = "orders # a comment"
	existing := []string{"orders events", "orders#1", "orders;b"}
	settings := []string{"QUEUES=" + strings.Join(existing, ",") + "," + missing, "RABBITMQ_DECLARE=true"}
	world.Run(t, world.Options{NoQueue: true, Environ: settings}, func(_ *testing.T, w *world.World) {
		for i, queue := range existing {
			w.Declare(queue, nil)
			w.PublishTo(queue, world.Message(fmt.Sprint(i)))
		}
		r := w.Start("first")
		time.Sleep(time.Minute)
		w.WantOnce("0", "1", "2")
		r.WantState("waiting", "no queue '"+missing+"'")
		w.WantLogged(4, "QUEUES_VERBATIM=true")
		w.Want("declared", slices.Contains(w.Broker.Queues(), missing), false)
		w.Start("second", "QUEUES_VERBATIM=true")
		time.Sleep(time.Minute)
		w.Want("declared", slices.Contains(w.Broker.Queues(), missing), true)
	})
}
