package publishrequest

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"rabbitonce/forward"
)

// maxExpiration is ten years in milliseconds. RabbitMQ closes the channel of a message with more.
const maxExpiration = 315_360_000_000

func (r *request) setProperty(name, text string) (err error) {
	switch name {
	case "rabbitmq-message-id":
		r.messageID = text
		return nil
	case "rabbitmq-content-encoding":
		r.contentEncoding = text
		return nil
	case "idempotency-key":
		if r.copied {
			text = shortID(text)
		}
	}
	if len(text) > maxShortString {
		return errTooLong
	}
	switch name {
	case "idempotency-key":
		r.MessageId = text
	case "content-type":
		r.ContentType = text
	case "content-encoding":
		r.ContentEncoding = text
	case "rabbitmq-type":
		r.Type = text
	case "rabbitmq-app-id":
		r.AppId = text
	case "rabbitmq-correlation-id":
		r.CorrelationId = text
	case "rabbitmq-reply-to":
		r.ReplyTo, err = text, checkReplyTo(text)
	case "rabbitmq-priority":
		r.Priority, err = parsePriority(text)
	case "rabbitmq-timestamp":
		r.Timestamp, err = parseTimestamp(text, r.copied)
	case "rabbitmq-expiration":
		r.Expiration, err = parseExpiration(text)
	default:
		err = errors.New("is not a property that can be set: use RabbitMQ-Type, -App-Id, -Correlation-Id, -Reply-To, -Priority, -Timestamp or " +
			"-Expiration, or send your own header as RabbitMQ-Header-NAME")
	}
	return err
}

// applyAlternatives uses RabbitMQ-Message-Id and RabbitMQ-Content-Encoding where their counterparts leave room.
//
// A service that copies a delivery without its Idempotency-Key may publish several events, which must not share the delivery's ID.
// Where keys are generated, that also holds for one that copies only this header.
// One that changes Content-Type or Content-Encoding has a new body, which the delivery's encoding does not describe.
func (r *request) applyAlternatives(generatesKeys bool) error {
	if r.MessageId == "" && !r.copied && !generatesKeys {
		if len(r.messageID) > maxShortString {
			return fmt.Errorf("header rabbitmq-message-id: %w", errTooLong)
		}
		r.MessageId = r.messageID
	}
	if r.copied && r.encodingIsCelerys() {
		r.ContentEncoding = ""
	}
	if r.contentEncoding != "" && (r.ContentEncoding == "" && !r.copied || r.encodingAgrees()) {
		if len(r.contentEncoding) > maxShortString {
			return fmt.Errorf("header rabbitmq-content-encoding: %w", errTooLong)
		}
		r.ContentEncoding = r.contentEncoding
	}
	return nil
}

// encodingAgrees reports whether a message with RabbitMQ-Content-Encoding would be delivered with this Content-Type and Content-Encoding.
func (r *request) encodingAgrees() bool {
	plainType, _ := forward.SentContent(r.ContentType, "")
	typ, encoding := forward.SentContent(r.ContentType, r.contentEncoding)
	return typ == plainType && strings.EqualFold(encoding, r.ContentEncoding)
}

// encodingIsCelerys reports whether a delivery got its Content-Encoding from Celery's header, and not from the property.
func (r *request) encodingIsCelerys() bool {
	labels := map[string]string{"gzip": "application/x-gzip", "deflate": "application/x-gzip", "br": "application/x-brotli", "zstd": "application/zstd"}
	label, _ := r.Headers["compression"].(string)
	_, ofProperty := forward.SentContent(r.ContentType, r.contentEncoding)
	return label != "" && label == labels[r.ContentEncoding] && ofProperty == ""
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

// parseTimestamp takes a time before 1970 only from a delivery, whose publisher wrote a negative number.
func parseTimestamp(text string, copied bool) (time.Time, error) {
	if seconds, err := strconv.ParseUint(text, 10, 36); err == nil { // 36 bits exclude a time in milliseconds
		return time.Unix(int64(seconds), 0), nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil && (copied || t.Unix() >= 0) {
		return t, nil
	}
	return time.Time{}, errors.New("must be a time since 1970, as RFC 3339 or in seconds")
}

func parseExpiration(text string) (string, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > maxExpiration {
		return "", fmt.Errorf("must be a number of milliseconds from 0 to %d, such as 60000 for a minute", uint64(maxExpiration))
	}
	return strconv.FormatUint(n, 10), nil
}
