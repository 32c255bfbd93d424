// Command servers runs a throwaway RabbitMQ and a throwaway Redis where people expect them, for trying things by hand, until it
// is interrupted. `make servers` runs it; docs/quickstart.md begins with it.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Where clients look for them when nobody says otherwise.
const (
	brokerPort     = 5672
	managementPort = 15672
	storePort      = 6379
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := run(ctx); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	fmt.Println("starting RabbitMQ and Redis, some ten seconds ...")
	var starting sync.WaitGroup
	var broker *testkit.Broker
	var store *testkit.Redis
	var brokerErr, storeErr error
	starting.Go(func() {
		broker, brokerErr = testkit.StartBroker(ctx, testkit.BrokerOptions{
			Port: brokerPort, Plugins: []string{"rabbitmq_management"},
			Config: []string{"management.tcp.ip = 127.0.0.1", fmt.Sprintf("management.tcp.port = %d", managementPort)},
		})
	})
	starting.Go(func() { store, storeErr = testkit.StartRedis(ctx, testkit.RedisOptions{Port: storePort}) })
	starting.Wait()
	err := errors.Join(brokerErr, storeErr)
	if ctx.Err() != nil {
		err = nil // interrupted, and no failure
	} else if err == nil {
		fmt.Printf(`ready:
  RabbitMQ  %s
            management page http://127.0.0.1:%d/ (guest, guest)
  Redis     %s
Ctrl-C ends both, and deletes what is in them.
`, broker.URL, managementPort, store.URL)
		<-ctx.Done()
	}
	if broker != nil {
		err = errors.Join(err, broker.Close())
	}
	if store != nil {
		err = errors.Join(err, store.Close())
	}
	return err
}
