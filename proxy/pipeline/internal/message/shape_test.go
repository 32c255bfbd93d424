package message

import (
	"strings"
	"testing"

	"rabbitonce/proxy/broker"
)

func TestShape(t *testing.T) {
	const order = `{"id":"a","amount":5,"items":[{"sku":"x"}],"paid":true}`
	with := func(from, to string) broker.Delivery {
		return broker.Delivery{RoutingKey: "order.7.paid", Body: []byte(strings.Replace(order, from, to, 1))}
	}
	shapeOf := func(d broker.Delivery) uint64 { return (&Message{Delivery: &d}).Shape() }
	for name, c := range map[string]struct {
		d    broker.Delivery
		same bool
	}{
		"other values":       {with(`"a","amount":5`, `"bc","amount":0.5`), true},
		"other order":        {with(`"id":"a","amount":5`, `"amount": 5, "id": "a"`), true},
		"more items":         {with(`{"sku":"x"}`, `{"sku":"x"},{"sku":"y"}`), true},
		"an ID in the key":   {broker.Delivery{RoutingKey: "order.123.paid", Body: []byte(order)}, true},
		"a field is missing": {with(`"amount":5,`, ""), false},
		"null":               {with("5", "null"), false},
		"a number as text":   {with("5", `"5"`), false},
		"negative":           {with("5", "-5"), false},
		"empty":              {with(`"a"`, `""`), false},
		"a later item":       {with(`{"sku":"x"}`, `{"sku":"x"},{"sku":null}`), false},
		"not JSON":           {with("{", "<"), false},
		"deeply nested":      {with("5", strings.Repeat("[", 9000)+strings.Repeat("]", 9000)), false},
		"another key":        {broker.Delivery{RoutingKey: "order.7.refunded", Body: []byte(order)}, false},
		"another type":       {broker.Delivery{RoutingKey: "order.7.paid", Type: "v2", Body: []byte(order)}, false},
	} {
		if same := shapeOf(c.d) == shapeOf(with("", "")); same != c.same {
			t.Errorf("%s: same shape %t, want %t", name, same, c.same)
		}
	}
}
