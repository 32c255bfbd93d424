package testkit

import (
	"sync"
	"time"

	"rabbitonce/forward"
)

// defaultClient sends nothing.
var defaultClient = sync.OnceValue(func() *forward.Client {
	cfg := forward.Config{URL: "http://service.invalid/", Timeout: time.Minute, Concurrency: 1, OnUnknown: forward.UnknownRetry}
	client, err := forward.New(cfg, "orders")
	if err != nil {
		panic(err)
	}
	return client
})

// OutcomeOf returns what a status means from a handler with an inbox.
func OutcomeOf(status int) forward.Outcome { return defaultClient().OutcomeOf(status) }
