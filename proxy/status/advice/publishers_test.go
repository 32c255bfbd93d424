package advice

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/dedup/id"
)

// Sources of the messages below:
//
//   - NServiceBus:
//     https://docs.particular.net/nservicebus/messaging/message-identity
//     https://docs.particular.net/transports/rabbitmq/native-integration
//   - MassTransit:
//     https://github.com/MassTransit/MassTransit/blob/1b557c08943868a67b1505ba4be638563a281a28/src/Transports/MassTransit.RabbitMqTransport/RabbitMqTransport/RabbitMqSendTransportContext.cs
//     https://masstransit.io/documentation/concepts/messages
//   - Wolverine:
//     https://github.com/JasperFx/wolverine/blob/02a0efc4b8f7897ea67b0c80820d73e3786dfa7d/src/Transports/RabbitMQ/Wolverine.RabbitMQ/Internal/RabbitMqEnvelopeMapper.cs
//   - EasyNetQ:
//     https://github.com/EasyNetQ/EasyNetQ/blob/9be3f350ab18edb6af6ed0e0ab012f8a71a8884a/Source/EasyNetQ/DefaultMessageSerializationStrategy.cs
//   - CAP:
//     https://github.com/dotnetcore/CAP/blob/0603833cf88ea04452eb9e077570f30dcca99da3/src/DotNetCore.CAP.RabbitMQ/ITransport.RabbitMQ.cs
//     https://github.com/dotnetcore/CAP/blob/2e2a420c1d22947b8afd3434415a6c0b3e31a5ce/docs/content/user-guide/en/cap/messaging.md
//   - Spring Cloud Stream, Spring Integration:
//     https://github.com/spring-projects/spring-integration/blob/9a6849740f65464df30948a5e94c7b2e841da9ed/spring-integration-amqp/src/main/java/org/springframework/integration/amqp/support/DefaultAmqpHeaderMapper.java
//     https://docs.spring.io/spring-integration/reference/amqp/message-headers.html
//   - Spring AMQP:
//     https://docs.spring.io/spring-amqp/api/org/springframework/amqp/support/converter/AbstractMessageConverter.html
//   - Celery:
//     https://docs.celeryq.dev/en/latest/internals/protocol.html
//     https://docs.celeryq.dev/en/stable/userguide/tasks.html#retrying
//   - Laravel queue:
//     https://github.com/vyuldashev/laravel-queue-rabbitmq/blob/019a41138c6c869c8e31b1a211294e5f4bc53e5d/src/Queue/RabbitMQQueue.php
//   - Symfony Messenger:
//     https://github.com/symfony/symfony/blob/0a172b265c83341ec8e03340a240fae3ba636596/src/Symfony/Component/Messenger/Bridge/Amqp/Transport/AmqpSender.php
//     https://symfony.com/doc/current/messenger.html#amqp-transport
//   - Dapr:
//     https://docs.dapr.io/developing-applications/building-blocks/pubsub/pubsub-cloudevents/
//   - CloudEvents, structured mode:
//     https://github.com/cloudevents/spec/blob/main/cloudevents/formats/json-format.md
//     https://github.com/cloudevents/spec/blob/main/cloudevents/spec.md#id
//   - CloudEvents, binary mode:
//     https://github.com/cloudevents/spec/blob/0b058d07a816205061232a3521fd6ad6f372e28e/cloudevents/bindings/amqp-protocol-binding.md
//   - Knative:
//     https://github.com/knative-extensions/eventing-rabbitmq/blob/main/pkg/rabbit/message.go
//   - Debezium Server, outbox event router:
//     https://debezium.io/documentation/reference/stable/transformations/outbox-event-router.html
//     https://github.com/debezium/debezium-server/blob/6dba97b0ec31587bf962be1c73185d62da92192c/debezium-server-rabbitmq/src/main/java/io/debezium/server/rabbitmq/RabbitMqStreamChangeConsumer.java
//   - AMQP 1.0 clients:
//     https://www.rabbitmq.com/docs/conversions
//   - Java client:
//     https://www.rabbitmq.com/docs/publishers
//   - pika:
//     https://pika.readthedocs.io/en/stable/modules/spec.html
//   - php-amqplib:
//     https://github.com/php-amqplib/php-amqplib/blob/master/PhpAmqpLib/Message/AMQPMessage.php
//   - amqplib:
//     https://amqp-node.github.io/amqplib/channel_api.html#channel_publish
//   - RabbitMQ.Client:
//     https://www.rabbitmq.com/client-libraries/dotnet-api-guide
//   - amqp091-go:
//     https://pkg.go.dev/github.com/rabbitmq/amqp091-go#Publishing

