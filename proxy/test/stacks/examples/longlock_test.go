//go:build stacks

package examples

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// lockSpeedup divides every time of the manual's example. More would let the second that rabbitonce adds to each
// deadline hide php-fpm's delay.
const lockSpeedup = 5

// lockedOrders arrive a second apart, and so cover the whole interval at which php-fpm checks its limit.
const lockedOrders = 6

// lockedShop has no inbox. It notes each request, and then books the order, which needs a lock. %s stand before and
// after the booking.
const lockedShop = `<?php
http_response_code(500);
if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    http_response_code(405);
    exit;
}

$id = $_SERVER['HTTP_RABBITMQ_MESSAGE_ID'];
$db = new PDO(getenv('DATABASE_DSN'));
$db->prepare('INSERT INTO requests (id) VALUES (?)')->execute([$id]);

%s
$db->prepare('INSERT INTO orders SELECT ? FROM pg_advisory_xact_lock_shared(hashtext(?))')->execute([$id, $id]);
%s
http_response_code(204);
`

func TestTheTimeoutForALongLockBooksEachOrderOnceOnPHPFPM(t *testing.T) {
	t.Parallel()

	section := doctest.Section(t, "docs/5-reference/sizing.md", "### Long locks")
	scaled := func(pattern string) time.Duration {
		seconds, err := strconv.Atoi(fixture.Submatch(t, section, pattern))
		must.Succeed(t, err)
		return time.Duration(seconds) * time.Second / lockSpeedup
	}
	limit := scaled(`(?m)^\|[^|\d]*(\d+) seconds[^|]*\|`)
	timeout := scaled("`(\\d+)s` \\|")
	endWaits := fmt.Sprintf("$db->exec('SET lock_timeout = %d');", scaled(`SET lock_timeout = '(\d+)s'`).Milliseconds())

	const begin, commit = "$db->beginTransaction();", "$db->commit();"

	for name, c := range map[string]struct {
		before, after string
		timeout       time.Duration
		someTwice     bool
	}{
		"in a transaction":                     {begin, commit, timeout, false},
		"in autocommit with lock_timeout":      {endWaits, "", timeout, false},
		"with only ten seconds over the limit": {begin, commit, limit + 10*time.Second/lockSpeedup, true},
		"in autocommit without lock_timeout":   {"", "", timeout, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			booked, different := bookBehindLocks(t, fmt.Sprintf(lockedShop, c.before, c.after), limit, c.timeout)

			t.Logf("%d orders for %d messages, with a limit of %s and a timeout of %s", booked, different, limit, c.timeout)
			must.Equal(t, "messages with an order", lockedOrders, different)
			must.Equal(t, "some are booked twice", c.someTwice, booked > different)
		})
	}
}

// bookBehindLocks ends each order's lock at the worst moment: it has outlasted php-fpm's limit, and a resend has come.
func bookBehindLocks(t *testing.T, script string, limit, timeout time.Duration) (booked, different int) {
	d := deploy(t)

	postgres, err := testkit.StartPostgres(d.Ctx)
	d.Must(err)
	d.CloseAtEnd(postgres)

	job, err := pgx.Connect(d.Ctx, postgres.URL("postgres"))
	d.Must(err)
	defer func() { d.Must(job.Close(d.Ctx)) }()

	run := func(statements string, arguments ...any) {
		_, err := job.Exec(d.Ctx, statements, arguments...)
		d.Must(err)
	}
	const lockAll = "SELECT pg_advisory_lock(hashtext(id)) FROM unnest($1::text[]) AS id"
	ids := fixture.IDs("order", lockedOrders)

	run("CREATE TABLE requests (id text, at timestamptz DEFAULT now()); CREATE TABLE orders (id text)")
	run(lockAll, ids)

	longer := (timeout + 5*time.Second/lockSpeedup).String()

	// The policy retry stands for an operator or a search that sends a timed-out order again.
	replica := d.Start(fixture.RetryPolicy, fixture.Env{
		"FORWARD_URL":         startLimitedPHP(t, postgres, script, limit),
		"FORWARD_STATUS_DONE": "204",
		"FORWARD_CONCURRENCY": strconv.Itoa(2 * lockedOrders), // repeats get half of the slots
		"FORWARD_RATE":        "1",
		"FORWARD_TIMEOUT":     timeout.String(),
		"DEDUP_LEASE":         longer,
		"SHUTDOWN_GRACE":      longer,
		"RETRY_BACKOFF":       "200ms,10s", // a long first pause would hide a short timeout
	})

	// Until its first success, a replica brakes after only three failures.
	d.Publish("before-the-lock")
	replica.WaitSettled("done", 1)
	run("TRUNCATE orders")

	d.Publish(ids...)

	d.Until("every order is booked", func() (bool, error) {
		run("SELECT pg_advisory_unlock(hashtext(id)) FROM requests GROUP BY id "+
			"HAVING count(*) > 1 AND now() - min(at) > $1::interval", limit)

		err := job.QueryRow(d.Ctx, "SELECT count(DISTINCT id) FROM orders").Scan(&different)
		return different == lockedOrders, err
	})
	replica.WaitSettled("done", 1+lockedOrders)

	run(lockAll, ids) // waits for the statements of killed workers
	d.Must(job.QueryRow(d.Ctx, "SELECT count(*), count(DISTINCT id) FROM orders").Scan(&booked, &different))
	return booked, different
}

// startLimitedPHP serves a script with a request_terminate_timeout, and returns its URL. No resend waits for a worker.
func startLimitedPHP(t *testing.T, postgres *testkit.Postgres, script string, limit time.Duration) string {
	source := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(source, "index.php"), []byte(script), 0o600))

	run := func(t *testing.T, _, addr string) (string, []string) {
		return fpmCommand(t, addr, 2*lockedOrders+1, fmt.Sprintf("request_terminate_timeout = %.0fs\n", limit.Seconds()))
	}
	fpm := startService(t, language{"php", run}, source, postgres, "postgres")

	_, url := fpm.urls(fpm.addr)
	return url
}
