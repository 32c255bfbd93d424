//go:build stacks

package examples

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// batchExample is a handler for batches, and what a user might add to its work after the invoice is written.
type batchExample struct {
	language language
	file     string
	lastStep string // the end of the statement that writes the invoice
	addition string // acts on the order's member "then"
}

var batchExamples = []batchExample{
	{
		language: language{"batch-php", runPHPDisplayingErrors},
		file:     "index.php",
		lastStep: "$order['amount']]);",
		addition: `switch ($order['then'] ?? '') {
			case 'defer': case 'fail': case 'reject': return ['key' => $message['key'], 'outcome' => $order['then']];
			case 'throw': throw new Exception("not UTF-8: \xff");
			case 'swallow': try { $db->exec('SELECT 1/0'); } catch (PDOException) {} break;
			case 'warn': trigger_error('noise', E_USER_WARNING); break;
			case 'disconnect': $db->exec('SELECT pg_terminate_backend(pg_backend_pid())');
		}`,
	},
	{
		language: language{"batch-node", runNode},
		file:     "server.js",
		lastStep: "order.amount]);",
		addition: `switch (order.then) {
			case 'defer': case 'fail': case 'reject': return { key: order.orderId, outcome: order.then };
			case 'throw': throw new Error('out of stock');
			case 'swallow': await db.query('SELECT 1/0').catch(() => {}); break;
			case 'warn': console.warn('noise'); break;
			case 'disconnect': await db.query('SELECT pg_terminate_backend(pg_backend_pid())');
		}`,
	},
}

// constraints refuse a negative amount at once, and any amount but 1 at the commit.
const constraints = `create table prices (amount numeric primary key);
insert into prices values (1);
alter table invoices add check (amount > 0), add foreign key (amount) references prices deferrable initially deferred`

// batchInbox is a running batchExample.
type batchInbox struct{ inbox }

func (e batchExample) start(t *testing.T, postgres *testkit.Postgres) batchInbox {
	t.Helper()
	name := e.language.name
	source := t.TempDir()
	must.Succeed(t, os.CopyFS(source, os.DirFS(filepath.Join(folder, name))))

	file := filepath.Join(source, e.file)
	code, err := os.ReadFile(file)
	must.Succeed(t, err)
	must.Succeed(t, os.WriteFile(file, []byte(replaced(t, string(code), e.lastStep, e.lastStep+e.addition)), 0o600))

	createDatabase(t, postgres, name)
	b := batchInbox{inbox{startService(t, e.language, source, postgres, name), postgres, name}}
	b.query(t, constraints)
	return b
}

func TestABatchCommitsExactlyWhatItListsAsDone(t *testing.T) {
	t.Parallel()
	postgres := startPostgres(t)
	for _, example := range batchExamples {
		t.Run(example.language.name, func(t *testing.T) {
			b := example.start(t, postgres)
			for position, name := range []string{"first", "middle", "last"} {
				t.Run(name, func(t *testing.T) {
					b.oneMessageFails(t, position)
					b.theTransactionFails(t, position)
				})
			}
			t.Run("without-a-key", b.rejectsANullKey)
			t.Run("only-post", func(t *testing.T) { wantOnlyPOST(t, b.service) })
			t.Run("through-rabbitonce", b.keepsGoodMessagesInTheirBatch)
		})
	}
}

var batchKeys = []string{"a", "b", "c"}

const goodOrder = `"amount":1`

func (b batchInbox) oneMessageFails(t *testing.T, position int) {
	for name, c := range map[string]struct{ members, outcome string }{
		"constraint":      {`"amount":-1`, "fail"},
		"invalid":         {`"amount":null`, "reject"},
		"exception":       {`"amount":1,"then":"throw"`, "fail"},
		"swallowed-error": {`"amount":1,"then":"swallow"`, "fail"},
		"listed-defer":    {`"amount":1,"then":"defer"`, "defer"},
		"listed-fail":     {`"amount":1,"then":"fail"`, "fail"},
		"listed-reject":   {`"amount":1,"then":"reject"`, "reject"},
		"only-a-warning":  {`"amount":1,"then":"warn"`, "done"},
	} {
		t.Run(name, func(t *testing.T) {
			b.empty(t)
			want := map[string]string{"a": "done", "b": "done", "c": "done"}
			want[batchKeys[position]] = c.outcome

			must.Equal(t, "outcomes", want, b.send(t, batchWith(position, c.members)).outcomes(t))
			b.wantStored(t, slices.DeleteFunc(slices.Clone(batchKeys), func(key string) bool { return want[key] != "done" }))

			want[batchKeys[position]] = "done"
			must.Equal(t, "outcomes of the retry", want, b.send(t, batchWith(position, goodOrder)).outcomes(t))
			b.wantStored(t, batchKeys)
		})
	}
}