// publisherMessage is a message as a library or framework puts it on the wire,
// and a DEDUP_ID_FROM that finds its ID there. docs/5-reference/message-ids.md recommends
// exactly these settings.
type publisherMessage struct {
	publisher string // as the first column of the table in docs/5-reference/message-ids.md
	from      string
	envelope  id.Envelope
	want      string
}

const (
	publisherUUID = "5b1c9f0e-8d6a-4a57-9d0e-0c7b8e5f3a21"
	// conversationUUID is what several messages of one conversation share.
	conversationUUID = "0f4e7a58-3c1d-4c7c-8a5e-b1a2c3d4e5f6"
)

// publisherMessages returns fresh values, so that no test can change another's.
func publisherMessages() []publisherMessage {
	return slices.Concat(
		dotnetMessages(), springMessages(), pythonMessages(), phpMessages(), taskMessages(), eventMessages(), clientMessages(),
	)
}

func dotnetMessages() []publisherMessage {
	nServiceBus := id.Envelope{
		MessageID: publisherUUID, CorrelationID: conversationUUID,
		Type: "Shop.Messages.ChargeOrder", RoutingKey: "Billing",
		Headers: map[string]any{
			"NServiceBus.MessageId":            publisherUUID,
			"NServiceBus.CorrelationId":        conversationUUID,
			"NServiceBus.ConversationId":       conversationUUID,
			"NServiceBus.MessageIntent":        "Send",
			"NServiceBus.ContentType":          "application/json",
			"NServiceBus.EnclosedMessageTypes": "Shop.Messages.ChargeOrder, Shop.Messages, Version=1.0.0.0",
			"NServiceBus.TimeSent":             "2026-01-05 10:00:00:000000 Z",
		},
		Body: []byte("\ufeff" + `{"OrderId":42}`), // no ID is read from it: a byte order mark does no harm
	}
	massTransit := id.Envelope{
		MessageID: publisherUUID, CorrelationID: conversationUUID, Exchange: "Shop.Contracts:OrderSubmitted",
		Headers: map[string]any{"Content-Type": "application/vnd.masstransit+json"},
		Body: []byte(`{
  "messageId": "` + publisherUUID + `",
  "requestId": null,
  "correlationId": "` + conversationUUID + `",
  "conversationId": "` + conversationUUID + `",
  "initiatorId": null,
  "sourceAddress": "rabbitmq://localhost/shop",
  "destinationAddress": "rabbitmq://localhost/Shop.Contracts:OrderSubmitted",
  "messageType": ["urn:message:Shop.Contracts:OrderSubmitted"],
  "message": {"messageId": "the order's own field", "orderId": 42},
  "sentTime": "2026-01-05T10:00:00Z",
  "headers": {}
}`),
	}
	return []publisherMessage{
		{"NServiceBus", "message-id", nServiceBus, publisherUUID},
		{"NServiceBus", "header:NServiceBus.MessageId", nServiceBus, publisherUUID},
		{"MassTransit", "message-id", massTransit, publisherUUID},
		{"MassTransit", "json:/messageId", massTransit, publisherUUID},
		{"Wolverine", "message-id", id.Envelope{
			MessageID: publisherUUID, CorrelationID: conversationUUID, Type: "Shop.OrderPlaced",
			Headers: map[string]any{"conversation-id": conversationUUID, "attempts": "0"}, Body: []byte(`{"orderId":42}`),
		}, publisherUUID},
		{"Rebus", "message-id+header:rbs2-defer-count,message-id", id.Envelope{MessageID: publisherUUID, Body: []byte(`{"orderId":42}`)}, publisherUUID},
		{"Rebus", "message-id+header:rbs2-defer-count,message-id", id.Envelope{
			MessageID: publisherUUID, Headers: map[string]any{"rbs2-defer-count": "1"}, Body: []byte(`{"orderId":42}`),
		}, publisherUUID + "+1"},
		{"EasyNetQ", "correlation-id", id.Envelope{
			CorrelationID: publisherUUID, Type: "Shop.OrderPlaced, Shop", Exchange: "Shop.OrderPlaced, Shop", Body: []byte(`{"OrderId":42}`),
		}, publisherUUID},
		{"CAP", "header:cap-msg-id", id.Envelope{
			Exchange: "cap.default.router", RoutingKey: "orders.placed",
			Headers: map[string]any{
				"cap-msg-id": "1449332658174590977", "cap-corr-id": "1449332658174590977", "cap-corr-seq": "0",
				"cap-msg-name": "orders.placed", "cap-msg-type": "OrderPlaced", "cap-senttime": "01/05/2026 10:00:00",
			},
			Body: []byte(`{"OrderId":42}`),
		}, "1449332658174590977"},
	}
}

