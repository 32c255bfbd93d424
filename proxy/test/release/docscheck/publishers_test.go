//go:build release && linux

package docscheck

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// publishers are the programs in docs/examples/publishers. Each declares the durable queue "orders" and sends one order twice.
var publishers = []struct{ client, interpreter, file string }{
	{"pika", "/usr/bin/python3", "with_pika.py"},
	{"amqplib", "node", "with_amqplib.js"},
	{"Celery", "/usr/bin/python3", "with_celery.py"},
	{"php-amqplib", "php", "with_amqplib.php"},
}

// awaitDuplicates is a script that ends when rabbitonce has skipped the given number of duplicates in "orders".
const awaitDuplicates = `until curl --silent http://127.0.0.1:8085/metrics |
  grep -x 'rabbitonce_deliveries_total{outcome="duplicate",queue="orders"} %d'; do sleep 0.1; done`

// consumeOrders restarts the quickstart's service and rabbitonce for the publishers' queue. Celery has its ID in a header.
var consumeOrders = block{
	page: "the publishers' setup",
	mark: "terminal 2 after Ctrl-C, until it says queue=demo part=consumer after=",
	text: `python3 shop.py &
LOG_FORMAT=text QUEUES=demo,orders DEDUP_ID_FROM=message-id,header:id+header:retries ./rabbitonce --env-file shop.env`,
}

// tryPublishers runs each publisher against what the quickstart has set up.
func (u *tutorial) tryPublishers(t *testing.T) {
	t.Helper()
	u.run(t, consumeOrders)

	broker, err := testkit.Dial("amqp://guest:guest@127.0.0.1:5672/")
	must.Succeed(t, err)
	defer broker.Close()
	for i, p := range publishers {
		program := exec.CommandContext(t.Context(), p.interpreter, filepath.Join(repository, "docs/examples/publishers", p.file))
		program.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(repository, ".cache/clients/node_modules")) // from make docs-commands
		if out, err := program.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v:\n%s", p.client, err, out)
		}
		u.run(t, block{page: p.file, text: fmt.Sprintf(awaitDuplicates, i+1)})
		if charges := strings.Count(u.screens(t), "ordered with "+p.client); charges != 1 {
			t.Fatalf("%s: the order was charged %d times, want once", p.client, charges)
		}

		// The broker refuses this declaration if the publisher's queue is transient, which RabbitMQ has deprecated.
		must.Succeed(t, broker.DeclareClassic("orders", nil))
		must.Succeed(t, broker.Delete("orders")) // the next publisher must declare it too
	}
}
