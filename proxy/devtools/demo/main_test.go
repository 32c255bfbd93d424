package main

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"rabbitonce/proxy/test/kit/must"
)

// TestMain lets this binary play the plain consumer, which the demo starts from its own executable.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == consumeCommand {
		os.Exit(command(os.Args[1:], os.Stdout))
	}
	goleak.VerifyTestMain(m)
}

func TestUnreachableBrokerIsSaid(t *testing.T) {
	var out bytes.Buffer
	_, err := run(t.Context(), options{brokerURL: "amqp://user:secret@127.0.0.1:1/", redisURL: "redis://127.0.0.1:1/0", out: &out})
	must.Contain(t, fmt.Sprint(err), "RABBITMQ_URL: ", "REDIS_URL: ")
	must.Omit(t, out.String()+fmt.Sprint(err), "secret")
}
