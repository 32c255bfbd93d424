package admin

import (
	"cmp"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/records/inspect"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/backlog"
)

// FailuresAnswer lists a queue's notices from the status page, its requests in flight and its recent failures.
type FailuresAnswer struct {
	Queue    string                   `json:"queue"`
	InFlight int64                    `json:"posts_in_flight"`
	Waiting  int64                    `json:"waiting"`
	Notices  []status.Notice          `json:"notices"`
	Requests []status.InFlightRequest `json:"requests"`
	Messages []status.RecentFailure   `json:"messages"`
	Nameless int64                    `json:"dead_letters_without_id"` // since the start; they are not among the messages

	Jobs      []status.Job `json:"jobs,omitempty"`
	Consuming bool         `json:"consuming,omitempty"`
	Losses    []string     `json:"losses,omitempty"` // wait and dead-letter queues that disappeared

	DeadLettersWaiting *int `json:"dead_letters_waiting,omitempty"` // as in /status

	Ready   *int           `json:"messages_ready,omitempty"` // in the broker; nil when unknown
	Backlog backlog.Report `json:"backlog,omitzero"`         // as in /status

	ProcessWarnings []string `json:"process_warnings,omitempty"`
	SetupWarnings   []string `json:"setup_warnings,omitempty"` // of the queue

	Commands []string `json:"commands,omitempty"` // those within the notices' remedies
}

// MarkedNotices returns the notices of a decoded answer, with the marks that JSON leaves out of their remedies.
func (f FailuresAnswer) MarkedNotices() (notices []status.Notice) {
	var commands []remedy.Text
	for _, line := range f.Commands {
		commands = append(commands, remedy.Shell(line))
	}

	for _, notice := range f.Notices {
		notice.Remedy = remedy.Restore(notice.Remedy.String(), commands...)
		notices = append(notices, notice)
	}
	return notices
}

// listFailures responds with a queue's notices, requests in flight and recent failures.
func (a *api) listFailures(r *request) (any, error) {
	_, snapshots := a.process.PageSnapshots() // in the order of the queues
	snapshot := snapshots[slices.Index(a.process.Queues, r.queue)]
	notices := append([]status.Notice{}, snapshot.Notices()...) // encoded as [] if empty, not as null

	var commands []string
	for _, notice := range notices {
		commands = append(commands, notice.Remedy.Commands()...)
	}

	return FailuresAnswer{
		Queue:              snapshot.Name,
		InFlight:           snapshot.InFlight,
		Waiting:            snapshot.Waiting,
		Notices:            notices,
		Commands:           commands,
		Requests:           r.queue.Requests().List(),
		Messages:           r.queue.RecentFailures(),
		Nameless:           r.queue.MissingIDDeadLetters(),
		Consuming:          snapshot.Consumer.Up,
		Losses:             r.queue.Losses(),
		Jobs:               r.queue.Jobs(),
		DeadLettersWaiting: snapshot.DeadLettersWaiting,
		Ready:              cmp.Or(snapshot.Depth, snapshot.Backlog.Ready),
		Backlog:            snapshot.Backlog,
		ProcessWarnings:    snapshot.Status.Warnings,
		SetupWarnings:      snapshot.SetupWarnings,
	}, nil
}

// RecordsAnswer holds the records of a message ID.
type RecordsAnswer struct {
	Queue   string               `json:"queue"`
	ID      string               `json:"id"`
	Records []inspect.RecordInfo `json:"records"`

	// Only the inspect command sets these.
	Request *status.InFlightRequest `json:"request,omitempty"`
	Job     *status.Job             `json:"job,omitempty"`
	LastTry *status.RecentFailure   `json:"last_try,omitempty"`
}

// inspect responds with the store's records for a message ID.
func (a *api) inspect(r *request) (any, error) {
	query, err := a.newQuery(r)
	if err != nil {
		return nil, err
	}

	records, err := query.Records(r.Context())
	return RecordsAnswer{Queue: query.Queue.Name, ID: query.ID, Records: records}, err
}

type forgottenAnswer struct {
	Forgotten bool               `json:"forgotten"`
	Was       inspect.RecordInfo `json:"was"`
	Next      string             `json:"next"`
}

// forget deletes a message's record from the store, and responds with the deleted record.
func (a *api) forget(r *request) (any, error) {
	query, queryErr := a.newQuery(r)

	var options inspect.ForgetOptions
	forceErr := r.option("force", &options.Force)
	doneErr := r.option("done", &options.Done)
	if err := cmp.Or(forceErr, doneErr, queryErr); err != nil {
		return nil, err
	}

	clearDeadlines(r.w) // the wait for a killed replica outlasts the server's timeouts
	deleted, err := query.Forget(r.Context(), options)
	if err != nil {
		return nil, err
	}

	a.process.Log.Info("a record was deleted on request",
		"queue", query.Queue.Name, "id", output.Printable(query.ID), "state", deleted.State)
	return forgottenAnswer{Forgotten: true, Was: deleted, Next: inspect.AfterForget(query.Queue, deleted)}, nil
}

// newQuery returns a query for the message that the request names. The query uses the store of the running process,
// which is the only way to reach DEDUP_STORE=memory.
func (a *api) newQuery(r *request) (*inspect.Query, error) {
	var source string
	if err := r.option("source", &source); err != nil {
		return nil, err
	}

	id, _ := pathValue(r.Request, "id") // every route that leads here has an {id}
	query, err := inspect.NewQuery(r.queue.Config(), id, source, output.OnHTTP)
	if err != nil {
		return nil, err
	}
	query.Store = a.process.Store
	query.InMemory = a.process.Cfg.Dedup.Store == dedup.StoreMemory

	clearDeadlines(r.w) // each call to the store has its own timeout
	return query, nil
}
