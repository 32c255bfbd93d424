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
	"strings"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const (
	migrationPage = "docs/2-adopt/migration.md"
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
			"dlx", topology.DeadLetterExchange,
			"failed", topology.Failed,
		),
	}

	pages := doctest.Read(d, migrationPage) + doctest.Read(d, rollbackPage)
	fenced := regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
	for _, match := range fenced.FindAllStringSubmatch(pages, -1) {
		g.blocks = append(g.blocks, guideBlock{language: match[1], text: match[2]})
	}
	return g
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

// shopCode is the recipe's shop.php. PHP's own server runs one request at a time, so files serve as its database.
const shopCode = `<?php
class InvalidMessage extends Exception {}

if (!class_exists('PDOException')) {
    class PDOException extends Exception
    {
        public ?array $errorInfo = null;
    }
}

class FileDatabase
{
    public ?array $writes = null;

    public function beginTransaction(): void { $this->writes = []; }
    public function inTransaction(): bool { return $this->writes !== null; }
    public function rollBack(): void { $this->writes = null; }
    public function query(string $statement): void {}
    public function prepare(string $statement): self { return $this; }

    // The only prepared statement is the inbox's INSERT.
    public function execute(array $values): void
    {
        $row = json_encode($values);
        if (in_array($row, file('ids', FILE_IGNORE_NEW_LINES), true)) {
            $duplicate = new PDOException();
            $duplicate->errorInfo = ['23505', 7];
            throw $duplicate;
        }
        $this->writes['ids'] = $row;
    }

    public function commit(): void
    {
        foreach ($this->writes as $table => $row) {
            file_put_contents($table, "$row\n", FILE_APPEND);
        }
        $this->writes = null;
    }
}

function db(): FileDatabase
{
    static $db;
    return $db ??= new FileDatabase();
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
    db()->writes['placed'] = $body;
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
	folder, url string
}

func startPHPShop(d *fixture.Deployment) *phpShop {
	d.Helper()
	php, err := exec.LookPath("php")
	d.Must(err)
	addr, release, err := testkit.ReserveAddr()
	d.Must(err)
	d.Cleanup(release)

	shop := &phpShop{deployment: d, folder: d.TempDir(), url: "http://" + addr}
	for name, text := range map[string]string{"shop.php": shopCode, "worker.php": workerCode, "ids": "", "placed": "", "broken": ""} {
		shop.write(name, text)
	}
	for _, name := range []string{"keys.php", "health.php"} {
		shop.write(name, doctest.Read(d, "docs/examples/frameworks/php/"+name))
	}

	server, err := testkit.StartProgram(d.Ctx, testkit.ProgramOptions{
		Name:    "php",
		Path:    php,
		Args:    []string{"-n", "-d", "display_errors=1", "-S", addr},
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

// writeFromRecipe saves the code that the recipe for plain PHP shows under a heading.
func (p *phpShop) writeFromRecipe(name, heading string) {
	_, code, _ := strings.Cut(doctest.Section(p.deployment, "docs/2-adopt/recipes/php.md", heading), "```php\n")
	code, _, _ = strings.Cut(code, "```")
	p.write(name, code)
}

// breakScripts makes these scripts, and no others, fail for orders that begin with "failing" or "invalid".
func (p *phpShop) breakScripts(names ...string) { p.write("broken", fmt.Sprint(names)) }

// placed counts how often the work was done, by body.
func (p *phpShop) placed() map[string]int {
	text, err := os.ReadFile(filepath.Join(p.folder, "placed"))
	p.deployment.Must(err)

	counts := map[string]int{}
	for body := range strings.FieldsSeq(string(text)) {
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
