package console_test

import (
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/admin/console"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

var checkBox = regexp.MustCompile(`<input type="checkbox" name="(tick-\w+)"( checked)?`)

// boxes returns the names of a list's check boxes, and how many are ticked.
func (r response) boxes() (names []string, ticked int) {
	for _, match := range checkBox.FindAllStringSubmatch(r.text, -1) {
		names = append(names, match[1])
		if match[2] != "" {
			ticked++
		}
	}
	return names, ticked
}

// tickedFields returns what a form sends for these boxes.
func tickedFields(boxes ...string) string { return "&ticked=1&" + strings.Join(boxes, "=on&") + "=on" }

func TestTicksOutlastPagingAndACancelledConfirmationThatListsEachOne(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", world.IDs("a", console.PageSize+10)...)
		v := visit(t, w)
		first, _ := v.open(ordersPage).boxes()

		second := v.open(ordersPage + tickedFields(first[:21]...) + "&page=2")
		carried := second.find(`type="hidden" name="ticks" value="([^"]+)"`)
		last, _ := second.boxes()

		asked := v.open("/confirm?queue=orders&do=discard&page=2&ticks=" + carried + tickedFields(last[0]))
		asked.wants(200, "Discard 22 dead letters?")
		w.Want("the listed dead letters", strings.Count(asked.text, `href="letter?`), 22)

		_, ticked := v.open(asked.link("Cancel")).wants(200, "51 to 60 of 60", carried).boxes()
		w.Want("ticks after Cancel", ticked, 1)

		v.settle(v.post("/act", "plan", asked.field("plan"), "unsaved", "1")).wants(200, "Discarded 22")
		must.Omit(t, v.open(ordersPage+"&ticks="+carried).text, `type="hidden" name="ticks"`, " checked")
	})
}

func TestAnActionOnOneRowLeavesTheOtherTicks(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "unknown-outcome", "a", "b", "c")
		v := visit(t, w)
		list := v.open(ordersPage + "&reason=unknown-outcome")

		asked := v.open(list.labelled("Retry: b")+"&ticks="+list.field("ticks")).wants(200, "Retry 1 dead letter?")
		_, ticked := v.settle(v.post("/act", "plan", asked.field("plan"))).wants(200, "Retried 1").boxes()
		w.Want("ticks", ticked, 2)
	})
}

func TestARetryOfTickedDeadLettersLeavesOutTheUnknownOutcomesAmongOthers(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "invalid")
		addDeadLetters(w, "unknown-outcome", "a", "b")
		v := visit(t, w)
		retryTicked := func() response {
			return v.open("/confirm?queue=orders&ticked=1&do=retry&ticks=" + v.open(ordersPage).field("ticks"))
		}

		asked := retryTicked().wants(200, "Retry 1 dead letter?", "Left out: 2 dead letters (unknown-outcome)", "Decide about each")
		must.Omit(t, asked.text, "number has changed")
		v.settle(v.post("/act", "plan", asked.field("plan"))).wants(200, "Retried 1")
		w.WantDeadLetters("a unknown-outcome", "b unknown-outcome")

		retryTicked().wants(200, "Retry 2 dead letters?", "a retry can repeat the work")
	})
}