func springMessages() []publisherMessage {
	return []publisherMessage{
		{"Spring Cloud Stream, Spring Integration", "message-id", id.Envelope{
			MessageID: publisherUUID, Exchange: "orders", RoutingKey: "orders",
			Headers: map[string]any{"contentType": "application/json", "id": "not the message's"}, Body: []byte(`{"orderId":42}`),
		}, publisherUUID},
		{"Spring AMQP", "message-id", id.Envelope{
			MessageID: publisherUUID, Exchange: "orders", RoutingKey: "order.placed",
			Headers: map[string]any{"__TypeId__": "shop.OrderPlaced"}, Body: []byte(`{"orderId":42}`),
		}, publisherUUID},
	}
}

func pythonMessages() []publisherMessage {
	celery2 := id.Envelope{
		CorrelationID: publisherUUID, RoutingKey: "celery",
		Headers: map[string]any{
			"lang": "py", "task": "shop.tasks.charge", "id": publisherUUID, "root_id": publisherUUID, "parent_id": nil,
			"group": nil, "eta": nil, "expires": nil, "retries": int32(0), "timelimit": []any{nil, nil},
			"argsrepr": "(42,)", "kwargsrepr": "{}", "origin": "gen7@web-1", "ignore_result": false, "stamps": map[string]any{},
		},
		Body: []byte(`[[42], {}, {"callbacks": null, "errbacks": null, "chain": null, "chord": null}]`),
	}
	celery1 := id.Envelope{
		CorrelationID: publisherUUID, RoutingKey: "celery", Headers: map[string]any{},
		Body: []byte(`{"task": "shop.tasks.charge", "id": "` + publisherUUID + `", "args": [42], "kwargs": {"id": "an argument"}, ` +
			`"group": null, "retries": 0, "eta": null, "expires": null, "utc": true, "callbacks": null, "errbacks": null, ` +
			`"timelimit": [null, null], "taskset": null, "chord": null}`),
	}
	return []publisherMessage{
		{"Celery", "header:id+header:retries+header:replaced_task_nesting,header:id+header:retries", celery2, publisherUUID + "+0"},
		{"Celery", "json:/id+json:/retries", celery1, publisherUUID + "+0"},
	}
}

