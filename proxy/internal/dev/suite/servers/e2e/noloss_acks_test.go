//go:build e2e

package e2e

import (
	"errors"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

func TestNoLossByAutomaticAcksGoesUnreported(t *testing.T) {
	t.Parallel()
	withStatistics := ownBroker(t, testkit.BrokerOptions{Management: true})
	s := newStandOn(t, withStatistics, shared.Redis, nil)

	// The consumers belong to another user than the one that asks the API.
	s.ctl("add_user", "reader", "secret")
	s.ctl("set_user_tags", "reader", "management")
	s.ctl("set_permissions", "reader", "^$", "^$", "^$")

	classic, quorum, sound := s.Queue+".classic", s.Queue+".quorum", s.Queue+".sound"
	s.Must(s.Client.DeclareClassic(classic, nil))
	s.Must(s.Client.DeclareQuorum(quorum, nil))
	s.Declare(sound)

	connection, err := testkit.Connect(s.Broker.URL)
	s.Must(err)
	s.CloseAtEnd(connection)
	channel, err := connection.Channel()
	s.Must(err)

	consume := func(automaticAcks bool, queues ...string) {
		for _, queue := range queues {
			_, err := channel.Consume(queue, "", automaticAcks, false, false, false, nil)
			s.Must(err)
		}
	}
	consume(false, sound, classic, quorum)
	consume(true, classic, quorum)

	settings := env{
		"QUEUES":                  strings.Join([]string{classic, quorum, sound}, ","),
		"RABBITMQ_MANAGEMENT_URL": strings.Replace(s.Broker.ManagementURL, "//", "//reader:secret@", 1),
	}
	var check commanded
	s.UntilEvery(fixture.SlowPoll, "the broker's statistics show the consumers", func() (bool, error) {
		check = s.run(settings, "check", "--timeout", "1m")
		return strings.Count(check.out, "1 consumer(s) use automatic acks") >= 2, errors.New(check.out)
	})

	must.Contain(t, check.out, "warn  consumers of "+classic, "warn  consumers of "+quorum)
	must.Omit(t, check.out, "consumers of "+sound)
	must.Equal(t, "exit code", 0, check.code)
}
