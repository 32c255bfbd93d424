//go:build e2e && linux

package standardports

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// The broker serves AMQP on these hosts too, but not its management API.
const (
	closedHost   = "127.0.0.2"
	silentHost   = "127.0.0.3"
	strangerHost = "127.0.0.4"
)

// authority has signed the broker's certificate.
var authority *testkit.Authority

func TestMain(m *testing.M) {
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(m *testing.M) (err error) {
	if err := testkit.Isolate(); err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "rabbitonce-certificates-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	broker, err := brokerOptions(dir)
	if err != nil {
		return err
	}
	if code := fixture.Shared.Around(m, testkit.ServersOptions{Broker: broker}).Run(); code != 0 {
		return fmt.Errorf("the tests ended with code %d", code)
	}
	return nil
}

// brokerOptions writes the broker's certificates to dir.
func brokerOptions(dir string) (options testkit.BrokerOptions, err error) {
	if err := os.Chmod(dir, 0o755); err != nil { // the broker runs as another user
		return options, err
	}
	authority, err = testkit.NewAuthority(dir, "ours")
	if err != nil {
		return options, err
	}
	server, err := authority.Issue(testkit.Holder{Name: "server"})
	if err != nil {
		return options, err
	}

	config := []string{"listeners.ssl.1 = 127.0.0.1:5671", "management.ssl.ip = 127.0.0.1", "management.ssl.port = 15671"}
	for _, section := range []string{"ssl_options", "management.ssl"} {
		config = append(config,
			section+".cacertfile = "+authority.File, section+".certfile = "+server.File, section+".keyfile = "+server.KeyFile)
	}
	for i, host := range []string{closedHost, silentHost, strangerHost} {
		config = append(config, fmt.Sprintf("listeners.tcp.%d = %s:5672", i+2, host))
	}
	return testkit.BrokerOptions{Port: 5672, Management: true, ManagementPort: 15672, Config: config}, nil
}

func deploy(t *testing.T, behaviour testkit.Behaviour) *fixture.Deployment {
	t.Helper()
	t.Parallel()

	return fixture.Deploy(t, fixture.Shared.Servers, behaviour)
}