func phpMessages() []publisherMessage {
	laravel := id.Envelope{
		CorrelationID: publisherUUID, RoutingKey: "default",
		Headers: map[string]any{"laravel": map[string]any{"attempts": int32(0)}},
		Body: []byte(`{"uuid":"9a3d2c1b-0000-4000-8000-1234567890ab","displayName":"App\\Jobs\\ChargeOrder",` +
			`"job":"Illuminate\\Queue\\CallQueuedHandler@call","maxTries":null,"timeout":null,` +
			`"data":{"id":"inside","commandName":"App\\Jobs\\ChargeOrder","command":"O:20:\"App\\Jobs\\ChargeOrder\":1:{s:5:\"order\";i:42;}"},` +
			`"id":"` + publisherUUID + `"}`),
	}
	return []publisherMessage{
		{"Laravel queue", "json:/id", laravel, publisherUUID},
		{"Symfony Messenger", "message-id", id.Envelope{
			MessageID: publisherUUID, Exchange: "messages",
			Headers: map[string]any{"type": `App\Message\ChargeOrder`, "X-Message-Stamp-Symfony\\Component\\Messenger\\Stamp\\BusNameStamp": "[]"},
			Body:    []byte(`{"orderId":42}`),
		}, publisherUUID},
	}
}

func eventMessages() []publisherMessage {
	structured := id.Envelope{
		Exchange: "orders",
		Body: []byte(`{"specversion":"1.0","type":"com.example.order.placed","source":"/shop","id":"` + publisherUUID + `",` +
			`"time":"2026-01-05T10:00:00Z","datacontenttype":"application/json","data":{"id":"the order's","orderId":42}}`),
	}
	dapr := structured
	dapr.Body = []byte(`{"data":{"orderId":42},"datacontenttype":"application/json","id":"` + publisherUUID + `","pubsubname":"pubsub",` +
		`"source":"checkout","specversion":"1.0","time":"2026-01-05T10:00:00Z","topic":"orders",` +
		`"traceid":"00-113ad9c4e42b27583ae98ba698d54255-e3743e35ff56f219-01","type":"com.dapr.event.sent"}`)
	binary := func(prefix string) id.Envelope {
		return id.Envelope{
			Headers: map[string]any{
				prefix + "specversion": "1.0", prefix + "type": "com.example.order.placed",
				prefix + "source": "/shop", prefix + "id": publisherUUID,
			},
			Body: []byte(`{"orderId":42}`),
		}
	}
	return []publisherMessage{
		{"CloudEvents, structured mode", "json:/source+json:/id", structured, "/shop+" + publisherUUID},
		{"CloudEvents, binary mode", "header:cloudEvents:source+header:cloudEvents:id", binary("cloudEvents:"), "/shop+" + publisherUUID},
		{"CloudEvents, binary mode", "header:cloudEvents_source+header:cloudEvents_id", binary("cloudEvents_"), "/shop+" + publisherUUID},
		{"CloudEvents, binary mode", "header:ce-source+header:ce-id", binary("ce-"), "/shop+" + publisherUUID},
		{"Knative", "header:source+header:id", binary(""), "/shop+" + publisherUUID},
		{"NestJS", "message-id", id.Envelope{MessageID: publisherUUID}, publisherUUID},
		{"NestJS", "json:/pattern+json:/data/orderId", id.Envelope{
			Body: []byte(`{"pattern":"order.placed","data":{"orderId":42}}`),
		}, "order.placed+42"},
		{"Dapr", "json:/id", dapr, publisherUUID},
		// A Java client sends a byte array as such, and the value may be JSON itself.
		{"Debezium Server, outbox event router", "header:id", id.Envelope{
			Exchange: "outbox.event.order", Headers: map[string]any{"id": []byte(publisherUUID)}, Body: []byte(`{"orderId":42}`),
		}, publisherUUID},
		{"Debezium Server, outbox event router", "header:id", id.Envelope{
			Exchange: "outbox.event.order", Headers: map[string]any{"id": `"` + publisherUUID + `"`}, Body: []byte(`{"orderId":42}`),
		}, `"` + publisherUUID + `"`},
	}
}

