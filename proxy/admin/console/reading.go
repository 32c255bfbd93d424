package console

import (
	"context"
	"net/http"
	"net/url"

	g "maragu.dev/gomponents"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/reader"
)

// readFunc reads what a page needs from the broker and the store. It runs as a task.
type readFunc func(context.Context, deadletters.ProgressFunc) (view, error)

// view builds a screen from what was read. lastAction is the result of the action that led to the page, or nil.
type view func(lastAction *actionResult) screen

// readAndShow answers a request for a page whose content must be read first. If the read does not end quickly, the
// answer is a progress page with the given title, which later loads the result.
func (c *Console) readAndShow(w http.ResponseWriter, r *http.Request, title string, read readFunc) error {
	address := pageAddress(r)

	t := c.tasks.byID(r.Form.Get("task"))
	if t == nil || t.url != address {
		var err error
		t, err = c.startRead(address, title, read)
		if err != nil {
			return err
		}
	}

	lastAction := c.lastActionResult(r)
	finished := c.tasks.await(r.Context(), t, progressDelay)
	if finished {
		c.tasks.forget(t) // shown only once, because other programs change the queue too
	}

	switch {
	case !finished:
		// "after" names the previous action, whose result must still be shown.
		next := withQuery(t.resultURL(), "after", r.Form.Get("after"))
		content := c.progressScreen(t, next)
		content.body = g.Group{content.body, lastAction.draftSection()}
		c.render(w, r, content)
	case t.err != nil:
		content := errorScreen(t.err, address)
		content.body = g.Group{content.body, lastAction.draftSection()}
		c.render(w, r, content)
	default:
		content := t.view(lastAction)
		if content.movedTo != "" {
			redirect(w, withQuery(content.movedTo, "after", r.Form.Get("after")))
			return nil
		}

		content.readAt = t.ended
		content.address = address
		c.render(w, r, content)
	}

	return nil
}

// pageAddress returns the URL of a request without the parameters that do not change what is read.
func pageAddress(r *http.Request) string {
	query := r.URL.Query()
	query.Del("task")  // names the read whose result is wanted
	query.Del("after") // names an action whose result is shown above the page

	address := url.URL{Path: "." + r.URL.Path, RawQuery: query.Encode()}
	return address.String()
}

// startRead starts a task that calls read and saves the view.
func (c *Console) startRead(address, title string, read readFunc) (*task, error) {
	t := &task{kind: readTask, url: address, title: title}

	return c.tasks.start(t, func(ctx context.Context) (err error) {
		t.view, err = read(ctx, t.setProgress)
		if err != nil && ctx.Err() != nil { // the error is only a consequence of the cancellation
			return reader.ErrInterrupted
		}
		return err
	})
}
