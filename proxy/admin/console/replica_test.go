package console_test

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func TestACorrectionBehindTheBrakeIsSaidToBeInTheQueue(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity}))
		w.Start("replica")
		addDeadLetters(w, "rejected", "wrong")

		v := visit(t, w)
		v.SetProcess(&adminclient.Process{Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return w.Net.Dial(ctx, "operator", "replica:8086")
		}})
		time.Sleep(time.Minute)
		must.Omit(t, v.open(ordersPage).text, "may wait")

		w.Publish(world.IDs("invalid", 200)...)
		time.Sleep(time.Minute)

		sent := v.settle(v.edit("wrong", "corrected")()).wants(200, "Sent wrong", "may wait there", "brake")
		v.open(sent.link("Check the outcome of wrong")).wants(200, "wrong has no outcome yet", "still in the queue", "brake", ">Status page<")
		v.open("/").wants(200, "brake", ">Status page<")
		w.Want("requests", len(w.Requests("wrong")), 0)
	})
}
