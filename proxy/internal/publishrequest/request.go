package publishrequest

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/outbound"
	"rabbitonce/proxy/republish"
)

// request reads HTTP headers into a message.
type request struct {
	*outbound.Message
	copied bool // the headers are those of a delivery

	// RabbitMQ-Message-Id and RabbitMQ-Content-Encoding. What they do depends on their counterparts.
	messageID, contentEncoding string
}

// readHeaders sets the properties and headers of m.
func readHeaders(header http.Header, m *outbound.Message, generatesKeys bool) error {
	byName := map[string][]string{}
	for name, values := range header {
		if name = strings.ToLower(name); describesMessage(name) {
			byName[name] = append(byName[name], values...)
		}
	}
	m.DeliveryMode, m.Headers = republish.Persistent, broker.Table{}
	r := request{Message: m, copied: byName["rabbitmq-queue"] != nil}
	for _, name := range slices.SortedFunc(maps.Keys(byName), traceLast) {
		if err := r.read(name, byName[name]); err != nil {
			return fmt.Errorf("header %.80s: %w", name, err)
		}
	}
	return r.applyAlternatives(generatesKeys)
}

func describesMessage(name string) bool {
	return strings.HasPrefix(name, "rabbitmq-") || name == "idempotency-key" || name == "content-type" || name == "content-encoding" || isTrace(name)
}

// isTrace matches the headers of W3C Trace Context and Baggage, which have their own encoding.
func isTrace(name string) bool {
	return name == "traceparent" || name == "tracestate" || name == "baggage"
}

// traceLast orders names so that the service's own trace replaces one that a delivery has as RabbitMQ-Header-Traceparent.
func traceLast(a, b string) int {
	switch {
	case isTrace(a) == isTrace(b):
		return strings.Compare(a, b)
	case isTrace(a):
		return 1
	}
	return -1
}

func (r *request) read(name string, values []string) error {
	switch {
	case isTrace(name):
		return r.addHeader(name, asUTF8(strings.Join(values, ",")))
	case name == "rabbitmq-routing-key" && !r.copied && r.Key == "" && strings.Join(values, "") != "":
		return errors.New("does not route: put the key into the path, /publish/EXCHANGE/KEY")
	case name == "rabbitmq-queue", name == "rabbitmq-exchange", name == "rabbitmq-routing-key", name == "rabbitmq-redelivered":
		return nil // they describe the delivery whose headers the service has copied
	case len(values) != 1:
		return errors.New("is repeated: send it once")
	}
	text, err := decodeValue(name, values[0])
	if err != nil {
		return err
	}
	if own, ok := strings.CutPrefix(name, "rabbitmq-header-"); ok {
		return r.addHeader(asUTF8(own), text)
	}
	if name == "rabbitmq-headers" {
		return r.addJSONHeaders(text)
	}
	return r.setProperty(name, text)
}

// decodeValue returns valid UTF-8. The bytes on the wire are converted first, because they may extend percent-encoded UTF-8.
func decodeValue(name, value string) (text string, err error) {
	if value = asUTF8(value); strings.HasPrefix(name, "content-") { // deliveries do not encode these
		return value, nil
	}
	if name == "idempotency-key" && strings.HasPrefix(value, `"`) {
		if value, err = strconv.Unquote(value); err != nil {
			return "", errors.New("is not a valid quoted string: extend a quoted key inside its quotes, and write a leading quote that belongs to the key as %22")
		}
	}
	if text, err = url.PathUnescape(value); err != nil {
		return "", errors.New("is not valid percent-encoding: write % as %25")
	}
	return asUTF8(text), nil
}

// asUTF8 reads text that is not UTF-8 as Latin-1, in which Python and Node send headers. Some consumers crash on invalid UTF-8.
func asUTF8(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	runes := make([]rune, len(text))
	for i := range len(text) {
		runes[i] = rune(text[i])
	}
	return string(runes)
}