func taskMessages() []publisherMessage {
	taskiq := id.Envelope{MessageID: publisherUUID, Headers: map[string]any{"task_id": publisherUUID}}
	dramatiq := id.Envelope{Body: []byte(`{"actor_name":"charge","args":[42],"message_id":"` + publisherUUID + `"}`)}
	watermill := id.Envelope{Headers: map[string]any{"_watermill_message_uuid": publisherUUID}}

	return []publisherMessage{
		{"Taskiq", "message-id", taskiq, publisherUUID},
		{"Taskiq", "header:task_id", taskiq, publisherUUID},
		{"Dramatiq", "json:/message_id", dramatiq, publisherUUID},
		{"Watermill", "header:_watermill_message_uuid", watermill, publisherUUID},
	}
}

func clientMessages() []publisherMessage {
	const both = "message-id,header:x-message-id"
	long := strings.Repeat("urn:shop:order:", 20)
	messages := []publisherMessage{
		// RabbitMQ's conversions: a UUID, an unsigned long, a text that is no short string, bytes.
		{"AMQP 1.0 clients", both, id.Envelope{MessageID: "urn:uuid:" + publisherUUID}, "urn:uuid:" + publisherUUID},
		{"AMQP 1.0 clients", both, id.Envelope{MessageID: "18446744073709551615"}, "18446744073709551615"},
		{"AMQP 1.0 clients", both, id.Envelope{Headers: map[string]any{"x-message-id": long}}, long},
		{"AMQP 1.0 clients", both, id.Envelope{Headers: map[string]any{"x-message-id": []byte{0xff, 0x00, 0x01}}}, "\xff\x00\x01"},

		{"MQTT 3.1.1 clients", "routing-key+json:/id", id.Envelope{
			Exchange: "amq.topic", RoutingKey: "meters.7", FirstRoutingKey: "meters.7", Body: []byte(`{"id":"` + publisherUUID + `"}`),
		}, "meters.7+" + publisherUUID},
		{"MQTT 5 clients", "header:x-message-id", id.Envelope{
			Headers: map[string]any{"x-message-id": publisherUUID},
		}, publisherUUID},
		{"STOMP clients", both, id.Envelope{MessageID: "42"}, "42"},
		{"STOMP clients", both, id.Envelope{Headers: map[string]any{"x-message-id": "42"}}, "42"},
	}
	for _, client := range []string{
		"Java client", "Bunny, Sneakers", "pika", "php-amqplib", "amqplib", "RabbitMQ.Client", "amqp091-go",
		"aio-pika, FastStream, Rascal, Hutch", "kombu, Nameko", "rabbitmq-client, amqp-connection-manager, @cloudamqp/amqp-client",
	} {
		messages = append(messages, publisherMessage{client, "message-id", id.Envelope{
			MessageID: publisherUUID, Exchange: "orders", RoutingKey: "order.placed", Body: []byte(`{"orderId":42}`),
		}, publisherUUID})
	}
	return messages
}

func TestPublishersAsTheySend(t *testing.T) {
	for _, message := range publisherMessages() {
		t.Run(message.publisher+" "+message.from, func(t *testing.T) {
			sources := id.ParseSources(message.from)
			if len(sources.Problems()) > 0 {
				t.Fatal(sources.Problems())
			}
			got, found := sources.Identify(message.envelope)
			if !found || got.Value != message.want {
				t.Errorf("got %q, %v; want %q", got.Value, found, message.want)
			}
		})
	}
}

// Celery publishes a retry under the task's ID, and changes only its counter.
func TestCeleryRetryIsNoDuplicate(t *testing.T) {
	for _, message := range pythonMessages() {
		retry := message.envelope
		retry.Headers["retries"] = int32(1)
		retry.Body = []byte(strings.Replace(string(retry.Body), `"retries": 0`, `"retries": 1`, 1))

		got, found := id.ParseSources(message.from).Identify(retry)
		if !found || got.Value == message.want {
			t.Errorf("%s: got %q, %v; want an ID other than the first attempt's", message.from, got.Value, found)
		}
	}
}

