package publishrequest

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/outbound"
)

// Why a message is refused, besides outbound.Invalid and outbound.TooLarge.
const (
	MissingKey outbound.Reason = "missing-key"
	NotAllowed outbound.Reason = "not-allowed"
)

// maxShortString limits AMQP's names and text properties. A longer one would close the whole connection.
const maxShortString = 255

var errTooLong = fmt.Errorf("has more than %d bytes: shorten it", maxShortString)

// Message returns a message that outbound can publish. exchange and key are not percent-encoded, and the names in header may have any
// letter case. After a failure the message is filled as far as it was valid, for logs and metrics.
func Message(cfg *config.Publish, exchange, key string, header http.Header, body []byte) (*outbound.Message, *outbound.Failure) {
	m := &outbound.Message{Exchange: exchange, Key: key}
	if failure := checkDestination(cfg.To, exchange, key); failure != nil {
		return m, failure
	}
	if err := readHeaders(header, m, cfg.GeneratesKeys()); err != nil {
		return m, outbound.Failf(outbound.Invalid, "%v", err)
	}
	if m.MessageId == "" && cfg.GeneratesKeys() {
		m.MessageId = rand.Text()
	}
	if failure := checkID(m.MessageId); failure != nil {
		return m, failure
	}
	m.Body = body
	return m, CheckSize(cfg, int64(len(body)))
}

// CheckSize refuses a body of this many bytes. It lets a caller refuse a body that it has not read.
func CheckSize(cfg *config.Publish, size int64) *outbound.Failure {
	if size > cfg.MaxBody {
		return outbound.Failf(outbound.TooLarge, "the body has more than %d bytes: send less, or raise PUBLISH_MAX_BODY", cfg.MaxBody)
	}
	return nil
}

func checkDestination(targets config.PublishTargets, exchange, key string) *outbound.Failure {
	switch {
	case exchange == "":
		return outbound.Failf(outbound.Invalid, "the exchange is missing: write the default exchange as amq.default")
	case max(len(exchange), len(key)) > maxShortString || !utf8.ValidString(key):
		return outbound.Failf(outbound.Invalid, "exchange and routing key must be UTF-8 of at most %d bytes each", maxShortString)
	case targets.Allow(exchange, key):
		return nil
	case exchange == config.DefaultExchange && strings.HasPrefix(key, config.BrokerNamedPrefix):
		return outbound.Failf(NotAllowed, "PUBLISH_TO does not list the queue %q: to allow replies, add amq.default/amq.*", key)
	}
	return outbound.Failf(NotAllowed, "PUBLISH_TO does not list the exchange %q with the key %q", exchange, key)
}

// checkID refuses what a consuming rabbitonce would count as missing.
func checkID(value string) *outbound.Failure {
	const remedy = "send an Idempotency-Key that names the event, such as order-17-created"
	switch {
	case value == "":
		return outbound.Failf(MissingKey, remedy)
	case id.IsMissing(value):
		return outbound.Failf(MissingKey, "the key is blank or stands for an unset value, like undefined or null: "+remedy)
	}
	return nil
}

// shortID replaces an ID that message_id cannot hold by its digest. A delivery's key can come from a header or the body, and be longer.
func shortID(value string) string {
	if len(value) <= maxShortString {
		return value
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(value)))
}
