package commands

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// recordDeadLetters is record in a world with a replica and four dead letters of three causes.
func recordDeadLetters(t *testing.T, name string, story func(*terminal)) {
	t.Helper()

	record(t, name, world.Options{}, func(term *terminal) {
		term.Script("order-1", world.Reply{Status: 422, Body: `{"error":"customer 17 does not exist"}`}, world.Reply{})
		term.Script("order-2", world.Reply{Status: 422, Body: `{"error":"customer 23 does not exist"}`}, world.Reply{})
		term.Script("order-3", world.Reply{Status: 400, Body: "the amount is negative"})
		term.Script("order-4", world.Reply{Drop: true})

		term.mask(`(dead-id[ ",]+)[0-9a-f]{16}`, "${1}<dead-id>")

		// order-0 succeeds. Without any success, the third failure would turn the brake on.
		term.start("first")
		for _, id := range []string{"order-0", "order-1", "order-2", "order-3", "order-4"} {
			message := world.Message(id)
			message.ContentType = "application/json"
			message.Body = []byte(`{"order":"` + id + `","amount":12.50}`)

			term.PublishTo(world.Queue, message)
			term.wait(10 * time.Second)
		}

		term.wait(5 * time.Minute)
		term.note("The service has rejected order-1, order-2 and order-3. It gave no answer to order-4.")
		story(term)
	})
}

func TestNoDeadLetters(t *testing.T) {
	record(t, "dead_letters_none", world.Options{}, func(term *terminal) {
		term.note("The dead-letter queue does not exist.")
		term.run("dead-letters orders")

		term.Declare(world.DeadLetterQueue, nil)
		term.note("It is empty.")
		term.run("dead-letters orders")
		term.run("dead-letters retry orders --all")

		term.SetDown(world.BrokerAddress, true)
		term.note("The broker refuses connections.")
		term.run("dead-letters orders")
	})
}

func TestReadingDeadLetters(t *testing.T) {
	recordDeadLetters(t, "dead_letters_read", func(term *terminal) {
		groups := term.run("dead-letters orders")
		group := term.follow(groups, "List a group:")
		term.follow(group, "Show one:")

		term.run("dead-letters list orders")
		term.run("dead-letters list orders --limit 1")
		term.run("dead-letters list orders --text negative")
		term.run("dead-letters show orders --id order-4")
		term.run("dead-letters show orders --status 422")
		term.run("dead-letters show orders --id order-9")
	})
}

func TestReadingDeadLettersAsJSON(t *testing.T) {
	recordDeadLetters(t, "dead_letters_json", func(term *terminal) {
		term.run("dead-letters orders --json")
		term.run("dead-letters list orders --status 422 --json")
		term.run("dead-letters show orders --id order-3 --json")
		term.run("dead-letters retry orders --id order-1 --json")
		term.run("dead-letters discard orders --id order-3 --no-backup --yes --json")
		term.run("dead-letters show orders --id order-9 --json")
	})
}

func TestRetryingDeadLetters(t *testing.T) {
	recordDeadLetters(t, "dead_letters_retry", func(term *terminal) {
		term.run("dead-letters retry orders")
		retried := term.run("dead-letters retry orders --status 422")

		term.wait(time.Minute)
		term.note("The service has accepted both.")
		term.follow(retried, "To check:")
		term.WantDone("order-0", "order-1", "order-2")

		term.follow(term.run("dead-letters retry orders --all"), "To decide about the unknown outcomes:")
		term.run("dead-letters retry orders --id order-4 --id order-9")
	})
}

func TestDiscardingDeadLetters(t *testing.T) {
	recordDeadLetters(t, "dead_letters_discard", func(term *terminal) {
		discard := "dead-letters discard orders --status 422 --backup " + filepath.Join(term.tempDir(), "backup.jsonl")

		term.run(discard)
		term.answer("n", discard)
		term.interrupt(time.Second, discard)
		term.WantQueue(world.DeadLetterQueue, 4, 0)

		discarded := term.answer("y", discard)
		term.run("dead-letters list orders")
		term.follow(discarded, "To undo:")
		term.run("dead-letters list orders")
	})
}

func TestMarkingDeadLettersAsDone(t *testing.T) {
	recordDeadLetters(t, "dead_letters_done", func(term *terminal) {
		term.run("inspect orders order-4")
		term.answer("y", "dead-letters done orders --id order-4")
		term.wait(time.Second)
		term.run("inspect orders order-4")

		term.note("The outcome of order-3 is known.")
		term.run("dead-letters done orders --id order-3 --yes")
	})
}

func TestClearingTheDeadLettersOfACrashByWhatIsPrinted(t *testing.T) {
	record(t, "dead_letters_crash", world.Options{}, func(term *terminal) {
		// An expired claim is taken over at a random moment, from which a dead letter's name is derived.
		term.mask(`\b[0-9a-f]{12}\b`, "<its name..>")
		term.mask(`\d\d:\d\d:\d\d(\.\d+)?Z`, "<time...>")
		term.mask(`\d{8}T\d{6}\.\d+Z`, "<time...>")
		term.mask(`\dm\d+s ago`, "<... ago>")

		term.Script("order-1", world.Reply{Hang: true})
		term.Script("order-2", world.Reply{Hang: true}, world.Reply{})

		killed := term.start("killed")
		for _, id := range []string{"order-1", "order-2"} {
			term.Publish(id)
			term.wait(7 * time.Second)
		}
		killed.Kill()
		term.start("second")
		term.wait(150 * time.Second)

		term.note("A replica was killed during two requests. The service has done the work of order-1 only.")
		term.run("inspect orders")
		groups := term.run("dead-letters orders")
		term.follow(groups, "To decide about them:")

		saved := term.run("dead-letters show orders --id order-1")
		term.answer("y", term.suggestion(saved, "If the work is there:"))
		term.follow(term.run("dead-letters show orders --id order-2"), "If it is missing:")

		term.Publish("order-1", "order-2")
		term.wait(time.Minute)
		term.WantDeadLetters()
		term.Want("requests of the saved order", len(term.Requests("order-1")), 1)
		term.Want("requests of the lost order", len(term.Requests("order-2")), 2)
	})
}

