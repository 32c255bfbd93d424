package status

import (
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAConflictNamesACorrectionBeforeAnotherID(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := w.Start("first")
		story.Deliver(w, story.MessageWithBody("a", "corrected"))
		story.Deliver(w, story.MessageWithBody("a", "original"))

		before, _, found := strings.Cut(story.StatusPageOf(r), "If different events share an ID")
		w.Want("a correction comes first", found && strings.Contains(before, "a corrected message"), true)
	})
}
