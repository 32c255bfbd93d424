package claims

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// firstPrintedCommand returns the arguments of the command in the first line of an output.
func firstPrintedCommand(output string) string {
	firstLine, _, _ := strings.Cut(output, "\n")
	_, arguments, _ := strings.Cut(firstLine, "rabbitonce ")
	return arguments
}

func TestASkippedReplayIsReportedAndWorksAfterForget(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		lost := world.IDs("lost", 120)
		w.Start("first")
		story.PublishThenWait(w, 5*time.Minute, "saved")
		story.PublishThenWait(w, time.Minute, lost...)

		story.PublishThenWait(w, time.Minute, lost...)
		story.PublishThenWait(w, time.Second, "new")
		w.WantLogged(1, "many "+story.SkippedInARow)
		must.Contain(t, w.Command("inspect", world.Queue).Stdout,
			story.SkippedInARow, "120 in a row", "docs/3-run/replays.md")

		counted := story.RunWithInput(w, "forget orders --done --since 3m --until 30s --dry-run", "", 0)
		must.Contain(t, counted, "would forget: 120", "another time: 2")
		must.Contain(t, story.RunWithInput(w, firstPrintedCommand(counted), "", 0), "forgotten: 120")

		story.PublishThenWait(w, 15*time.Minute, append(lost, "saved", "new")...)
		w.Want("requests", len(w.Requests()), 2*120+2)
		must.Omit(t, w.Command("inspect", world.Queue).Stdout, story.SkippedInARow)
	})
}

func TestDuplicatesAmongNewMessagesAreNoRun(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first")
		for _, id := range world.IDs("resent", 60) {
			story.PublishThenWait(w, time.Second, id, id, id)
		}
		w.WantLogged(0, "many "+story.SkippedInARow)
	})
}

func TestForgetKeepsUnfinishedWorkAndLaterSuccesses(t *testing.T) {
	const list = "message_id\r\ndone\r\nrunning\r\nfailed\r\n"

	for _, selection := range []string{"--since 1h", "--until 2999-01-01", "--ids -"} {
		world.RunCase(t, selection, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
			w.Script("running", world.Reply{Delay: 20 * time.Second})
			w.Script("failed", world.Reply{Status: 500}, world.Reply{Status: 500}, world.Reply{Status: 500}, world.Reply{})
			w.Start("first")
			story.PublishThenWait(w, 5*time.Second, "done", "running", "failed")

			output := story.RunWithInput(w, "forget orders --done "+selection, list, 0)
			must.Contain(t, output, "forgotten: 1\n", "have not succeeded: 2")
			w.WantRecord("running", dedup.StateProcessing)
			w.WantRecord("failed", dedup.StateWaiting)

			story.PublishThenWait(w, 5*time.Minute, "done")
			must.Contain(t, story.RunWithInput(w, firstPrintedCommand(output), list, 1), "forgotten: 0\n", "another time: 3")
		})
	}
}

func TestForgetOfAListNamesWhatItLeaves(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEDUP_ID_FROM=message-id,correlation-id"}}, func(t *testing.T, w *world.World) {
		w.Start("first")
		w.PublishTo(world.Queue, amqp.Publishing{CorrelationId: "both"}, amqp.Publishing{CorrelationId: "fallback"})
		story.PublishThenWait(w, 5*time.Second, "both", "007")

		must.Contain(t, story.RunWithInput(w, "forget orders --done --ids -", "both\nfallback\nfallback\n7\n", 1),
			"forgotten: 1\n", "several records: 1, such as both", "without a record: 1, such as 7", "--source")
		must.Contain(t, story.RunWithInput(w, "forget orders --done --ids - --source correlation-id --json", "both", 0), `"deleted": 1`)
		w.WantRecord("both", dedup.StateDone)
	})
}

func TestForgetRefusesAnUnclearSelection(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first")
		story.PublishThenWait(w, 5*time.Second, "a")

		for options, want := range map[string]string{
			"--done":                          "give an ID",
			"--since 1h":                      "add --done",
			"--done --since 1h --force":       "--force needs an ID",
			"--done --since 1h --ids=":        "it is empty",
			"--done --since 1s --since 1h":    "more than once",
			"--done --since yesterday":        "not a time",
			"--done --since 2999-01-01T09:00": "from 2999-01-01T09:00:00Z",
			"--done --since 1h --source hash": "add --ids",
			"--done a --dry-run":              "leave out the ID",
			"--done --ids -":                  "line 2",
		} {
			must.Contain(t, story.RunWithInput(w, "forget orders "+options, "a\nb,c\n", 2), want)
		}
		must.Contain(t, story.RunWithInput(w, "forget orders --done --since 1h", "", 2, "DEDUP_STORE=memory"), "restart")
		w.WantRecord("a", dedup.StateDone)
	})
}

func TestReusedIDsAreReplacedForAWholeSelection(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		ids := world.IDs("counter", 60)
		w.Script("rejected", world.Reply{Status: 422})
		w.Start("first")
		story.PublishThenWait(w, 5*time.Second, "rejected")
		story.PublishThenWait(w, 5*time.Second, ids...)

		for i, id := range ids {
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: id, Body: fmt.Append(nil, "new event ", i)})
		}
		time.Sleep(5 * time.Second)
		must.Contain(t, w.Command("inspect", world.Queue).Stdout, "IDs of their own", "conflicts.md#conflicts")
		story.RunWithInput(w, "resume orders --release-brake", "", 0)
		time.Sleep(time.Minute)

		const edit = "dead-letters edit orders --keep-body --reason conflict"
		backup := filepath.Join(t.TempDir(), "originals.jsonl")
		must.Contain(t, story.RunWithInput(w, edit+" --yes", "", 2), "60 dead letters are selected")
		must.Contain(t, story.RunWithInput(w, edit+" --each", "n\n", 1), "repeats that work", "nothing was changed")
		must.Contain(t, story.RunWithInput(w, edit+" --each --backup "+backup, "y\n", 0), "sent under a new ID: 60")
		time.Sleep(time.Minute)
		w.Want("requests", len(w.Requests()), 121)

		// A repeated edit, as after an interruption, sends duplicates.
		story.RunWithInput(w, "dead-letters import orders "+backup, "", 0)
		must.Contain(t, story.RunWithInput(w, edit+",rejected --each --yes --no-backup", "", 1), "new ID: 60", "refused: 1", "ID of its own")
		time.Sleep(time.Minute)
		w.Want("requests", len(w.Requests()), 121)
		w.WantQueue(world.DeadLetterQueue, 1, 0)
		w.WantSettled()
	})
}
