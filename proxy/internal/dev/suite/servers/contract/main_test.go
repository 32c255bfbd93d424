//go:build e2e

package contract

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/testkit"

	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"
)

// shared is what all tests use. TestMain fills it, and nothing changes it afterwards.
var shared struct {
	testkit.Servers
	client     *testkit.Client // an administrator's, on the vhost /
	store      *redis.Client
	authority  *testkit.Authority // has signed the broker's certificate, and the broker trusts it
	closedAddr string             // refuses connections
}

// unknownHost fails to resolve without a query.
const unknownHost = "no..such.host"

func TestMain(m *testing.M) {
	openapi3filter.RegisterBodyDecoder(jsonLines, openapi3filter.JSONBodyDecoder) // it gets one line at a time

	// Nearly all of a test's time is waiting. A -parallel on the command line wins.
	if err := errors.Join(flag.Set("test.parallel", "6"), run(m), goleak.Find()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(m *testing.M) (err error) {
	dir, err := os.MkdirTemp("", "rabbitonce-contract-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	options, err := brokerOptions(dir)
	if err != nil {
		return err
	}
	var release func()
	if shared.closedAddr, release, err = testkit.ReserveAddr(); err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute)
	defer cancel()
	store := testkit.RedisOptions{Args: []string{"--appendfsync", "no"}}
	if err := shared.Start(ctx, testkit.ServersOptions{Race: testkit.RaceEnabled, Broker: options, Redis: store}); err != nil {
		return err
	}
	open := redis.NewClient(&redis.Options{Addr: shared.Redis.Addr}) // Valkey 8.1 cannot parse this password as an argument
	if err := errors.Join(open.ConfigSet(ctx, "requirepass", password).Err(), open.Close()); err != nil {
		return errors.Join(err, shared.Close())
	}
	shared.store = redis.NewClient(&redis.Options{Addr: shared.Redis.Addr, Password: password, PoolSize: 4})
	if shared.client, err = testkit.Dial(shared.Broker.URL); err == nil {
		m.Run()
		err = shared.client.Close()
	}
	return errors.Join(err, shared.store.Close(), shared.Close())
}

// brokerOptions add the users, and a TLS port that wants a client certificate and takes it for a login.
func brokerOptions(dir string) (options testkit.BrokerOptions, err error) {
	if shared.authority, err = testkit.NewAuthority(dir, "ours"); err != nil {
		return options, err
	}
	server, err := shared.authority.Issue(testkit.Holder{Name: "server", Hosts: []string{"rabbit.example.com"}})
	file := filepath.Join(dir, "definitions.json")
	return testkit.BrokerOptions{
		TLS: true, Plugins: []string{"rabbitmq_auth_mechanism_ssl"},
		Config: []string{
			"load_definitions = " + file,
			"auth_mechanisms.1 = EXTERNAL", "auth_mechanisms.2 = PLAIN", "ssl_cert_login_from = common_name",
			"ssl_options.cacertfile = " + shared.authority.File, "ssl_options.certfile = " + server.File, "ssl_options.keyfile = " + server.KeyFile,
			"ssl_options.verify = verify_peer", "ssl_options.fail_if_no_peer_cert = true",
		},
	}, errors.Join(err, writeDefinitions(file), os.Chmod(dir, 0o755)) // the broker runs as another user
}
