package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline"
)

// request is a request to the admin API, with its queue and query options.
type request struct {
	*http.Request
	w       http.ResponseWriter
	queue   *pipeline.Queue // nil if the route has no {queue}
	options url.Values
}

// handle adapts a handler that accepts the named options. Its result is sent as JSON; nil means that it has responded itself.
func (a *api) handle(handler func(*request) (any, error), options ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, raw *http.Request) {
		r := &request{Request: raw, w: w}
		if err := cmp.Or(a.findQueue(r), r.parseOptions(options)); err != nil {
			writeError(w, err)
		} else if result, err := handler(r); err != nil {
			writeError(w, err)
		} else if result != nil {
			writeJSON(w, http.StatusOK, result)
		}
	}
}

func (a *api) findQueue(r *request) error {
	name, ok := pathValue(r.Request, "queue")
	if !ok {
		return nil
	}
	for _, q := range a.Queues {
		if q.Config().Name == name {
			r.queue = q
			return nil
		}
	}
	return errorf(http.StatusNotFound, "%q is not in QUEUES (%s) of the running process; if several run here, ADMIN_ADDR selects one", name, a.Cfg.QueueNames.List())
}

// parseOptions refuses unknown and malformed options: ignoring a misspelt dry_run would start a real run.
func (r *request) parseOptions(allowed []string) (err error) {
	if r.options, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return answer.Usagef("the options in the query cannot be read: %v", err)
	}
	for name := range r.options {
		if !slices.Contains(allowed, name) {
			return answer.Usagef("there is no option %q here; allowed: %q", name, allowed)
		}
	}
	return nil
}

// option stores an option, if it is given, in a *[]string, *string, *bool, *int or *float64.
func (r *request) option(name string, into any) (err error) {
	values := r.options[name]
	if len(values) == 0 {
		return nil
	}
	if _, list := into.(*[]string); !list && len(values) > 1 {
		return answer.Usagef("%s is given more than once", name)
	}
	switch text := values[0]; into := into.(type) {
	case *[]string:
		*into = values
	case *string:
		*into = text
	case *bool:
		if *into = text == "true"; !*into && text != "false" {
			return answer.Usagef("%s=%s: must be true or false", name, text)
		}
	case *int:
		*into, err = strconv.Atoi(text)
	case *float64:
		*into, err = strconv.ParseFloat(text, 64)
	default:
		panic(fmt.Sprintf("option %s: unsupported type %T", name, into))
	}
	if err != nil {
		return answer.Usagef("%s=%s: not a number", name, values[0])
	}
	return nil
}

// readBody decodes a JSON body; an empty one leaves value as it is.
func readBody(r *http.Request, value any) error {
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	err := d.Decode(value)
	if err == nil {
		if _, more := d.Token(); more == io.EOF {
			return nil
		}
		err = errors.New("there is more than one value")
	}
	switch tooLarge, ok := errors.AsType[*http.MaxBytesError](err); {
	case err == io.EOF:
		return nil
	case ok:
		return errorf(http.StatusRequestEntityTooLarge, "the body is larger than %d bytes", tooLarge.Limit)
	}
	return errorf(http.StatusBadRequest, "the body is not the JSON that this route expects: %v", err)
}

// httpError is an error with its own HTTP status.
type httpError struct {
	error
	status int
}

func errorf(status int, format string, args ...any) error {
	return httpError{fmt.Errorf(format, args...), status}
}

// statusOf returns the HTTP status for an error. An unclassified error comes from the broker or the store.
func statusOf(err error) int {
	switch own, ok := errors.AsType[httpError](err); {
	case ok:
		return own.status
	case errors.As(err, new(answer.UsageError)):
		return http.StatusBadRequest
	case errors.As(err, new(answer.NotFoundError)):
		return http.StatusNotFound
	case errors.As(err, new(answer.RefusedError)), errors.Is(err, flow.ErrResumed):
		return http.StatusConflict
	}
	return http.StatusBadGateway
}

func writeError(w http.ResponseWriter, err error) {
	writeJSON(w, statusOf(err), answer.Error{Error: err.Error()})
}

func writeJSON(w http.ResponseWriter, status int, value any) {
	writeHeader(w, status, "application/json")
	_ = answer.PrintJSON(w, value) // fails only if the client is gone
}

func writeHeader(w http.ResponseWriter, status int, contentType string) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
}
