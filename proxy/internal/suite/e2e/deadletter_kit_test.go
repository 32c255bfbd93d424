package e2e

import (
	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"
)

// story checks the failure details of a dead letter and returns the dead letter.
func (s *stand) story(l amqp.Delivery, want map[string]any) {
	s.Helper()
	got := map[string]any{}
	for name := range want {
		got[name] = l.Headers["x-rabbitonce-"+name]
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.Errorf("the letter of %s tells another story (-want +got):\n%s", l.MessageId, diff)
	}
	for _, name := range []string{"first-seen", "dead-at", "dead-id"} {
		if text, _ := l.Headers["x-rabbitonce-"+name].(string); text == "" {
			s.Errorf("the letter of %s has no %s", l.MessageId, name)
		}
	}
}
