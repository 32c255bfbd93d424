//go:build e2e

package rollouts

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

const (
	migrationPage = "docs/2-adopt/migration.md"
	casesPage     = "docs/2-adopt/migration-cases.md"
	rollbackPage  = "docs/2-adopt/rollback.md"
)

// migrationGuide hands out the blocks of both pages in their order, with the test's names and addresses.
type migrationGuide struct {
	deployment *fixture.Deployment
	blocks     []guideBlock // those not used yet
	names      *strings.Replacer
	path       string
	settings   fixture.Env
}

type guideBlock struct{ language, text string }

func openMigrationGuide(d *fixture.Deployment, topology fixture.ShopTopology, shopURL string) *migrationGuide {
	bin := d.TempDir()
	d.Must(os.WriteFile(filepath.Join(bin, "rabbitmqctl"), []byte(d.Broker.CtlScript()), 0o700))
	d.Must(os.Symlink(d.Binary.Path, filepath.Join(bin, "rabbitonce")))

	g := &migrationGuide{
		deployment: d,
		path:       bin + ":" + os.Getenv("PATH"),
		settings: fixture.Env{
			// as in the recipe
			"RABBITMQ_MANAGEMENT_URL": d.Broker.ManagementURL,
			"FORWARD_URL":             shopURL + "/orders.php",
			"FORWARD_ON_UNKNOWN":      "retry",
			"FORWARD_STATUS_DONE":     "204",
			"DEDUP_ID_FROM":           "message-id",

			// every retry takes a short wait queue
			"RETRY_HOLD":         "1s",
			"RETRY_BACKOFF":      "5s",
			"RETRY_MAX_ATTEMPTS": "100",
		},
		names: strings.NewReplacer(
			"http://rabbitmq:15672", d.Broker.ManagementURL,
			"USER:PASSWORD", "guest:guest",
			"orders", d.Queue,
			"order.paid", fixture.OrderCreated,
			"shop", topology.Exchange,
			"dlx", topology.DeadLetterExchange,
			"failed", topology.Failed,
		),
	}

	g.blocks = blocksOf(doctest.Read(d, migrationPage) + doctest.Read(d, rollbackPage))
	return g
}

func blocksOf(text string) (blocks []guideBlock) {
	fenced := regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
	for _, match := range fenced.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, guideBlock{language: match[1], text: match[2]})
	}
	return blocks
}

// turnTo makes the blocks under a heading the next ones.
func (g *migrationGuide) turnTo(page, heading string) {
	g.deployment.Helper()
	g.blocks = blocksOf(doctest.Section(g.deployment, page, heading))
}

func (g *migrationGuide) next(language string) string {
	g.deployment.Helper()
	if len(g.blocks) == 0 || g.blocks[0].language != language {
		g.deployment.Fatalf("the next block of %s is not in the language %q: %v", migrationPage, language, g.blocks)
	}

	text := g.blocks[0].text
	g.blocks = g.blocks[1:]
	return text
}

// configure adds the next block to the settings.
func (g *migrationGuide) configure() {
	g.deployment.Helper()
	for line := range strings.FieldsSeq(g.names.Replace(g.next(""))) {
		name, value, _ := strings.Cut(line, "=")
		g.settings[name] = value
	}
}

