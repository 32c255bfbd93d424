package sidecar

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// maxShortString limits AMQP's names and text properties. A longer one would close the whole connection.
const maxShortString = 255

var errTooLong = fmt.Errorf("has more than %d bytes: shorten it", maxShortString)

// readHeaders sets the properties and headers of m. It reverses what package forward does to a delivery. Errors quote no value.
func readHeaders(header http.Header, m *broker.Publishing) error {
	m.DeliveryMode, m.Headers = republish.Persistent, broker.Table{}
	for name, values := range header {
		if err := readHeader(strings.ToLower(name), values, m); err != nil {
			return fmt.Errorf("header %.80s: %w", name, err)
		}
	}
	return nil
}

func readHeader(name string, values []string, m *broker.Publishing) error {
	switch name {
	case "traceparent", "tracestate", "baggage": // they have their own encoding
		return addHeader(m.Headers, name, strings.Join(values, ","))
	case "rabbitmq-queue", "rabbitmq-exchange", "rabbitmq-routing-key", "rabbitmq-redelivered", "rabbitmq-message-id", "rabbitmq-content-encoding":
		return nil // they describe the delivery whose headers the service has copied
	case "idempotency-key", "content-type", "content-encoding":
	default:
		if !strings.HasPrefix(name, "rabbitmq-") {
			return nil
		}
	}
	if len(values) != 1 {
		return errors.New("is repeated: send it once")
	}
	text, err := decodeValue(name, values[0])
	if err != nil {
		return err
	}
	if own, ok := strings.CutPrefix(name, "rabbitmq-header-"); ok {
		return addHeader(m.Headers, own, text)
	}
	if name == "rabbitmq-headers" {
		return addJSONHeaders(m.Headers, text)
	}
	return setProperty(m, name, text)
}

func decodeValue(name, value string) (text string, err error) {
	if strings.HasPrefix(name, "content-") { // deliveries do not encode these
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
	return text, nil
}

func setProperty(m *broker.Publishing, name, text string) (err error) {
	if len(text) > maxShortString {
		return errTooLong
	}
	switch name {
	case "idempotency-key":
		m.MessageId = text
	case "content-type":
		m.ContentType = text
	case "content-encoding":
		m.ContentEncoding = text
	case "rabbitmq-type":
		m.Type = text
	case "rabbitmq-app-id":
		m.AppId = text
	case "rabbitmq-correlation-id":
		m.CorrelationId = text
	case "rabbitmq-reply-to":
		m.ReplyTo, err = text, checkReplyTo(text)
	case "rabbitmq-priority":
		m.Priority, err = parsePriority(text)
	case "rabbitmq-timestamp":
		m.Timestamp, err = parseTimestamp(text)
	default:
		err = errors.New("is not a property that can be set: send your own headers as RabbitMQ-Header-NAME")
	}
	return err
}

// checkReplyTo refuses what would close the channel (https://www.rabbitmq.com/docs/direct-reply-to).
func checkReplyTo(queue string) error {
	if queue == "amq.rabbitmq.reply-to" {
		return errors.New("direct reply-to needs an AMQP consumer: name a queue")
	}
	return nil
}

func parsePriority(text string) (uint8, error) {
	n, err := strconv.ParseUint(text, 10, 8)
	if err != nil {
		return 0, errors.New("must be a number from 0 to 255")
	}
	return uint8(n), nil
}

func parseTimestamp(text string) (time.Time, error) {
	if seconds, err := strconv.ParseUint(text, 10, 36); err == nil { // 36 bits exclude a time in milliseconds
		return time.Unix(int64(seconds), 0), nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil && t.Unix() >= 0 {
		return t, nil
	}
	return time.Time{}, errors.New("must be a time since 1970, as RFC 3339 or in seconds")
}
