package console_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// addRejected adds a dead letter that the service has answered with this status.
func addRejected(w *world.World, id string, status int64, body string) {
	dead := deadLetter(id, "rejected", []byte(body))
	dead.Headers["x-rabbitonce-status"] = status
	dead.Headers["x-rabbitonce-response"] = "no stock"

	w.Declare(world.DeadLetterQueue, nil)
	w.PublishTo(world.DeadLetterQueue, dead)
}

func TestASearchShowsWhatItHasFoundBeforeADiscard(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		padding := strings.Repeat("x", 70_000)
		for n := range 20 {
			addRejected(w, fmt.Sprint("K-", n), 422, `{"note":"`+padding+`","customer":"Acme"}`)
		}
		addRejected(w, "last", 422, `{"customer":"Gr\u00fcn ACME Labs"}`)
		v := visit(t, w)

		v.open(ordersPage).wants(200, `{"note":"xxx`, `{"customer":"Grün ACME Labs"}`)

		found := v.open(ordersPage+"&text=acme").wants(200, `xx","customer":"<mark>Acme</mark>"}`, `Grün <mark>ACME</mark> Labs`)
		v.open(found.link("Discard all")).wants(200,
			"Discard 21 dead letters?", "of orders with “acme”", "“Acme” in 20, “Grün ACME Labs” in 1", ">K-0</a>", "And 16 more")

		found = v.open(ordersPage+"&text=K-1").wants(200, "<mark>K-1</mark>9", `{"note":"xxx`)
		v.open(found.link("Discard all")).wants(200, "Discard 11 dead letters?", "“K-1” in 1, “K-10” in 1")

		found = v.open(ordersPage + "&text=K-19")
		must.Omit(t, v.open(found.link("Discard all")).wants(200, "Discard 1 dead letter?").text, "different texts")
	})
}

func TestASearchForAStatusKeepsItApartFromTheText(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addRejected(w, "a", 422, "tea")
		addRejected(w, "b", 422, "tea")
		addRejected(w, "order-422", 400, "tea")
		v := visit(t, w)

		for _, address := range []string{ordersPage + "&text=422", "/search?text=422"} {
			found := v.open(address).wants(200, ">order-422</a>", "2 dead letters with the status 422")
			must.Omit(t, found.text, ">a</a>")
			v.open(found.link("List them")).wants(200, ">a</a>", ">b</a>")
		}
	})
}

func TestASearchFromAGroupStaysInIt(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addRejected(w, "a", 422, "tea")
		addRejected(w, "b", 422, "coffee")
		addRejected(w, "c", 400, "tea")
		v := visit(t, w)

		group := v.open(v.open(ordersPage).link("no stock")).wants(200, "2 dead letters of one cause", "Search this list")
		key := group.find(`role="search".*?name="group" value="(\w+)".*?id="search"`)

		found := v.open(ordersPage+"&text=tea&group="+key).wants(200, "1 dead letter of one cause with “tea”")
		v.open(found.link("Search the whole queue")).wants(200, "2 dead letters with “tea”")
	})
}

func TestTheCauseOfAMissingIDIsShownWhole(t *testing.T) {
	const places = "the message has no ID where DEDUP_ID_FROM looks (json:/id)"

	causes := map[string]string{
		". " + hint.MissingIDRemedy(""):  places,
		". " + hint.IDForEmptyBody:       places,
		": json:/id: the value is blank": places + ": json:/id: the value is blank",
	}

	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		v := visit(t, w)

		for explanation, want := range causes {
			dead := deadLetter("", "missing-id", []byte(explanation))
			dead.Headers["x-rabbitonce-error"] = places + explanation
			w.PublishTo(world.DeadLetterQueue, dead)

			found := v.open(ordersPage + "&text=" + url.QueryEscape(explanation))
			must.Equal(t, "cause", want, found.find(`class="answer">([^<]*)`))
		}
	})
}

func TestOnlyARowWithACutBodyExpands(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addRejected(w, "short", 422, `{"order":"K-1"}`)
		addRejected(w, "long", 422, `{"lines":"`+strings.Repeat("tea ", 300)+"\u202e"+`","order":"K-2"}`)
		v := visit(t, w)

		list := v.open(ordersPage).wants(200, "Whole body: long")
		must.Omit(t, list.text, "K-2", "Whole body: short")
		v.open(list.find(`data-body="([^"]+)"`)).wants(200, `"order": "K-2"`, `\u202e`)
	})
}
