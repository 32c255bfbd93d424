package config

import (
	"errors"
	"fmt"
	"strings"

	"rabbitonce/dedup/id"
)

// Ordering is the setting ORDERING: which messages of a queue wait for each other. A message that waits for its next
// attempt keeps its place: the ones behind it wait too, here, and none of them takes the way through a wait queue. The
// zero value is none.
type Ordering struct {
	text string
	Keys id.Sources // where key:SOURCE looks
}

// ParseOrdering reads none, queue, or key:SOURCE with a place that DEDUP_ID_FROM knows.
func ParseOrdering(text string) (Ordering, error) {
	source, keyed := strings.CutPrefix(text, "key:")
	switch {
	case text == "none":
		return Ordering{}, nil
	case text == "queue":
		return Ordering{text: text}, nil
	case !keyed:
		return Ordering{}, fmt.Errorf("%q is no order: none, queue, or key:SOURCE, like key:header:customer", text)
	case strings.Contains(source, ","):
		return Ordering{}, errors.New("a key has one place: name one, without a comma")
	}
	keys := id.ParseSources(source)
	if problems := keys.Problems(); len(problems) > 0 {
		return Ordering{}, errors.New(problems[0])
	}
	return Ordering{text: text, Keys: keys}, nil
}

// EnvDecode implements envconfig's decoder.
func (o *Ordering) EnvDecode(value string) (err error) {
	*o, err = ParseOrdering(value)
	return err
}

// String is the setting as it is written.
func (o Ordering) String() string {
	if o.text == "" {
		return "none"
	}
	return o.text
}

// Enabled tells whether any order is kept.
func (o Ordering) Enabled() bool { return o.text != "" }

// strict tells whether all messages of the queue stand in one line.
func (o Ordering) Strict() bool { return o.text == "queue" }

// orderingAdvice says at start what an order needs that cannot be seen from here.
func (c *Queue) orderingAdvice() string {
	return fmt.Sprintf("ORDERING=%s of queue %s holds with one replica, or when the queue was declared with x-single-active-consumer; "+
		"messages wait unacknowledged for as long as the retries before them take: give the queue no delivery limit (RabbitMQ 4.0 to 4.2 have one by default) and the broker a consumer_timeout longer than that",
		c.Ordering, c.Name)
}
