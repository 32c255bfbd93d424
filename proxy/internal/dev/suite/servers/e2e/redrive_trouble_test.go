//go:build e2e

package e2e

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: an interruption that loses a dead letter, leaves one unacknowledged, or is not reported.
func TestRedriveInterrupted(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	all := fixture.IDs("a", 100)
	s.publishLetters(all...)
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, deadLetter("another", "x", nil)))
	command := s.startRedrive(nil, "--rate", "20")
	s.Until("some are put back", func() (bool, error) {
		ready, _, err := s.Client.Depth(s.Queue)
		return ready >= 3, err
	})
	s.Must(command.Term())
	command.Exits(1)
	for _, words := range []string{"interrupted: nothing is lost", "looked at: "} {
		command.WaitLine(func(l testkit.LogLine) bool { return strings.Contains(l.Text, words) })
	}
	messages := s.Drain(s.Queue)
	if len(messages) < 3 || len(messages) > 99 {
		t.Errorf("%d put back", len(messages))
	}
	s.contains(s.Dead, append(all[len(messages):], "x")...)
}

// Catches: a failure without a helpful report; a queue declared as a side effect; a dead letter lost in it.
func TestRedriveRefused(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.publishLetters("a")
	for _, tt := range []struct {
		name     string
		args     []string // QUEUE is the stand's
		settings env
		arrange  func() error
		code     int
		words    string
	}{
		{name: "another queue", args: []string{"nobodys"}, code: 2, words: `"nobodys" is not in QUEUES (`},
		{name: "a reason", args: []string{"QUEUE", "--reason", "tired"}, code: 2, words: `there is no reason "tired": rejected, `},
		{name: "a limit", args: []string{"QUEUE", "--limit", "-1"}, code: 2, words: "--limit"},
		{name: "a rate", args: []string{"QUEUE", "--rate", "-1"}, code: 2, words: "--rate"},
		{name: "no queue", code: 2, words: "takes 1 argument"},
		{name: "settings", args: []string{"QUEUE"}, settings: env{"FORWARD_URL": ""}, code: 2, words: "FORWARD_URL"},
		{name: "no broker", args: []string{"QUEUE"}, settings: env{"RABBITMQ_URL": "amqp://guest:guest@127.0.0.1:1/"}, code: 1, words: "connection refused"},
		{name: "no login", args: []string{"QUEUE"}, settings: env{"RABBITMQ_PASSWORD": "wrong"}, code: 1, words: "check RABBITMQ_URL"},
		{name: "no dead-letter queue", args: []string{"QUEUE"}, settings: env{"DEADLETTER_QUEUE": "{queue}.none"}, code: 1, words: ".none does not exist"},
		{name: "a full queue", args: []string{"QUEUE"}, code: 1, words: "length limit", arrange: func() error {
			return errors.Join(s.Client.Delete(s.Queue),
				s.Client.DeclareClassic(s.Queue, amqp.Table{"x-max-length": int32(0), "x-overflow": "reject-publish"}))
		}},
		{name: "no source queue", args: []string{"QUEUE"}, code: 1, words: "does not exist: create it first", arrange: func() error {
			return s.Client.Delete(s.Queue)
		}},
	} {
		if tt.arrange != nil {
			s.Must(tt.arrange())
		}
		for i, arg := range tt.args {
			tt.args[i] = strings.ReplaceAll(arg, "QUEUE", s.Queue)
		}
		got := s.redriveWith(tt.settings, tt.args...)
		if got.code != tt.code || !strings.Contains(got.notes, tt.words) {
			t.Errorf("%s: exit code %d, want %d and %q", tt.name, got.code, tt.code, tt.words)
		}
	}
	if there, err := s.Client.Exists(s.Queue); there || err != nil {
		t.Errorf("the source queue was declared (%v)", err)
	}
	s.contains(s.Dead, "a")
}

// Catches: a missing permission reported without the broker's error message, which names it.
func TestRedriveWithoutPermission(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.publishLetters("a")
	for name, tt := range map[string]struct{ write, read, words string }{
		"to read the letters":     {write: ".*", read: "^none$", words: ": read ^"},
		"to publish to the queue": {write: "^none$", read: ".*", words: ": write ^"},
	} {
		user := "user-" + strconv.FormatInt(time.Now().UnixNano(), 10)
		_, err := s.Broker.Ctl(s.Ctx, "add_user", user, "secret")
		s.Must(err)
		_, err = s.Broker.Ctl(s.Ctx, "set_permissions", user, "^none$", tt.write, tt.read)
		s.Must(err)
		got := s.redriveWith(env{"RABBITMQ_USERNAME": user, "RABBITMQ_PASSWORD": "secret"}, s.Queue)
		granted := strings.Contains(got.notes, "set_permissions") && strings.HasSuffix(strings.TrimSpace(got.notes), regexp.QuoteMeta(s.Dead)+")$'")
		if got.code != 1 || !granted || !strings.Contains(got.notes, tt.words) || strings.Contains(got.notes, "secret") {
			t.Errorf("without permission %s: exit code %d", name, got.code)
		}
	}
	s.contains(s.Dead, "a")
}

// Catches: an acknowledgement before the confirm (a kill would lose the dead letter), and a copy in both queues that is executed
// twice.
func TestRedriveKilled(t *testing.T) {
	t.Parallel()
	for name, copies := range map[string]int{"before the publish": 1, "before the confirm": 2, "before the ack": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			s.publishLetters("a")
			proxies := s.NewProxies()
			atPublish := proxies.AMQP.Barrier(testkit.ToServer, testkit.BasicPublish(s.Queue))
			command := s.startRedrive(proxies.Env)

			barrier := atPublish
			if name != "before the publish" {
				s.Must(atPublish.Wait(s.Ctx)) // earlier confirms belong to the test for an alarm

				way := testkit.ToServer
				if name == "before the confirm" {
					way = testkit.ToClient
				}
				barrier = proxies.AMQP.Barrier(way, testkit.BasicAck())
				atPublish.Release()
			}
			command.KillAt(barrier)

			s.holdsReady(s.Dead, 1)
			s.putBack(1)
			s.holdsReady(s.Queue, copies)
			s.start()
			s.Answered("a")
			s.Settled()
			s.Once("a")
			s.NoDeadLetters()
		})
	}
}