// TestPublishersWithoutAnID: what these send of their own accord has no ID, and
// nothing else in the message is taken for one.
func TestPublishersWithoutAnID(t *testing.T) {
	for name, envelope := range map[string]id.Envelope{
		"a plain client": {Exchange: "orders", RoutingKey: "order.placed", Body: []byte(`{"orderId":42}`)},
		"Spring AMQP": {
			Exchange: "orders", Headers: map[string]any{"__TypeId__": "shop.OrderPlaced"}, Body: []byte(`{"orderId":42}`),
		},
		"Symfony Messenger": {
			Exchange: "messages", Headers: map[string]any{"type": `App\Message\ChargeOrder`}, Body: []byte(`{"orderId":42}`),
		},

		// Bodies that a pointer cannot read.
		"compressed":           {Body: []byte("\x78\x9c\x8b\x8e\x36\x31\x8a\xd5\x51\xa8\xae\x05\x00")},
		"XML":                  {Body: []byte(`<OrderPlaced><id>42</id></OrderPlaced>`)},
		"serialized by PHP":    {Body: []byte(`O:8:"stdClass":1:{s:2:"id";i:42;}`)},
		"two byte order marks": {Body: []byte("\ufeff\ufeff" + `{"id":"42"}`)},
		"two documents":        {Body: []byte(`{"id":"42"}` + "\n" + `{"id":"43"}`)},
		"in UTF-16":            {Body: []byte("{\x00\"\x00i\x00d\x00\"\x00:\x004\x002\x00}\x00")},
		"Celery 2's body":      {Body: []byte(`[[42], {"id": "42"}, {"callbacks": null}]`)},
		"an ID that is a map":  {Body: []byte(`{"id":{"$oid":"596e275826f08b2730779e1f"}}`)},
	} {
		t.Run(name, func(t *testing.T) {
			all := id.ParseSources("message-id,header:x-message-id,correlation-id,header:id,json:/id,json:/messageId")
			if got, found := all.Identify(envelope); found {
				t.Errorf("found %q", got)
			}
		})
	}
}

// TestMessageIDsPageRecommendsWhatIsTested holds the table of docs/5-reference/message-ids.md
// to publisherMessages, publisher by publisher and setting by setting.
func TestMessageIDsPageRecommendsWhatIsTested(t *testing.T) {
	want := map[string][]string{}
	for _, message := range publisherMessages() {
		if !slices.Contains(want[message.publisher], message.from) {
			want[message.publisher] = append(want[message.publisher], message.from)
		}
	}
	got := documentedSettings(t)
	for _, settings := range []map[string][]string{want, got} {
		for _, list := range settings {
			slices.Sort(list)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("docs/5-reference/message-ids.md and the tests differ (-tests +page):\n%s", diff)
	}
}

// documentedSettings reads the rows "publisher | settings | notes"
// of docs/5-reference/message-ids.md.
func documentedSettings(t *testing.T) map[string][]string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/5-reference/message-ids.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, found := strings.Cut(string(page), "| publisher | `DEDUP_ID_FROM` |")
	if !found {
		t.Fatal("docs/5-reference/message-ids.md has no table of publishers")
	}
	setting := regexp.MustCompile("`([^`]+)`")
	settings := map[string][]string{}
	for line := range strings.Lines(table[strings.Index(table, "\n")+1:]) {
		if !strings.HasPrefix(line, "|") {
			break
		}
		cells := strings.Split(strings.Trim(strings.TrimSpace(line), "|"), "|")
		if strings.HasPrefix(cells[0], "---") {
			continue
		}
		if len(cells) != 3 {
			t.Errorf("want publisher, settings and notes: %s", line)
			continue
		}
		for _, match := range setting.FindAllStringSubmatch(cells[1], -1) {
			settings[strings.TrimSpace(cells[0])] = append(settings[strings.TrimSpace(cells[0])], match[1])
		}
	}
	return settings
}