func (b batchInbox) theTransactionFails(t *testing.T, position int) {
	for name, c := range map[string]struct{ members, action string }{
		"lost-connection": {`"amount":1,"then":"disconnect"`, "fail"},
		"failed-commit":   {`"amount":2`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b.empty(t)
			got := b.send(t, batchWith(position, c.members))

			must.Equal(t, "status", http.StatusInternalServerError, got.status)
			must.Equal(t, "Delivery-Action", c.action, got.header.Get("Delivery-Action"))
			must.Omit(t, got.body, `"done"`)
			b.wantStored(t, nil)
		})
	}
}

func (b batchInbox) rejectsANullKey(t *testing.T) {
	b.empty(t)
	got := b.send(t, []string{fmt.Sprintf(`{"key":null,"body":%q}`, orderWith("a", goodOrder))})

	must.Contain(t, got.body, `"key":null`, `"outcome":"reject"`, "no ID")
	b.wantStored(t, nil)
}

func (b batchInbox) keepsGoodMessagesInTheirBatch(t *testing.T) {
	b.empty(t)
	d := deploy(t)
	ids := fixture.IDs("order", 200)
	bad := []string{ids[120], ids[170], ids[20], ids[70]}
	var good []string
	for _, id := range ids {
		message := fixture.Message(id)
		message.Body = []byte(orderWith(id, `"amount":-1`))
		if !slices.Contains(bad, id) {
			message.Body = []byte(orderWith(id, goodOrder))
			good = append(good, id)
		}
		d.Must(d.Client.PublishTo(d.Ctx, d.Queue, message))
	}

	_, url := b.service.urls(b.service.addr)
	replica := d.Start(fixture.RetryPolicy, fixture.Env{
		"FORWARD_URL":         url,
		"FORWARD_STATUS_DONE": "204",
		"FORWARD_BATCH":       "100",
		"FORWARD_RATE":        "10",
		"RETRY_MAX_ATTEMPTS":  "2",
		"RETRY_BACKOFF":       "200ms",
	})

	_, dead := awaitOutcomes(d, replica, len(ids))
	must.Equal(t, "dead letters", bad, dead)
	b.wantStored(t, good)

	// A rollback does not return a sequence's numbers, so the sequence counts every run of the work.
	runs := b.query(t, "select last_value from invoices_id_seq")
	must.Equal(t, "runs of the work", fmt.Sprint(len(good)+2*len(bad)), runs)
	t.Logf("%d orders took %s transactions", len(good), b.query(t, "select count(distinct processed_at) from processed_messages"))
}

func orderWith(id, members string) string { return fmt.Sprintf(`{"orderId":%q,%s}`, id, members) }

// batchWith returns the entries of a batch of good orders, of which one has other members.
func batchWith(position int, members string) []string {
	var entries []string
	for i, key := range batchKeys {
		order := orderWith(key, goodOrder)
		if i == position {
			order = orderWith(key, members)
		}
		entries = append(entries, fmt.Sprintf(`{"key":%q,"body":%q}`, key, order))
	}
	return entries
}

func (b batchInbox) send(t *testing.T, entries []string) answer {
	t.Helper()
	header := http.Header{"Delivery-Batch": {fmt.Sprint(len(entries))}}
	return b.service.ask(t, http.MethodPost, "/orders", header, "["+strings.Join(entries, ",")+"]")
}

// outcomes reads the answer to a batch.
func (a answer) outcomes(t *testing.T) map[string]string {
	t.Helper()
	var list []struct{ Key, Outcome string }
	if err := json.Unmarshal([]byte(a.body), &list); err != nil || a.status != http.StatusOK {
		t.Fatalf("answer %d %q, want 200 and a list", a.status, a.body)
	}

	byKey := map[string]string{}
	for _, entry := range list {
		byKey[entry.Key] = entry.Outcome
	}
	return byKey
}

func (b batchInbox) empty(t *testing.T) {
	t.Helper()
	b.query(t, "truncate invoices, processed_messages restart identity")
}

// wantStored wants one invoice and one key for each of these orders, and no others.
func (b batchInbox) wantStored(t *testing.T, ids []string) {
	t.Helper()
	want := strings.Join(slices.Sorted(slices.Values(ids)), " ")
	got := b.query(t, `select (select string_agg(order_id, ' ' order by order_id collate "C") from invoices),
		(select string_agg(message_id, ' ' order by message_id collate "C") from processed_messages)`)
	must.Equal(t, "invoices|keys", want+"|"+want, got)
}

func (b batchInbox) query(t *testing.T, statements string) string {
	t.Helper()
	got, err := b.postgres.Query(t.Context(), b.database, statements)
	must.Succeed(t, err)
	return got
}
