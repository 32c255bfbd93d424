//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// stand is a deployment with this suite's helpers.
type stand struct{ *fixture.Deployment }

// replica is a running program with this suite's helpers.
type replica struct {
	*fixture.Replica
	stand *stand
}

type env = fixture.Env

// newStand returns a stand on the shared servers. A nil behaviour answers 200.
func newStand(t *testing.T, behaviour testkit.Behaviour) *stand {
	t.Helper()
	return newStandOn(t, shared.Broker, shared.Redis, behaviour)
}

func newStandOn(t *testing.T, broker *testkit.Broker, redis *testkit.Redis, behaviour testkit.Behaviour) *stand {
	t.Helper()
	d := fixture.Deploy(t, testkit.Servers{Broker: broker, Redis: redis, Binary: shared.Binary}, behaviour)
	if broker == shared.Broker {
		d.DeleteQueuesAtEnd()
	}
	return &stand{d}
}

// ownBroker is a broker that no other test uses.
func ownBroker(t *testing.T, options testkit.BrokerOptions) *testkit.Broker {
	t.Helper()
	test := fixture.New(t)
	broker, err := testkit.StartBroker(test.Ctx, options)
	test.Must(err)
	test.CloseAtEnd(broker)
	return broker
}

// start starts a replica. Later settings win over earlier ones.
func (s *stand) start(settings ...env) *replica {
	s.Helper()
	return s.startBinary(s.Binary, settings...)
}

// startBinary turns the brake off, because most tests let messages fail before any succeeds.
func (s *stand) startBinary(binary *testkit.Binary, settings ...env) *replica {
	s.Helper()
	own := env{"LOG_LEVEL": "debug", "FORWARD_BRAKE_AFTER": "0"}
	return &replica{s.Launch(binary, s.Settings(append([]env{own}, settings...)...)), s}
}

// brokerVersion is that of all brokers of this run: 403 for 4.3.
func brokerVersion(t *testing.T) int {
	t.Helper()
	version, err := shared.Broker.Version()
	must.Succeed(t, err)
	return broker.VersionNumber(strings.TrimPrefix(version, "RabbitMQ "))
}
