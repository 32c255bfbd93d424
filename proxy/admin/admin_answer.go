package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/flow"
)

// httpProblem is an error with the status that says what kind it is.
type httpProblem struct {
	status int
	text   string
}

func (p *httpProblem) Error() string { return p.text }

func problem(status int, format string, args ...any) *httpProblem {
	return &httpProblem{status: status, text: fmt.Sprintf(format, args...)}
}

// fail answers with an error. What has no status of its own is a mistake in the request (errUsage), or another server's.
func fail(w http.ResponseWriter, err error) {
	writeJSON(w, statusOf(err), answerpkg.Error{err.Error()})
}

func statusOf(err error) int {
	var p *httpProblem
	var usage answerpkg.UsageError
	var absent answerpkg.NotFoundError
	var refused answerpkg.RefusedError
	switch {
	case errors.As(err, &p):
		return p.status
	case errors.As(err, &usage):
		return http.StatusBadRequest
	case errors.As(err, &absent):
		return http.StatusNotFound
	case errors.As(err, &refused), errors.Is(err, flow.ErrResumed):
		return http.StatusConflict
	}
	return http.StatusBadGateway
}

// answer makes a handler of what returns a value or an error.
func answer(of func(w http.ResponseWriter, r *http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		value, err := of(w, r)
		if err != nil {
			fail(w, err)
			return
		}
		writeJSON(w, http.StatusOK, value)
	}
}

func writeJSON(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_ = answerpkg.PrintJSON(w, value) // an error is that the caller is gone
}

// options reads the query of a request, of which only these names may be there: one that is misspelt, or cannot be decoded,
// must not be ignored, or a dry run would be none.
func options(r *http.Request, names ...string) (map[string][]string, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, problem(http.StatusBadRequest, "the options in the query cannot be read: %v", err)
	}
	for name := range query {
		if !slices.Contains(names, name) {
			return nil, problem(http.StatusBadRequest, "there is no option %q here%s", name, optionsText(names))
		}
	}
	return query, nil
}

func optionsText(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(": %q", names)
}

// single is the value of an option that may be given once.
func single(query map[string][]string, name string) (string, error) {
	switch values := query[name]; len(values) {
	case 0:
		return "", nil
	case 1:
		return values[0], nil
	}
	return "", problem(http.StatusBadRequest, "%s is given more than once", name)
}

// flagOption is true or false; not given is false.
func flagOption(query map[string][]string, name string) (bool, error) {
	text, err := single(query, name)
	switch {
	case err != nil:
		return false, err
	case text == "true":
		return true, nil
	case text == "" && query[name] == nil, text == "false":
		return false, nil
	}
	return false, problem(http.StatusBadRequest, "%s=%s: true or false", name, text)
}

// withoutBody refuses a body that says anything: an option there would be ignored, and what has not been read when a request
// waits for long would be waited for without a limit.
func withoutBody(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := readBody(r, &struct{}{}); err != nil {
			fail(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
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
	var tooLarge *http.MaxBytesError
	switch {
	case err == io.EOF:
		return nil
	case errors.As(err, &tooLarge):
		return problem(http.StatusRequestEntityTooLarge, "the body is larger than %d bytes", tooLarge.Limit)
	}
	return problem(http.StatusBadRequest, "the body is not the JSON that belongs here: %v", err)
}
