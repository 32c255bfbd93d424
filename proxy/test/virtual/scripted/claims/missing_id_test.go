package claims

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const idSources = "DEDUP_ID_FROM=message-id,header:x-id,json:/id"

// messagesWithoutID are messages in which idSources finds no ID. Each has a body of its own.
func messagesWithoutID() []amqp.Publishing {
	var messages []amqp.Publishing
	add := func(id string, headers amqp.Table, body string) {
		body = fmt.Sprintf(body, len(messages))
		messages = append(messages, amqp.Publishing{MessageId: id, Headers: headers, Body: []byte(body)})
	}
	for _, id := range []string{"", " ", " \t\r\n", "\x00", "\x00\x00 "} {
		add(id, nil, "message-id %d")
		add("", amqp.Table{"x-id": id}, "header %d")
		add("", amqp.Table{"x-id": []byte(id)}, "header of bytes %d")
	}
	for _, value := range []any{nil, int32(0), int64(0), false, true, 1.5, float32(0), []any{"a"}, amqp.Table{"a": "b"}, time.Unix(1, 0), amqp.Decimal{Value: 7}} {
		add("", amqp.Table{"x-id": value}, "header %d")
	}
	add("", amqp.Table{"X-ID": "other-case", "x-identity": "other-name"}, "another header %d")
	for _, member := range []string{
		`"other": 1`, `"id": 0`, `"id": null`, `"id": ""`, `"id": "  "`, `"id": "\u0000"`, `"id": false`, `"id": true`, `"id": {}`, `"id": []`,
		`"id": ["a"]`, `"ID": "other-case"`, `"id": "twice", "id": "twice"`, `"nested": {"id": "deeper"}`,
	} {
		add("", nil, `{"n": %d, `+member+`}`)
	}
	add("", nil, "not JSON %d: {\"id\": \"a\"}")
	add("", nil, `{"id": "cut short %d"`)
	add("", nil, "[%d]")
	return messages
}

func TestMessagesWithoutAnIDBecomeDeadLetters(t *testing.T) {
	var written []string
	options := world.Options{Written: func(change dedup.Written) { written = append(written, change.Key) }}
	world.Run(t, options, func(_ *testing.T, w *world.World) {
		w.Start("first", idSources, "FORWARD_BRAKE_AFTER=0")
		story.Deliver(w, append(messagesWithoutID(), messagesWithoutID()...)...)
		w.Close()
		isOwn := func(key string) bool {
			return strings.Contains(key, "%from=probe:") || strings.Contains(key, ":%marker:")
		}
		w.Want("records of messages", slices.DeleteFunc(written, isOwn), []string{})
		copies := map[string]int{}
		for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
			copies[string(m.Body)]++
			story.WantAddedHeaders(w, m, amqp.Table{"reason": "missing-id", "attempts": int64(0), "dead-id": nil, "status": nil, "response": nil})
		}
		for _, m := range messagesWithoutID() {
			w.Want("dead letters of "+string(m.Body), copies[string(m.Body)], 2)
		}
		w.WantRequests()
		w.WantSettled()
	})
}

func TestMessagesWithoutAnIDAreHashedOrForwardedOnRequest(t *testing.T) {
	for policy, want := range map[string]struct{ Requests, KeyLength, Flagged int }{"hash": {1, 64, 0}, "forward": {2, 0, 2}} {
		t.Run(policy, func(t *testing.T) {
			story.RunUnbraked(t, []string{idSources, "DEDUP_ON_MISSING_ID=" + policy}, func(w *world.World, _ *world.Replica) {
				story.Deliver(w, append(messagesWithoutID(), messagesWithoutID()...)...)
				for _, m := range messagesWithoutID() {
					var got struct{ Requests, KeyLength, Flagged int }
					for _, r := range w.Requests() {
						if r.Body == string(m.Body) && r.Attempt == 1 {
							got.Requests, got.KeyLength = got.Requests+1, len(r.ID)
							got.Flagged += len(r.Header["Delivery-Outcome-Unknown"])
						}
					}
					w.Want(policy+" of "+string(m.Body), got, want)
				}
				w.WantFinished()
			})
		})
	}
}

