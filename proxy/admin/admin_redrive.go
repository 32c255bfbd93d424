package admin

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/redrive"
)

// redriveRequest is the body of a redrive, with the names of the command's options.
type redriveRequest struct {
	From   string   `json:"from"`
	Reason []string `json:"reason"`
	ID     []string `json:"id"`
	Limit  int      `json:"limit"`
	Rate   float64  `json:"rate"`
	DryRun bool     `json:"dry_run"`
	Delete bool     `json:"delete"`
}

// redrive puts dead letters back. The answer is what the command prints with --json, an object a line. It ends early when the
// caller goes away, and when the process is told to end.
func (a *Admin) redrive(w http.ResponseWriter, r *http.Request) {
	run, o, err := a.newRedrive(r)
	if err != nil {
		fail(w, err)
		return
	}
	takeYourTime(w)
	soft, stop := a.untilStopping(r.Context())
	defer stop()
	hard, end := redrive.GraceAfter(soft)
	defer end()
	lines := &lineWriter{w: w}
	out := &redrive.Output{Out: lines, Notes: io.Discard, Json: true, Began: time.Now()}
	a.Log.Info("redrive on request", "queue", run.Queue, "from", run.DeadQueue, "dry_run", o.DryRun, "delete", o.Delete)
	err = run.Execute(soft, hard, a.Proxy.Cfg, o, out)
	last := redrive.Answer{Summary: &run.Report}
	status := http.StatusOK
	if err != nil {
		last.Error, status = err.Error(), statusOf(err)
	}
	lines.end(status, last)
}

// untilStopping is a context that ends when the process is told to end, too. The caller calls stop.
func (a *Admin) untilStopping(parent context.Context) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	var watch sync.WaitGroup
	watch.Go(func() {
		select {
		case <-a.Proxy.Stopping:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() { cancel(); watch.Wait() }
}

// newRedrive reads what is asked for, from the query or the body.
func (a *Admin) newRedrive(r *http.Request) (*redrive.Redrive, *redrive.Options, error) {
	q, err := a.queue(r)
	if err != nil {
		return nil, nil, err
	}
	asked := redriveRequest{Rate: redrive.DefaultRate}
	if err := readBody(r, &asked); err != nil {
		return nil, nil, err
	}
	if err := asked.readQuery(r); err != nil {
		return nil, nil, err
	}
	o := &redrive.Options{From: asked.From, Reasons: asked.Reason, IDs: asked.ID, Limit: asked.Limit, Rate: asked.Rate, DryRun: asked.DryRun, Delete: asked.Delete, Json: true}
	run, err := redrive.Prepare(q.Config(), o, answerpkg.OnHTTP)
	return run, o, err
}

// readQuery takes what the query says over what the body says.
func (asked *redriveRequest) readQuery(r *http.Request) error {
	query, err := options(r, "from", "reason", "id", "limit", "rate", "dry_run", "delete")
	if err != nil {
		return err
	}
	if query["dry_run"] != nil {
		if asked.DryRun, err = flagOption(query, "dry_run"); err != nil {
			return err
		}
	}
	if query["delete"] != nil {
		if asked.Delete, err = flagOption(query, "delete"); err != nil {
			return err
		}
	}
	if query["reason"] != nil {
		asked.Reason = query["reason"]
	}
	if query["id"] != nil {
		asked.ID = query["id"]
	}
	for name, set := range map[string]func(string) error{
		"from":  func(text string) error { asked.From = text; return nil },
		"limit": func(text string) (err error) { asked.Limit, err = strconv.Atoi(text); return err },
		"rate":  func(text string) (err error) { asked.Rate, err = strconv.ParseFloat(text, 64); return err },
	} {
		text, err := single(query, name)
		if err != nil {
			return err
		}
		if query[name] == nil {
			continue
		}
		if err := set(text); err != nil {
			return problem(http.StatusBadRequest, "%s=%s: not a number", name, text)
		}
	}
	return nil
}

// lineWriter sends each line of an answer at once. The status is 200, unless the last line is the first.
type lineWriter struct {
	w     http.ResponseWriter
	begun bool
}

func (l *lineWriter) Write(p []byte) (int, error) {
	l.begin(http.StatusOK)
	n, err := l.w.Write(p)
	_ = http.NewResponseController(l.w).Flush()
	return n, err
}

func (l *lineWriter) begin(status int) {
	if !l.begun {
		l.begun = true
		l.w.Header().Set("Content-Type", "application/x-ndjson")
		l.w.Header().Set("X-Content-Type-Options", "nosniff")
		l.w.WriteHeader(status)
	}
}

func (l *lineWriter) end(status int, last any) {
	l.begin(status)
	_ = answerpkg.PrintJSONLine(l, last) // an error is that the caller is gone
}
