package admin

import (
	"net/http"

	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/inspect"
	"rabbitonce/proxy/status"
)

// Records are looked at and deleted with the store of the running process, so that DEDUP_STORE=memory has a way in, too.

// recordsAnswer is what is recorded of a message ID.
type RecordsAnswer struct {
	Queue   string               `json:"queue"`
	ID      string               `json:"id"`
	Records []inspect.RecordInfo `json:"records"`

	// Of the running process, for the command alone.
	Request *status.InFlightRequest `json:"request,omitempty"`  // under way
	LastTry *status.RecentFailure   `json:"last_try,omitempty"` // when it was not done
}

// forgottenAnswer is a record that was deleted, and what follows.
type forgottenAnswer struct {
	Forgotten bool               `json:"forgotten"`
	Was       inspect.RecordInfo `json:"was"`
	Next      string             `json:"next"`
}

// FailuresAnswer is why a queue does not go on as usual, in the words of the status page, and its latest messages that did not end done.
type FailuresAnswer struct {
	Queue    string                   `json:"queue"`
	InFlight int64                    `json:"posts_in_flight"`
	Waiting  int64                    `json:"waiting"`
	Notices  []status.Notice          `json:"notices"`
	Requests []status.InFlightRequest `json:"requests"` // under way
	Messages []status.RecentFailure   `json:"messages"`
	Nameless int64                    `json:"dead_letters_without_id"` // since the start; they are not among the messages
}

func (a *Admin) listUndone(_ http.ResponseWriter, r *http.Request) (any, error) {
	q, err := a.queue(r)
	if err != nil {
		return nil, err
	}
	if _, err := options(r); err != nil {
		return nil, err
	}
	answer := FailuresAnswer{Queue: q.Config().Name, Notices: []status.Notice{}, Requests: q.InFlightRequests(), Messages: q.RecentFailures(), Nameless: q.MissingIDDeadLetters()}
	_, all := a.Proxy.Snapshots()
	for _, s := range all {
		if s.Name == q.Config().Name {
			answer.InFlight, answer.Waiting = s.InFlight, s.Waiting
			answer.Notices = append(answer.Notices, status.Notices(s)...)
		}
	}
	return answer, nil
}

func (a *Admin) inspect(w http.ResponseWriter, r *http.Request) (any, error) {
	query, err := options(r, "source")
	if err != nil {
		return nil, err
	}
	records, err := a.query(r, query)
	if err != nil {
		return nil, err
	}
	takeYourTime(w)
	found, err := records.Records(r.Context())
	if err != nil {
		return nil, err
	}
	return RecordsAnswer{Queue: records.Queue.Name, ID: records.ID, Records: found}, nil
}

func (a *Admin) forget(w http.ResponseWriter, r *http.Request) (any, error) {
	query, err := options(r, "source", "force", "done")
	if err != nil {
		return nil, err
	}
	var o inspect.ForgetOptions
	if o.Force, err = flagOption(query, "force"); err != nil {
		return nil, err
	}
	if o.Done, err = flagOption(query, "done"); err != nil {
		return nil, err
	}
	records, err := a.query(r, query)
	if err != nil {
		return nil, err
	}
	takeYourTime(w) // the store has some for each look
	was, err := records.Forget(r.Context(), o)
	if err != nil {
		return nil, err
	}
	a.Log.Info("a record was deleted on request", "queue", records.Queue.Name, "id", answerpkg.Printable(records.ID), "state", was.State)
	return forgottenAnswer{Forgotten: true, Was: was, Next: inspect.AfterForget(records.Queue, was)}, nil
}

// query is the query that the path and the options ask for.
func (a *Admin) query(r *http.Request, options map[string][]string) (*inspect.Query, error) {
	q, err := a.queue(r)
	if err != nil {
		return nil, err
	}
	id, err := pathValue(r, "id")
	if err != nil {
		return nil, err
	}
	source, err := single(options, "source")
	if err != nil {
		return nil, err
	}
	records, err := inspect.NewQuery(q.Config(), id, source, answerpkg.OnHTTP)
	if err != nil {
		return nil, err
	}
	records.Store = a.Proxy.Store
	return records, nil
}
