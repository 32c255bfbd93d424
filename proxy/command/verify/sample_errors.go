package verify

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward"
	"rabbitonce/proxy/status/hint"
)

const exampleToken = "FORWARD_HEADERS='Authorization: Bearer ...'"

// sampleError says why an undisturbed message at the start of a run may have failed.
func (r *run) sampleError(m *message) error {
	return fmt.Errorf("a sample message got %s, which is no success: %s",
		r.service.describe(m.result), r.options.sampleRemedy(m.result, r.messages == 1))
}

func (o Options) sampleRemedy(result forward.Result, isFirst bool) string {
	switch {
	case result.Status/100 == 2 && result.Err == nil:
		return "let the handler answer a status of FORWARD_STATUS_DONE, and check that --url reaches it"
	case result.Why.IsFalseSuccess():
		return hint.Setup{}.For(result)
	case forward.FastCGIHint(result.Err) != "":
		return forward.FastCGIHint(result.Err)
	case result.Status == http.StatusUnauthorized, result.Status == http.StatusForbidden:
		return "set or correct the service's token in the environment or in --env-file, as in " + exampleToken +
			". --header cannot carry it: that is a message header, which arrives as RabbitMQ-Header-NAME"
	case !isFirst:
		return "the first one succeeded, so put {n} or {uuid} into each value of --body that must be unique, " +
			"or see the service's log"
	}
	return o.placeholderRemedy() + "see the service's log, and correct --body or --url. For a UUID, write {uuid} " +
		"instead of {n}. The handler may also need --queue, --routing-key, --type, --header, --setup, or a token or " +
		"Host in FORWARD_HEADERS"
}

var urlPlaceholder = regexp.MustCompile(`\{([^{}]+)\}`)

// placeholderRemedy names the options that the placeholders of --url lack. Another remedy must follow it.
func (o Options) placeholderRemedy() string {
	var missing []string
	for _, match := range urlPlaceholder.FindAllStringSubmatch(o.URL, -1) {
		option := o.missingOption(match[1])
		advice := match[0] + " with " + option
		if option != "" && !slices.Contains(missing, advice) {
			missing = append(missing, advice)
		}
	}

	if len(missing) == 0 {
		return ""
	}
	return "set the URL's " + strings.Join(missing, ", and ") + ". Otherwise "
}

// missingOption returns the option that gives a placeholder its value, or "" if there is none or it is set.
func (o Options) missingOption(placeholder string) string {
	header, isHeader := strings.CutPrefix(placeholder, "header:")

	switch {
	case isHeader && o.Headers[header] == "":
		return "--header '" + header + ": VALUE'"
	case strings.ReplaceAll(placeholder, "-", "_") == "routing_key" && o.RoutingKey == "":
		return "--routing-key"
	case placeholder == "type" && o.Type == "":
		return "--type"
	case placeholder == "queue" && o.Queue == "" && o.queueName() == defaultQueue:
		return "--queue"
	}
	return ""
}
