package id_test

import (
	"fmt"
	"log"

	"rabbitonce/dedup/id"
)

// The first source that has a value gives the ID.
func Example() {
	sources := id.ParseSources("message-id,json:/order")
	if problems := sources.Problems(); len(problems) > 0 {
		log.Fatal(problems)
	}

	message := id.Envelope{Body: []byte(`{"order": "A-17"}`)}
	found, ok := sources.Identify(message)
	if !ok {
		log.Fatal("the message has no ID")
	}

	fmt.Println(found.Value)                     // A-17
	fmt.Println(id.Key("shop", "orders", found)) // shop:orders%from=json%3A/order:A-17

	// Output:
	// A-17
	// shop:orders%from=json%3A/order:A-17
}
