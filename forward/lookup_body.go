package forward

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward/internal/login"
)

// soapActionLine matches the header by which a SOAP service chooses its operation.
var soapActionLine = regexp.MustCompile(`(?im)^\s*soapaction\s*:`)

// newSearch builds the request of a search: a POST with FORWARD_LOOKUP_BODY, and otherwise a GET.
func (c *Client) newSearch(ctx context.Context, headers *queueHeaders, termOf func(name string) string) (*http.Request, error) {
	searchURL, err := c.lookup.urlWith(termOf)
	if err != nil {
		return nil, err
	}

	request := c.newLookupRequest(ctx, headers, searchURL)
	request.Header.Set("Cache-Control", "no-cache")
	request.Header.Set("Accept-Encoding", "identity")
	if c.config.LookupBody == nil {
		return request, nil
	}

	body, err := c.config.LookupBody.Render(nil, nil, func(name string) string {
		if value, ok := c.queueValue(headers, name); ok {
			return value
		}
		return termOf(name)
	})
	if err != nil {
		return nil, c.redact(fmt.Errorf("FORWARD_LOOKUP_BODY: %w", err))
	}

	request.Method = http.MethodPost
	request.Body = io.NopCloser(bytes.NewReader(body))
	request.ContentLength = int64(len(body))
	request.Header.Set("Content-Type", c.config.LookupBody.ContentType())
	c.lookupHeaders.applyTo(request, headers.session)
	return request, nil
}

// describeSearch names the search in errors.
func (c *Client) describeSearch() string {
	if c.config.LookupBody != nil {
		return "post to " + c.lookup.String()
	}
	return "get " + c.lookup.String()
}

// madeUpTerm fills a search that is sent for no message.
func madeUpTerm(name string) string {
	if name == "mark" {
		return Mark("health")
	}
	return "1"
}

// bodyTerms lists the placeholders of FORWARD_LOOKUP_BODY that stand for values of a message.
func (c *Config) bodyTerms() []string {
	return slices.DeleteFunc(placeholdersOf(c.LookupBody), func(name string) bool { return !isMessagePlaceholder(name) })
}

// checkSearchRequest validates the search by POST, and the search as the health check.
func (c *Config) checkSearchRequest() (problems []error) {
	if c.HasQuery() {
		return c.checkNoSearchRequest()
	}

	if c.HealthPath == healthByLookup && (c.LookupURL == "" || c.LookupText == "") {
		problems = append(problems, errors.New("FORWARD_HEALTH_PATH is lookup, which needs a search: "+
			"set FORWARD_LOOKUP_URL and FORWARD_LOOKUP_TEXT, or a path that starts with /"))
	}

	if _, err := parseFixedHeaders("FORWARD_LOOKUP_HEADERS", c.LookupHeaders, sampleQueue); err != nil {
		problems = append(problems, err)
	}
	if c.LookupBody == nil && c.LookupHeaders != "" {
		problems = append(problems, errors.New("FORWARD_LOOKUP_HEADERS applies only to a search by POST: set FORWARD_LOOKUP_BODY, or unset it"))
	}

	if err := c.checkLookupBody(); err != nil {
		problems = append(problems, fmt.Errorf("FORWARD_LOOKUP_BODY %w", err))
	}
	if err := c.checkSearchAction(c.Headers); err != nil {
		problems = append(problems, err)
	}
	return problems
}

func (c *Config) checkLookupBody() error {
	switch {
	case c.LookupBody == nil:
		return nil
	case c.LookupURL == "" || c.LookupText == "":
		return errors.New("is the body of a search: set FORWARD_LOOKUP_URL and FORWARD_LOOKUP_TEXT too")
	case isFastCGI(c.LookupURL):
		return errors.New("cannot be sent over FastCGI: set FORWARD_LOOKUP_URL to the web server, or search by GET")
	case hasPlaceholder(strings.ReplaceAll(c.LookupURL, "{queue}", "")):
		return errors.New("needs a FORWARD_LOOKUP_URL that is the same for all messages: move its placeholders into the body")
	}

	for _, name := range c.LookupBody.Placeholders() {
		isTerm := isMessagePlaceholder(name) && !strings.HasPrefix(name, "json:")
		isFixed := name == "queue" || name == login.TokenName || strings.HasPrefix(name, requestHeaderPrefix)
		if !isTerm && !isFixed {
			return fmt.Errorf("cannot use {%s}: search for the mark, the ID or a property", name)
		}
	}

	if _, err := c.LookupBody.Render(nil, nil, madeUpTerm); err != nil {
		return fmt.Errorf("must work without the message's JSON, so search for the mark or the ID: %w", err)
	}
	if len(c.bodyTerms()) == 0 {
		return errors.New("is the same for all messages: add {mark}, or $mark in jq")
	}
	return nil
}

// checkSearchAction refuses a text of FORWARD_HEADERS with which each search would call the operation that does work.
func (c *Config) checkSearchAction(headers string) error {
	if c.LookupBody != nil && soapActionLine.MatchString(headers) && !soapActionLine.MatchString(c.LookupHeaders) {
		return errors.New("FORWARD_LOOKUP_HEADERS lacks SOAPAction, so the search would be sent with that of the work: add the search's own")
	}
	return nil
}
