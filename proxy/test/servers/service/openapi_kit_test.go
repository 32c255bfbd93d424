//go:build e2e

package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const jsonLines = "application/x-ndjson"

// transportHeaders belong to HTTP itself. OpenAPI describes the last three by other means than a header's entry.
var transportHeaders = []string{"Connection", "Content-Length", "Date", "User-Agent", "Authorization", "Content-Type", "Accept"}

// roundTrip is a request with its response.
type roundTrip struct {
	request     *http.Request
	requestBody []byte

	status int
	header http.Header
	body   []byte
}

// description is an OpenAPI file, against which traffic is validated.
type description struct{ *openapi3.T }

// loadDescription reads a file in docs. The files allow unknown fields, so that clients survive an upgrade. The result
// forbids them.
func loadDescription(t *testing.T, name string) description {
	t.Helper()
	file, err := openapi3.NewLoader().LoadFromFile(testkit.RepositoryPath("docs/" + name))
	must.Succeed(t, err)
	must.Succeed(t, file.Validate(t.Context()))

	must.Succeed(t, file.WalkSchemas(func(_ string, schema *openapi3.SchemaRef) error {
		if len(schema.Value.Properties) > 0 {
			schema.Value.WithoutAdditionalProperties()
		}
		return nil
	}))
	return description{file}
}

// route finds the operation of a request. The library's routers expect the file's own addresses.
func (d description) route(trip roundTrip) (*openapi3filter.RequestValidationInput, error) {
	request := trip.request.Clone(context.Background())
	request.Body = io.NopCloser(bytes.NewReader(trip.requestBody))
	input := &openapi3filter.RequestValidationInput{
		Request:    request,
		PathParams: map[string]string{},
		Options: &openapi3filter.Options{
			IncludeResponseStatus:             true,
			RejectWhenRequestBodyNotSpecified: true,
			AuthenticationFunc:                openapi3filter.NoopAuthenticationFunc,
		},
	}

	mux := http.NewServeMux()
	for path, item := range d.Paths.Map() {
		for method, operation := range item.Operations() {
			mux.HandleFunc(method+" "+path, func(_ http.ResponseWriter, r *http.Request) {
				input.Route = &routers.Route{Spec: d.T, Path: path, PathItem: item, Method: method, Operation: operation}
				for _, parameter := range operation.Parameters {
					input.PathParams[parameter.Value.Name] = r.PathValue(parameter.Value.Name)
				}
			})
		}
	}
	mux.ServeHTTP(httptest.NewRecorder(), request)

	if input.Route == nil {
		return nil, fmt.Errorf("undescribed operation %s %s", request.Method, request.URL.Path)
	}
	return input, nil
}

func (d description) validate(trip roundTrip) error {
	return errors.Join(d.validateRequest(trip), d.validateResponse(trip))
}

func (d description) validateRequest(trip roundTrip) error {
	input, err := d.route(trip)
	if err != nil {
		return err
	}

	var described []string
	for _, parameter := range input.Route.Operation.Parameters {
		if parameter.Value.In == openapi3.ParameterInHeader {
			described = append(described, parameter.Value.Name)
		}
	}

	// OpenAPI has no way to describe a family of headers.
	if prefix, ok := input.Route.Operation.Extensions["x-header-prefix"].(string); ok {
		for name := range trip.request.Header {
			if strings.HasPrefix(name, http.CanonicalHeaderKey(prefix)) {
				described = append(described, name)
			}
		}
	}

	err = openapi3filter.ValidateRequest(context.Background(), input)
	return errors.Join(err, onlyHeaders(trip.request.Header, described))
}

func (d description) validateResponse(trip roundTrip) error {
	request, err := d.route(trip)
	if err != nil {
		return err
	}

	values := [][]byte{trip.body}
	if trip.header.Get("Content-Type") == jsonLines {
		values = bytes.Split(bytes.TrimSpace(trip.body), []byte("\n"))
	}

	input := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: request, Status: trip.status, Header: trip.header, Options: request.Options,
	}
	for _, value := range values {
		if err := openapi3filter.ValidateResponse(context.Background(), input.SetBodyBytes(value)); err != nil {
			return err
		}
	}

	response := responseFor(request.Route.Operation, trip.status)
	if response == nil { // the library lets redirects pass
		return fmt.Errorf("undescribed status %d", trip.status)
	}
	return onlyHeaders(trip.header, slices.Collect(maps.Keys(response.Value.Headers)))
}

