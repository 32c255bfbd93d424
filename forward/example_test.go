package forward_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"rabbitonce/forward"
)

// Only 204 is a success. A 200 leaves open whether the work was done.
func Example() {
	for _, status := range []int{http.StatusNoContent, http.StatusOK} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		sendOrder(service.URL)
		service.Close()
	}

	// Output:
	// 204 done true
	// 200 unknown false
}

func sendOrder(serviceURL string) {
	config := forward.Config{
		URL:         serviceURL, // such as http://127.0.0.1:8080/orders
		Timeout:     30 * time.Second,
		Concurrency: 1,
		OnUnknown:   forward.UnknownRetry,
	}
	if err := config.StatusDone.EnvDecode("204"); err != nil {
		log.Fatal(err)
	}

	client, err := forward.New(config, "orders")
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	request := &forward.Request{
		IdempotencyKey: "order-17",
		Attempt:        1,
		ContentType:    "application/json",
		Body:           []byte(`{"amount": 2490}`),
	}
	result := client.Post(context.Background(), request)

	fmt.Println(result.Status, result.Outcome, result.Outcome == forward.Done)
}

// A service asks for the message later.
func ExampleClient_Post() {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "30")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer service.Close()

	config := forward.Config{URL: service.URL, Timeout: time.Minute, Concurrency: 1, OnUnknown: forward.UnknownRetry}
	client, err := forward.New(config, "orders")
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	request := &forward.Request{IdempotencyKey: "order-17", Attempt: 1, Body: []byte(`{"amount": 2490}`)}
	result := client.Post(context.Background(), request)

	fmt.Println(result.Outcome, result.RetryAfter)
	// Output: defer 30s
}
