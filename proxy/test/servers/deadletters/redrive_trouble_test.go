//go:build e2e

package deadletters

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: an interruption that loses a dead letter, leaves one unacknowledged, or is not reported.
func TestRedriveInterrupted(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	all := fixture.IDs("a", 100)
	d.PublishDeadLetters(all...)
	d.PlantDeadLetters(fixture.NewDeadLetter("another", "x", nil))
	command := startRedrive(d, nil, "--rate", "20")
	d.Until("some are put back", func() (bool, error) {
		ready, _, err := d.Client.Depth(d.Queue)
		return ready >= 3, err
	})
	d.Must(command.Term())
	command.Exits(1)
	for _, words := range []string{"interrupted: nothing is lost", "looked at: "} {
		command.WaitLine(func(l testkit.LogLine) bool { return strings.Contains(l.Text, words) })
	}
	messages := d.Drain(d.Queue)
	if len(messages) < 3 || len(messages) > 99 {
		t.Errorf("%d put back", len(messages))
	}
	wantQueueHolds(d, d.Dead, append(all[len(messages):], "x")...)
}

// Catches: a failure without a helpful report; a queue declared as a side effect; a dead letter lost in it.
func TestRedriveRefused(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.PublishDeadLetters("a")
	for _, tt := range []struct {
		name     string
		args     []string // QUEUE is the deployment's
		settings fixture.Env
		arrange  func() error
		code     int
		words    string
	}{
		{name: "another queue", args: []string{"nobodys"}, code: 2, words: `"nobodys" is not in QUEUES (`},
		{name: "a reason", args: []string{"QUEUE", "--reason", "tired"}, code: 2, words: `there is no reason "tired": rejected, `},
		{name: "a limit", args: []string{"QUEUE", "--limit", "-1"}, code: 2, words: "--limit"},
		{name: "a rate", args: []string{"QUEUE", "--rate", "-1"}, code: 2, words: "--rate"},
		{name: "no queue", code: 2, words: "takes 1 argument"},
		{name: "settings", args: []string{"QUEUE"}, settings: fixture.Env{"FORWARD_URL": ""}, code: 2, words: "FORWARD_URL"},
		{name: "no broker", args: []string{"QUEUE"}, settings: fixture.Env{"RABBITMQ_URL": d.Broker.URLVia(fixture.Shared.ClosedAddr)}, code: 1, words: "connection refused"},
		{name: "no login", args: []string{"QUEUE"}, settings: fixture.Env{"RABBITMQ_PASSWORD": "wrong"}, code: 1, words: "check RABBITMQ_URL"},
		{name: "no dead-letter queue", args: []string{"QUEUE"}, settings: fixture.Env{"DEADLETTER_QUEUE": "{queue}.none"}, code: 1, words: ".none does not exist"},
		{name: "a full queue", args: []string{"QUEUE"}, code: 1, words: "length limit", arrange: func() error {
			return errors.Join(d.Client.Delete(d.Queue),
				d.Client.DeclareClassic(d.Queue, amqp.Table{"x-max-length": int32(0), "x-overflow": "reject-publish"}))
		}},
		{name: "no source queue", args: []string{"QUEUE"}, code: 1, words: "does not exist: create it first", arrange: func() error {
			return d.Client.Delete(d.Queue)
		}},
	} {
		if tt.arrange != nil {
			d.Must(tt.arrange())
		}
		for i, arg := range tt.args {
			tt.args[i] = strings.ReplaceAll(arg, "QUEUE", d.Queue)
		}
		got := d.RedriveWith(tt.settings, tt.args...)
		if got.Code != tt.code || !strings.Contains(got.Notes, tt.words) {
			t.Errorf("%s: exit code %d, want %d and %q", tt.name, got.Code, tt.code, tt.words)
		}
	}
	if there, err := d.Client.Exists(d.Queue); there || err != nil {
		t.Errorf("the source queue was declared (%v)", err)
	}
	wantQueueHolds(d, d.Dead, "a")
}

// Catches: a missing permission reported without the broker's error message, which names it.
func TestRedriveWithoutPermission(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.PublishDeadLetters("a")
	for name, tt := range map[string]struct{ write, read, words string }{
		"to read the letters":     {write: ".*", read: "^none$", words: ": read ^"},
		"to publish to the queue": {write: "^none$", read: ".*", words: ": write ^"},
	} {
		user := "user-" + strconv.FormatInt(time.Now().UnixNano(), 10)
		_, err := d.Broker.Ctl(d.Ctx, "add_user", user, "secret")
		d.Must(err)
		_, err = d.Broker.Ctl(d.Ctx, "set_permissions", user, "^none$", tt.write, tt.read)
		d.Must(err)
		got := d.RedriveWith(fixture.Env{"RABBITMQ_USERNAME": user, "RABBITMQ_PASSWORD": "secret"}, d.Queue)
		readPattern := fixture.Submatch(t, got.Notes, `set_permissions .* '(.*)'`)
		granted := regexp.MustCompile(readPattern).MatchString(d.Dead)
		if got.Code != 1 || !granted || !strings.Contains(got.Notes, tt.words) || strings.Contains(got.Notes, "secret") {
			t.Errorf("without permission %s: exit code %d", name, got.Code)
		}
	}
	wantQueueHolds(d, d.Dead, "a")
}

// Catches: an acknowledgement before the confirm (a kill would lose the dead letter), and a copy in both queues that is executed
// twice.
func TestRedriveKilled(t *testing.T) {
	t.Parallel()
	for name, copies := range map[string]int{"before the publish": 1, "before the confirm": 2, "before the ack": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			d.PublishDeadLetters("a")
			proxies := d.NewProxies()
			atPublish := proxies.AMQP.Barrier(testkit.ToServer, testkit.BasicPublish(d.Queue))
			command := startRedrive(d, proxies.Env)

			barrier := atPublish
			if name != "before the publish" {
				d.Must(atPublish.Wait(d.Ctx)) // earlier confirms belong to the test for an alarm

				way := testkit.ToServer
				if name == "before the confirm" {
					way = testkit.ToClient
				}
				barrier = proxies.AMQP.Barrier(way, testkit.BasicAck())
				atPublish.Release()
			}
			command.KillAt(barrier)

			d.WaitDepth(d.Dead, 1)
			d.WantPutBack(1)
			d.WaitDepth(d.Queue, copies)
			d.Start()
			d.Answered("a")
			d.Settled()
			d.Once("a")
			d.NoDeadLetters()
		})
	}
}
