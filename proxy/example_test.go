package proxy_test

import (
	"context"
	"fmt"
	"io"
	"os"

	"rabbitonce/proxy"
)

// Execute is the whole program. Without arguments, it consumes the configured queues until the context ends.
func ExampleExecute() {
	code := proxy.Execute(context.Background(), "1.2.3", []string{"version"}, os.Environ(), io.Discard, os.Stderr)

	fmt.Println("exit code", code)
	// Output: exit code 0
}

// This example needs a broker, a store and a service, so it is only compiled.
func Example() {
	settings := []string{
		"RABBITMQ_URL=amqp://guest:guest@127.0.0.1:5672/",
		"REDIS_URL=redis://127.0.0.1:6379/0",
		"QUEUES=orders",
		"FORWARD_URL=http://127.0.0.1:8080/orders",
		"FORWARD_STATUS_DONE=204",
	}

	exitCode := proxy.Execute(context.Background(), "1.2.3", []string{"run"}, settings, os.Stdout, os.Stderr)
	os.Exit(exitCode)
}
