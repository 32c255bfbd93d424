package docscheck

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
)

// frame is what a page leaves out around its part of a publisher: the connection, and the message.
type frame struct {
	sign          string // that the part is this one
	before, after string
	program       []string
}

var frames = []frame{
	{
		sign: "pika.BasicProperties(", program: []string{"/usr/bin/python3", "-"},
		before: `
import json, pika
connection = pika.BlockingConnection(pika.URLParameters("amqp://guest:guest@127.0.0.1:5672/"))
order, message_id = {"order": 42}, "order-42-placed"
`,
		after: "connection.close()\n",
	},
	{
		sign: "new AMQPMessage(", program: []string{"php", "-d", "error_reporting=E_ALL & ~E_DEPRECATED"},
		before: `<?php
require '/usr/share/php/PhpAmqpLib/autoload.php';
use PhpAmqpLib\Connection\AMQPStreamConnection;
use PhpAmqpLib\Message\AMQPMessage;
$connection = new AMQPStreamConnection('127.0.0.1', 5672, 'guest', 'guest');
$channel = $connection->channel();
[$order, $messageId] = [['order' => 42], 'order-42-placed'];
`,
		after: "$connection->close();\n",
	},
	{
		sign: "createConfirmChannel()", program: []string{"node", "-"},
		before: `
(async () => {
const connection = await require('amqplib').connect('amqp://guest:guest@127.0.0.1:5672/');
const [order, messageId] = [{ order: 42 }, 'order-42-placed'];
`,
		after: "await connection.close();\n})();\n",
	},
}

// publisher runs a part of a program that publishes, and looks at the message that came. It reports whether the block is one.
func (s *stand) publisher(t *testing.T, b block) bool {
	t.Helper()
	for _, f := range frames {
		if strings.Contains(b.text, f.sign) {
			s.publishAs(t, b, f)
			return true
		}
	}
	return false
}

func (s *stand) publishAs(t *testing.T, b block, f frame) {
	t.Helper()
	const queue = "placed"
	if err := s.client.DeclareExchange("orders", "topic"); err != nil {
		t.Fatal(err)
	}
	s.declare(t, queue)
	if err := s.client.Bind(queue, "order.placed", "orders"); err != nil {
		t.Fatal(err)
	}
	program := exec.CommandContext(t.Context(), f.program[0], f.program[1:]...)
	program.Stdin = strings.NewReader(f.before + b.text + f.after)
	program.Dir = filepath.Join(repository, ".cache", "clients") // where make docs-check has put the library for Node.js
	if out, err := program.CombinedOutput(); err != nil {
		t.Errorf("%s: %v:\n%s", b.place(), err, out)
		return
	}
	messages, err := s.client.Drain(queue)
	if err != nil {
		t.Fatal(err)
	}
	if len(messages) != 1 {
		t.Errorf("%s: %d messages came, want 1", b.place(), len(messages))
		return
	}
	if m := messages[0]; m.MessageId != "order-42-placed" || m.ContentType != "application/json" || m.DeliveryMode != amqp.Persistent || strings.ReplaceAll(string(m.Body), " ", "") != `{"order":42}` {
		t.Errorf("%s: sends %q with the ID %q, type %q, mode %d", b.place(), m.Body, m.MessageId, m.ContentType, m.DeliveryMode)
	}
}