// responseFor returns the entry that applies to a status, or nil.
func responseFor(operation *openapi3.Operation, status int) *openapi3.ResponseRef {
	if response := operation.Responses.Status(status); response != nil {
		return response
	}
	return operation.Responses.Default()
}

// onlyHeaders reports undescribed headers, which OpenAPI always allows.
func onlyHeaders(header http.Header, described []string) error {
	others := header.Clone()
	for _, name := range slices.Concat(described, transportHeaders) {
		others.Del(name)
	}

	if len(others) > 0 {
		return fmt.Errorf("undescribed headers %v", slices.Sorted(maps.Keys(others)))
	}
	return nil
}

// call sends a request to the replica.
func call(d *fixture.Deployment, method, url, body string, headers map[string]string) roundTrip {
	d.Helper()
	request, err := http.NewRequestWithContext(d.Ctx, method, url, strings.NewReader(body))
	d.Must(err)
	request.Header.Set("Content-Type", "application/json")
	for name, value := range headers {
		request.Header.Set(name, value)
	}

	transport := &http.Transport{DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	d.Must(err)
	defer response.Body.Close()

	trip := roundTrip{request: request, requestBody: []byte(body), status: response.StatusCode, header: response.Header}
	trip.body, err = io.ReadAll(response.Body)
	d.Must(err)
	return trip
}

// wantDescribed wants a valid response with this status. Only a request that gets 400 may be invalid.
func wantDescribed(d *fixture.Deployment, api description, status int, trip roundTrip) {
	d.Helper()
	err := api.validateResponse(trip)
	if status != http.StatusBadRequest {
		err = errors.Join(err, api.validateRequest(trip))
	}

	if err != nil || trip.status != status {
		d.Errorf("%s %s: status %d, want %d: %v\n%s",
			trip.request.Method, trip.request.URL.Path, trip.status, status, err, trip.body)
	}
}

// wantDescribedStatus validates /status, which must have these parts.
func wantDescribedStatus(r *fixture.Replica, parts ...string) {
	d := r.Deployment
	d.Helper()
	trip := call(d, "GET", r.HealthURL+"/status", "", nil)
	wantDescribed(d, loadDescription(d.T, "admin-api.yaml"), http.StatusOK, trip)
	must.Contain(d.T, string(trip.body), parts...)
}

// serveDescribed starts a service that validates all its traffic, and sets FORWARD_URL to path on that service.
// nextPost waits for a POST.
func serveDescribed(d *fixture.Deployment, path string, routes *http.ServeMux) (nextPost func() roundTrip) {
	api := loadDescription(d.T, "handler-api.yaml")
	posts := make(chan roundTrip, 100) // more than any test causes
	routes.HandleFunc("GET /health", respondWith(http.StatusNoContent))

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil { // the replica has given up
			return
		}
		trip := roundTrip{request: r.Clone(context.Background()), requestBody: body}

		r.Body = io.NopCloser(bytes.NewReader(body))
		response := httptest.NewRecorder()
		routes.ServeHTTP(response, r)
		trip.status, trip.header, trip.body = response.Code, response.Header(), response.Body.Bytes()

		if err := api.validate(trip); err != nil {
			d.Errorf("%s %s: %v", r.Method, r.URL, err)
		}
		if r.Method == http.MethodPost {
			posts <- trip
		}

		maps.Copy(w.Header(), trip.header)
		w.WriteHeader(trip.status)
		_, _ = w.Write(trip.body)
	}))
	d.Cleanup(server.Close)
	d.Defaults["FORWARD_URL"] = fixture.ServiceURL(server.Listener.Addr().String()) + path
	d.Defaults["FORWARD_HEALTH_PATH"] = "/health"

	return func() (trip roundTrip) {
		d.Helper()
		select {
		case trip = <-posts:
		case <-d.Ctx.Done():
			d.Fatal("the service got no POST")
		}
		return trip
	}
}

func respondWith(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}
