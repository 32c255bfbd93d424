package console

import (
	"context"
	"io"
	"mime"
	"net/http"
	"regexp"
	"time"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
)

// stallTimeout ends a download that the browser has stopped reading, because the download holds dead letters meanwhile.
const stallTimeout = time.Minute

var unsafeInFileName = regexp.MustCompile(`[^A-Za-z0-9._-]+`)

func safeFileName(name string) string { return unsafeInFileName.ReplaceAllString(name, "_") }

// attachment is a response that a browser saves as a file and never displays.
type attachment struct {
	response http.ResponseWriter
	fileName string
	begun    bool
}

// Write sends a part of the file. The first call sets the headers, so until then an error can still become a page.
func (a *attachment) Write(p []byte) (int, error) {
	if !a.begun {
		a.begun = true

		disposition := mime.FormatMediaType("attachment", map[string]string{"filename": safeFileName(a.fileName)})
		a.response.Header().Set("Content-Type", "application/octet-stream")
		a.response.Header().Set("Content-Disposition", disposition)
	}

	// A stalled download must end, because it keeps dead letters from other readers.
	_ = http.NewResponseController(a.response).SetWriteDeadline(time.Now().Add(stallTimeout))
	return a.response.Write(p)
}

// downloadFunc writes the content of a download. It runs as a task.
type downloadFunc func(ctx context.Context, file io.Writer, onProgress deadletters.ProgressFunc) error

// download streams a file to the browser, so that the console needs no disk. It returns when write has ended.
func (c *Console) download(w http.ResponseWriter, r *http.Request, q *queue, name string, write downloadFunc) error {
	// A download has no page on which it could say what it waits for.
	if running := c.tasks.running(); running != nil && running.kind == actionTask {
		return output.RefusedError{Text: describeOther(running) + ". Go back, and download again when that has ended"}
	}

	file := &attachment{response: w, fileName: name}
	t := &task{
		kind:  downloadTask,
		url:   pageAddress(r),
		title: "Downloading from " + q.deadLetters.DeadLetterQueue(),
	}
	_, err := c.tasks.start(t, func(ctx context.Context) error {
		return write(ctx, file, t.setProgress)
	})
	if err != nil {
		return err
	}

	stopWatching := context.AfterFunc(r.Context(), t.cancel) // the browser may leave
	defer stopWatching()
	for ended := false; !ended; {
		ended = c.tasks.await(context.Background(), t, progressDelay)
	}
	c.tasks.forget(t)

	// Break the connection, so that the browser does not take an incomplete file for a complete one.
	if t.err != nil && file.begun {
		panic(http.ErrAbortHandler)
	}

	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // removes the deadline that attachment.Write has set
	return t.err
}

// sendExport downloads the selected dead letters, or those of a plan.
func (c *Console) sendExport(w http.ResponseWriter, r *http.Request) error {
	if r.Form.Has("plan") {
		return c.sendPlanExport(w, r)
	}

	selected, err := c.requestedSelection(r)
	if err != nil {
		return err
	}

	_, err = c.downloadExport(w, r, selected)
	return err
}

// sendPlanExport downloads the dead letters of a plan. After a complete download, the plan may remove them.
func (c *Console) sendPlanExport(w http.ResponseWriter, r *http.Request) error {
	p, err := c.plans.byID(r.Form.Get("plan"))
	if err != nil {
		return err
	}

	selected := selection{queue: p.queue, selector: letter.Selector{Names: p.selected.Names}}
	exported, err := c.downloadExport(w, r, selected)
	if err != nil {
		return err
	}

	p.setExported(exported)
	return nil
}

// downloadExport streams an export to the browser and returns what it contains. It fails if there is nothing to export,
// or if another reader may hold some of the selected dead letters.
func (c *Console) downloadExport(
	w http.ResponseWriter, r *http.Request, selected selection,
) (exported export, err error) {
	write := func(ctx context.Context, file io.Writer, onProgress deadletters.ProgressFunc) error {
		written, scan, err := selected.queue.deadLetters.Export(ctx, selected.selector, file, onProgress)
		if err != nil {
			return err
		}

		// What another reader holds does not matter if every wanted name was exported.
		wanted := selected.selector.Names
		knownComplete := wanted != nil && len(written.Names) >= len(wanted)
		if scan.Held && !knownComplete {
			return output.RefusedError{Text: reader.HeldNotice}
		}
		if written.Count == 0 {
			return output.NotFoundError{Text: "there is nothing to export: these dead letters are gone"}
		}

		exported.Selection = written
		return http.NewResponseController(w).Flush()
	}

	exported.fileName = safeFileName(selected.queue.Name + "-dead-letters-" + time.Now().UTC().Format("20060102-150405") + ".jsonl")
	err = c.download(w, r, selected.queue, exported.fileName, write)
	return exported, err
}

// sendExportProgress tells the page's script how far the export of a plan is.
func (c *Console) sendExportProgress(w http.ResponseWriter, r *http.Request) error {
	p, err := c.plans.byID(r.Form.Get("plan"))
	if err != nil {
		return err
	}

	running := c.tasks.running()
	if running != nil && running.url == withQuery("./export", "plan", p.id) {
		return writeJSON(w, map[string]any{"text": c.progressText(running)})
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.exported.Count == 0 {
		return writeJSON(w, map[string]any{"text": "No complete export yet."})
	}

	count := output.Plural(p.exported.Count, "dead letter")
	return writeJSON(w, map[string]any{
		"done": true,
		"text": "Exported " + count + ". Check that your browser has saved the file.",
	})
}

// sendBody downloads the whole body of one dead letter, unpacked.
func (c *Console) sendBody(w http.ResponseWriter, r *http.Request) error {
	return c.downloadBody(w, r, func(body letter.Body) []byte { return body.Content })
}

// sendBodyText gives the page's script the body of one dead letter, as the dead letter's own page shows it.
func (c *Console) sendBodyText(w http.ResponseWriter, r *http.Request) error {
	return c.downloadBody(w, r, func(body letter.Body) []byte {
		text := escapeInvisible(crlfToLF(body.Readable()))
		if body.Truncated {
			text += "\n… Only the beginning is shown. The dead letter's page has a download."
		}
		return []byte(text)
	})
}

func (c *Console) downloadBody(w http.ResponseWriter, r *http.Request, contentOf func(letter.Body) []byte) error {
	q, name, err := c.requestedDeadLetter(r)
	if err != nil {
		return err
	}

	write := func(ctx context.Context, file io.Writer, onProgress deadletters.ProgressFunc) error {
		detail, err := q.deadLetters.Show(ctx, name, onProgress)
		if err != nil {
			return err
		}

		_, err = file.Write(contentOf(detail.Body))
		return err
	}

	fileName := q.Name + "-" + name.String() + ".body"
	return c.download(w, r, q, fileName, write)
}
