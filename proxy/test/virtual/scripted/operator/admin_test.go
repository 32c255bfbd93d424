package operator

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestTheAdminAPIShowsAndForgetsARecord(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		const path = " /queues/orders/messages/good%2F1%20%252F"
		r := w.Start("first")
		w.Publish("good/1 %2F")
		time.Sleep(time.Second)
		w.WantOnce("good/1 %252F") // as the header has it
		r.WantAdmin("GET"+path, http.StatusOK, `"id": "good/1 %2F"`, `"state": "done"`)
		r.WantAdmin("DELETE"+path, http.StatusConflict, "?done=true")
		r.WantAdmin("DELETE"+path+"?done=true", http.StatusOK)
		r.WantAdmin("GET"+path, http.StatusNotFound)
	})
}

func TestTheAdminAPIRedrives(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		const redrive = "POST /queues/orders/redrive"
		w.Handle(world.Always(world.Reply{Status: http.StatusBadRequest}))
		r := w.Start("first")
		w.Publish("a", "b")
		time.Sleep(time.Minute)
		w.Handle(nil)
		listing := r.Admin(redrive + "?dry_run=true&id=a").Body
		w.Want("dead letters in the dry run", strings.Count(listing, `{"letter"`), 1)
		w.WantText("the dry run", listing, `"put_back":1`)
		r.WantAdmin(redrive+"?id=other", http.StatusNotFound, `"error":"1 of the IDs were not found`)
		r.WantAdmin(redrive+"?dry_run=true&text=OF+B", http.StatusOK, `"id":"b"`, `"not_selected":1`)
		r.WantAdmin(redrive+` {"id_contains":"z"}`, http.StatusOK, `"put_back":0`)
		r.WantAdmin(redrive+"?from=nowhere", http.StatusBadGateway, "does not exist")
		r.WantAdmin(redrive, http.StatusOK, `"put_back":2`)
		time.Sleep(time.Minute)
		w.WantRequests("a #1 400", "a #1 200", "b #1 400", "b #1 200")
		w.WantFinished()
	})
}