// run types commands, and wants each to succeed. sidecar is nil while none runs.
func (g *migrationGuide) run(commands string, sidecar *fixture.Replica) string {
	g.deployment.Helper()
	out, err := g.try(commands, sidecar)
	if err != nil {
		g.deployment.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return out
}

// try is run for commands that may fail.
func (g *migrationGuide) try(commands string, sidecar *fixture.Replica) (string, error) {
	d := g.deployment
	d.Helper()
	settings := d.Settings(g.settings, fixture.Env{"PATH": g.path, "ADMIN_ADDR": "none"})
	if sidecar != nil {
		settings["ADMIN_ADDR"] = sidecar.AdminAddr()
		settings["HEALTH_ADDR"] = strings.TrimPrefix(sidecar.HealthURL, "http://")
	}

	shell := fixture.InOwnSession(d.Process(settings, "sh", "-ec", g.names.Replace(commands)))
	shell.Dir = d.TempDir()
	d.Must(os.WriteFile(filepath.Join(shell.Dir, "rabbitonce.env"), []byte("QUEUES="+d.Queue+"\n"), 0o600))

	out, err := shell.CombinedOutput()
	return string(out), err
}

// awaitEmpty repeats the rollback's count until these queues and all wait queues have no messages.
func (g *migrationGuide) awaitEmpty(count string, queues ...string) {
	g.deployment.Helper()
	retriesWait := regexp.MustCompile(regexp.QuoteMeta(g.deployment.Queue) + `\.wait\.\w+\t[1-9]`)

	g.deployment.UntilEvery(3*time.Second, "all queues are empty", func() (bool, error) {
		out, err := g.try(count, nil)
		if err != nil { // other tests delete their queues meanwhile
			return false, fmt.Errorf("%w: %s", err, out)
		}

		holdsMessages := func(queue string) bool { return !strings.Contains(out, queue+"\t0\n") }
		return !slices.ContainsFunc(queues, holdsMessages) && !retriesWait.MatchString(out), fmt.Errorf("the counts are %s", out)
	})
}

// shopCode is the recipe's shop.php.
const shopCode = `<?php
class InvalidMessage extends Exception {}

function db(): PDO
{
    static $db;
    return $db ??= new PDO('pgsql:'); // reads libpq's variables
}

function work(string $routingKey, string $body): void
{
    echo "stray output\n";
    $isBroken = str_contains(file_get_contents('broken'), basename($_SERVER['SCRIPT_NAME']));
    if ($isBroken && str_starts_with($body, 'failing')) {
        throw new RuntimeException();
    }
    if ($isBroken && str_starts_with($body, 'invalid')) {
        throw new InvalidMessage();
    }
    db()->prepare('INSERT INTO placed VALUES (?)')->execute([$body]);
}
`

// workerCode lets the plain consumer call the page's function.
const workerCode = `<?php
ob_start();
http_response_code(500);
require 'process.php';
require 'keys.php';
process(plainKey($_GET['id']), $_GET['queue'], '', $_GET['body']);
http_response_code(200);
`

// phpShop serves the page's PHP.
type phpShop struct {
	deployment  *fixture.Deployment
	database    *testkit.Postgres
	folder, url string
}

func startPHPShop(d *fixture.Deployment) *phpShop {
	d.Helper()
	php, err := exec.LookPath("php")
	d.Must(err)
	addr, release, err := testkit.ReserveAddr()
	d.Must(err)
	d.Cleanup(release)

	database, err := testkit.StartPostgres(d.Ctx)
	d.Must(err)
	d.Cleanup(func() { d.Must(database.Close()) })

	shop := &phpShop{deployment: d, database: database, folder: d.TempDir(), url: "http://" + addr}
	shop.query(doctest.Read(d, "docs/examples/inbox/table-postgresql.sql"))
	shop.query("CREATE TABLE placed (body text)")

	for name, text := range map[string]string{"shop.php": shopCode, "worker.php": workerCode, "broken": ""} {
		shop.write(name, text)
	}
	for _, name := range []string{"keys.php", "health.php"} {
		shop.copyExample(name)
	}

	server, err := testkit.StartProgram(d.Ctx, testkit.ProgramOptions{
		Name:    "php",
		Path:    php,
		Args:    []string{"-d", "display_errors=1", "-d", "output_buffering=0", "-S", addr},
		Env:     database.Environment("postgres"),
		Dir:     shop.folder,
		LogPath: filepath.Join(shop.folder, "log"),
	}, func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	d.Must(err)
	d.Cleanup(func() { d.Must(server.Kill()) })
	return shop
}

func (p *phpShop) write(name, text string) {
	p.deployment.Must(os.WriteFile(filepath.Join(p.folder, name), []byte(text), 0o600))
}

// copyExample saves a file that the recipe for plain PHP links to.
func (p *phpShop) copyExample(name string) {
	p.write(name, doctest.Read(p.deployment, "docs/examples/frameworks/php/"+name))
}

// writeFromRecipe saves the code that the recipe for plain PHP shows under a heading.
func (p *phpShop) writeFromRecipe(name, heading string) {
	section := doctest.Section(p.deployment, "docs/2-adopt/recipes/php.md", heading)
	_, code, _ := strings.Cut(section, "```php\n")
	code, _, _ = strings.Cut(code, "```")
	p.write(name, code)
}

func (p *phpShop) query(statement string) string {
	rows, err := p.database.Query(p.deployment.Ctx, "postgres", statement)
	p.deployment.Must(err)
	return rows
}

// breakScripts makes these scripts, and no others, fail for orders that begin with "failing" or "invalid".
func (p *phpShop) breakScripts(names ...string) { p.write("broken", fmt.Sprint(names)) }

// placed counts how often the work was done, by body.
func (p *phpShop) placed() map[string]int {
	counts := map[string]int{}
	for body := range strings.FieldsSeq(p.query("SELECT body FROM placed")) {
		counts[body]++
	}
	return counts
}

func (p *phpShop) get(path string) (status int) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(p.url + path)
	if err != nil {
		p.deployment.Errorf("GET %s: %v", path, err)
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

// startConsumer starts what rabbitonce replaces. stop is graceful, and returns the deliveries that the consumer has rejected.
func (p *phpShop) startConsumer() (stop func() []amqp.Delivery) {
	const tag = "worker"
	d := p.deployment
	connection, err := testkit.Connect(d.Broker.URL)
	d.Must(err)
	channel, err := connection.Channel()
	d.Must(err)
	d.Must(channel.Qos(10, 0, false))
	deliveries, err := channel.Consume(d.Queue, tag, false, false, false, false, nil)
	d.Must(err)

	var rejected []amqp.Delivery
	handle := func(delivery amqp.Delivery) error {
		query := url.Values{"id": {delivery.MessageId}, "queue": {d.Queue}, "body": {string(delivery.Body)}}
		if p.get("/worker.php?"+query.Encode()) == http.StatusOK {
			return delivery.Ack(false)
		}
		rejected = append(rejected, delivery)
		return delivery.Reject(false)
	}

	var working sync.WaitGroup
	working.Go(func() {
		for delivery := range deliveries {
			if err := handle(delivery); err != nil {
				d.Errorf("the plain consumer: %v", err)
			}
		}
	})

	stop = sync.OnceValue(func() []amqp.Delivery {
		d.Must(channel.Cancel(tag, false))
		working.Wait()
		d.Must(connection.Close())
		return rejected
	})
	d.Cleanup(func() { stop() })
	return stop
}
