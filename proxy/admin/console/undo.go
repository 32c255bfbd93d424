package console

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/output"
)

// keptUndos is how many of a queue's latest actions can be undone from its pages.
const keptUndos = 5

// undo is what it takes to undo one “Mark as done”.
type undo struct {
	id       string
	at       time.Time
	title    string
	recorded deadletters.Period

	path    string // of the backup or the downloaded export; may be ""
	hasFile bool   // the console has written path
	content []byte // otherwise the backup, unless it was too large
	command string // "" without a path
}

func (u undo) hasButton() bool { return u.hasFile || len(u.content) > 0 }

// undoStore holds the latest undos of a queue. It is safe for concurrent use.
type undoStore struct {
	mu  sync.Mutex
	all []undo
}

func (s *undoStore) add(u undo) {
	s.mu.Lock()
	defer s.mu.Unlock()

	u.id = rand.Text()
	u.at = time.Now()
	s.all = appendBounded(s.all, u, keptUndos)
}

func (s *undoStore) remove(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.all = slices.DeleteFunc(s.all, func(u undo) bool { return u.id == id })
}

// latest returns the undos, newest first.
func (s *undoStore) latest() []undo {
	s.mu.Lock()
	defer s.mu.Unlock()

	latest := slices.Clone(s.all)
	slices.Reverse(latest)
	return latest
}

// undoSection offers to undo the latest actions. It is nil without any. q may be nil.
func (q *queue) undoSection() g.Node {
	if q == nil {
		return nil
	}

	latest := q.undos.latest()
	return g.If(len(latest) > 0, g.Group{
		h.H2(h.Class("list"), g.Text("Latest actions")),
		h.Ul(h.Class("rows"), g.Map(latest, q.undoRow)),
	})
}

func (q *queue) undoRow(u undo) g.Node {
	form := h.Form(h.Method("post"), h.Action("undo"),
		hiddenFields("queue", q.Name, "undo", u.id),
		pageField(),
		h.Button(h.Aria("label", "Undo: "+u.title), g.Text("Undo")),
	)
	command := g.Group{
		h.Small(g.Text("To undo this, run this command beside the export, with the console's settings:")),
		h.Code(h.Class("undo"), g.Text(u.command)),
	}

	return h.Li(
		h.Div(h.Class("who"), h.Span(g.Text(u.title)), h.Small(g.Text(formatTime(u.at)+" UTC")), g.If(!u.hasButton(), command)),
		g.If(u.hasButton(), form),
	)
}

// startUndo makes the messages of a “Mark as done” dead letters again.
func (c *Console) startUndo(w http.ResponseWriter, r *http.Request) error {
	q, err := c.requestedQueue(r)
	if err != nil {
		return err
	}

	latest := q.undos.latest()
	i := slices.IndexFunc(latest, func(u undo) bool { return u.id == r.PostForm.Get("undo") })
	if i < 0 {
		return output.NotFoundError{Text: "this action is undone already, or newer ones have replaced it: " +
			"the console's terminal shows the command that undoes it"}
	}

	run := func(ctx context.Context, onProgress deadletters.ProgressFunc) *actionResult {
		return q.runUndo(ctx, latest[i], onProgress)
	}
	return c.startAction(w, r, "Undoing “"+doneAction.label+"”", run)
}

func (q *queue) runUndo(ctx context.Context, u undo, onProgress deadletters.ProgressFunc) *actionResult {
	imported, err := q.importBackup(ctx, u, onProgress)
	result := &actionResult{title: "The undo is incomplete", err: err, nextURL: selection{queue: q}.withUnknownOutcome().url("queue")}

	if err == nil {
		q.undos.remove(u.id)
		result.title = withCount("Restored %s", imported.Imported+imported.Present)
	}

	if stillDone, ok := errors.AsType[deadletters.StillDoneError](err); ok {
		q.undos.remove(u.id)
		u.title = withCount("An earlier success of %s", stillDone.Count)
		u.recorded = stillDone.Recorded
		q.undos.add(u)

		for _, dead := range imported.StillDone[:min(stillDone.Count, pageSize)] {
			result.notes = append(result.notes, "Still done: "+dead.String())
		}
		result.err = fmt.Errorf("%w. Otherwise undo that success too, under “Latest actions”", err)
	}
	return result
}

func (q *queue) importBackup(ctx context.Context, u undo, onProgress deadletters.ProgressFunc) (deadletters.Imported, error) {
	if !u.hasFile {
		return q.deadLetters.UndoDone(ctx, bytes.NewReader(u.content), u.recorded, onProgress)
	}

	file, err := os.Open(u.path)
	if err != nil {
		return deadletters.Imported{}, fmt.Errorf("read the backup: %w", err)
	}
	defer file.Close()

	return q.deadLetters.UndoDone(ctx, file, u.recorded, onProgress)
}