// A value such as "undefined" stands for no ID. It is logged once as an ID and once as an ordering key.
func TestPlaceholderValuesAreNoIDs(t *testing.T) {
	const zero = "00000000-0000-0000-0000-000000000000"
	values := []string{zero, "{" + zero + "}", "URN:UUID:" + zero, strings.Repeat("0", 32), "undefined", "NULL", "None", "nil", "NaN", "[object Object]"}
	for policy, outcome := range map[string]string{"deadletter": "dead_letter", "hash": "done"} {
		t.Run(policy, func(t *testing.T) {
			settings := []string{idSources, "DEDUP_ON_MISSING_ID=" + policy, "ORDERING=key:header:x-id", world.RetryUnknown}

			story.RunUnbraked(t, settings, func(w *world.World, r *world.Replica) {
				for _, v := range values {
					for n := range 2 {
						story.Deliver(w, amqp.Publishing{MessageId: v, Headers: amqp.Table{"x-id": v}, Body: fmt.Appendf(nil, `{"id":%q,"n":%d}`, v, n)})
					}
					w.WantLogged(2, "", "value="+v)
				}
				r.WantMetric(`rabbitonce_deliveries_total{outcome="`+outcome+`"}`, float64(2*len(values)))
			})
		})
	}
}

func TestTheDeadLetterSaysWhyNoIDWasFound(t *testing.T) {
	settings := []string{"DEDUP_ID_FROM=json:/messageId,header:X-Shopify-Webhook-Id", "LOG_LEVEL=debug"}

	story.RunUnbraked(t, settings, func(w *world.World, _ *world.Replica) {
		causes := map[string]string{
			`{"messageId":"a","price":NaN}`: "no JSON at byte 26: NaN",
			`{"n":1,"MessageId":"private"}`: "there is `MessageId`: case counts",
			`"{\"messageId\":\"private\"}"`: "JSON in a JSON string",
			`{"messageId":"private", }`:     "a trailing comma",
			`{"messageId":private}`:         "no JSON at byte 14",
			`{"messageId":1,"messageId":2}`: "occurs twice",
			`{"messageId":"undefined"}`:     "`undefined`",
			"\x1f\x8b\x08":                  "gzip",
			"":                              "the body is empty",
			strings.Repeat("[", 10_001):     "deeper than 10,000",
		}
		for body := range causes {
			story.Deliver(w, amqp.Publishing{Body: []byte(body), Headers: amqp.Table{"x-shopify-webhook-id": "private"}})
		}
		w.WantDeadLetters(slices.Repeat([]string{"missing-id"}, len(causes))...)
		for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
			w.WantText("the error", fmt.Sprint(m.Headers["x-rabbitonce-error"]), causes[string(m.Body)], "there is `x-shopify-webhook-id`: case counts")
		}
		w.Want("the log shows data of a message", strings.Contains(fmt.Sprint(w.Logs()), "private"), false)
	})
}

func TestAHeaderThatLooksLikeTheIDIsNamed(t *testing.T) {
	const remedy = "set DEDUP_ID_FROM=message-id,header:x-message-id,header:_watermill_message_uuid"

	for header, isNamed := range map[string]bool{"_watermill_message_uuid": true, "customer-uuid": false, "event-id": false} {
		world.RunCase(t, header, world.Options{}, func(t *testing.T, w *world.World) {
			w.Start("first")
			for n := range 30 {
				uuid := fmt.Sprintf("5b1c9f0e-8d6a-4a57-9d0e-0c7b8e5f3a%02d", n)
				w.PublishTo(world.Queue, amqp.Publishing{Headers: amqp.Table{header: uuid}, Body: []byte("{}")})
			}
			time.Sleep(time.Minute)

			for place, text := range map[string]string{"dead letter": story.FirstDeadLetterHeaders(w), "log": fmt.Sprint(w.Logs())} {
				w.Want("the "+place+" names the header", strings.Contains(text, remedy), isNamed)
				w.Want("the "+place+" leaves the choice to the manual", strings.Contains(text, "choose-the-id.md"), !isNamed)
			}
		})
	}
}