func TestThePrintedOptionsSendNoUnknownOutcomeThatCameLater(t *testing.T) {
	options := world.Options{Environ: []string{"FORWARD_BRAKE_AFTER=0"}}
	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Drop: true}))
		w.Start("first")
		w.Publish("seen")
		time.Sleep(time.Minute)

		notice := w.Command("redrive", world.Queue).Stderr
		_, advice, _ := strings.Cut(notice, "select them with")
		printed := regexp.MustCompile(`--[a-z]+ \S+`).FindAllString(advice, -1)
		must.Contain(t, advice, "your other filters")

		w.Publish("unseen")
		for range 2 { // the first run makes the outcome of "seen" unknown again
			time.Sleep(5 * time.Minute)
			w.Command(strings.Fields("redrive orders " + strings.Join(printed, " "))...)
		}

		time.Sleep(5 * time.Minute)
		w.Want("requests of the one that was looked for", len(w.Requests("seen")), 2)
		w.Want("requests of the later one", len(w.Requests("unseen")), 1)
	})
}

func TestWithoutASharedStoreFinishedWorkIsDiscarded(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEDUP_STORE=memory"}}, func(t *testing.T, w *world.World) {
		w.Script("order", world.Reply{Drop: true})
		w.Start("first")
		w.Publish("order")
		time.Sleep(time.Minute)

		shown := w.Command("dead-letters", "show", world.Queue, "--id", "order").Stdout
		must.Contain(t, shown, "If the work is there: rabbitonce dead-letters discard")
	})
}

func TestExportingDeadLetters(t *testing.T) {
	recordDeadLetters(t, "dead_letters_export", func(term *terminal) {
		file := filepath.Join(term.tempDir(), "export.jsonl")

		printed := term.run("dead-letters export orders --status 422")
		term.run("dead-letters export orders --status 422 --output " + file)
		term.run("dead-letters export orders --output " + file)
		term.run("dead-letters import orders " + file)

		written, err := os.ReadFile(file)
		must.Succeed(term.t, err)
		term.Want("the file", string(written), printed.Stdout)
	})
}

func TestASlowRequestWithASearch(t *testing.T) {
	options := world.Options{Environ: []string{
		"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/search?q={mark}",
		"FORWARD_LOOKUP_TEXT={mark}", "FORWARD_HEADERS=X-Ref: {mark}", "FORWARD_HEALTH_PATH=/health",
	}}

	record(t, "dead_letters_search", options, func(term *terminal) {
		term.mask(`(dead-id[ ",]+)[0-9a-f]{16}`, "${1}<dead-id>")
		term.mask(`\b[0-9a-f]{12}\b`, "<its name..>")
		term.mask(`\d\d:\d\d:\d\d(\.\d+)?Z`, "<time...>")
		term.mask(`(\d+[hms])+ ago`, "<... ago>")
		term.mask(`, in (\d+[hms])+`, ", in <...>")

		term.Script("slow", world.Reply{Hang: true}, world.Reply{})
		term.HandleGet(func(r world.Request) world.Reply {
			var page string
			for _, saved := range term.Requests("quick") {
				if mark := saved.Header.Get("X-Ref"); strings.HasSuffix(r.Path, mark) {
					page = mark
				}
			}
			return world.Reply{Status: 200, Body: "<ul>" + page + "</ul>"}
		})

		term.start("first")
		term.Publish("quick", "slow")
		term.wait(4 * time.Minute)
		term.note("A request has timed out three minutes ago, and has saved nothing.")
		term.WantDeadLetters()
		term.run("inspect orders slow")

		term.wait(time.Minute)
		term.note("The search has not found its work.")
		term.run("inspect orders slow")
		term.run("dead-letters show orders --id slow")
		listed := term.follow(term.run("dead-letters retry orders --all"), "To decide about the unknown outcomes:")
		term.follow(listed, "To retry:")

		term.wait(time.Minute)
		term.WantDone("quick", "slow")
	})
}

func TestARetryNamesTheBrakeThatHoldsIt(t *testing.T) {
	record(t, "dead_letters_brake", world.Options{}, func(term *terminal) {
		term.mask(`\b[0-9a-f]{12}\b`, "<its name..>")
		term.mask(`\d\d:\d\d:\d\d(\.\d+)?Z`, "<time...>")

		term.Handle(world.Always(world.Reply{Status: 500}))
		term.start("first")
		for _, id := range world.IDs("order", 3) {
			term.Publish(id)
			term.wait(5 * time.Second)
		}

		term.Handle(nil)
		term.note("Three failures have turned the brake on. The service is repaired, and has none of the orders.")
		term.run("dead-letters retry orders --id order-1")
		term.run("retry-now orders")
	})
}
