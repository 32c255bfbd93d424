//go:build e2e

package contract

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// record is what `inspect --json` prints of one.
type record struct {
	Source, Key, State, Reason, Where   string
	LastOutcome                         string `json:"last_outcome"`
	HeldBy                              string `json:"held_by"`
	DeadID                              string `json:"dead_id"`
	EverUnknown                         bool   `json:"ever_unknown"`
	Attempts, Deferred, Unknown, Status int
	Now, Expires                        time.Time
	Lease                               *time.Time `json:"lease_until"`
	Request                             *time.Time `json:"request_deadline"`
	Due                                 *time.Time `json:"not_before"`
}

// inspect runs the command for the test's queue, and wants an exit code.
func (b *queueTest) inspect(settings env, code int, args ...string) string {
	b.Helper()
	return b.wantCommand(settings, append([]string{"inspect", b.Queue}, args...), code)
}

func (b *queueTest) forget(code int, words []string, args ...string) {
	b.Helper()
	b.wantCommand(nil, append([]string{"forget", b.Queue}, args...), code, words...)
}

// record wants exactly one record of an ID.
func (b *queueTest) record(id string, args ...string) record {
	b.Helper()
	var got struct {
		Queue, ID string
		Records   []record
	}
	output := b.inspect(nil, 0, append(args, "--json", "--", id)...)
	if err := json.Unmarshal([]byte(output), &got); err != nil || len(got.Records) != 1 || got.Queue != b.Queue || got.ID != id {
		b.Fatalf("inspect: %v\n%s", err, output)
	}
	return got.Records[0]
}

// TestInspectAndForgetDone: inspect shows a done record, and forget deletes it only on explicit request.
func TestInspectAndForgetDone(t *testing.T) {
	b := withReplica(t, nil)
	b.answer(201)
	b.publish(text("one", "secret body"))
	b.waitOutcomes(map[string]float64{"done": 1})
	r := b.record("one")
	if r.State != "done" || r.Status != 201 || r.Attempts != 1 || r.Source != "message-id" || r.EverUnknown || r.Key != b.Queue+"://"+b.Queue+":one" {
		t.Errorf("record: %+v", r)
	}
	if left := r.Expires.Sub(r.Now); left < 47*time.Hour || left > 48*time.Hour {
		t.Errorf("expires in %v, want 48h", left)
	}
	output := b.inspect(nil, 0, "one")
	must.Omit(t, output, "secret body")
	must.Contain(t, output, "done, HTTP status 201", "in no queue", r.Key, "each change resets it to 48h")

	b.forget(1, []string{"refused", "--done", "second time"}, "one")
	b.forget(1, []string{"refused", "--done"}, "one", "--force")
	b.publish(text("one", "secret body"))
	b.waitOutcomes(map[string]float64{"done": 1, "duplicate": 1})
	b.publish(text("one", "another body"), text("", "no ID"))
	b.deadLetters(2)
	must.Contain(t, b.inspect(b.admin(), 0, "one"), "the message that came first", "different body")
	must.Contain(t, b.inspect(b.admin(), 0), "1 message(s) without an ID were dead-lettered")
	b.forget(0, []string{"forgotten", "SECOND TIME", "It was:", "done, HTTP status 201"}, "one", "--done")
	b.publish(text("one", "secret body"))
	b.waitOutcomes(map[string]float64{"done": 2, "duplicate": 1, "dead_letter": 2})
}

// TestInspectWithoutAnID: without an ID, inspect lists the unfinished messages of a stalled queue and their reasons.
func TestInspectWithoutAnID(t *testing.T) {
	b := withReplica(t, env{"RETRY_BACKOFF": "1h", "RETRY_MAX_AGE": "2h"})
	admin := b.admin()
	must.Contain(t, b.inspect(admin, 0), "queue "+b.Queue+": 0 request(s) in flight", "knows of no message")

	b.Must(shared.store.Set(b.Ctx, b.Queue+"://"+b.Queue+":spoilt", "garbage", time.Hour).Err())
	b.answerByID(map[string]int{"failing": 500, "wrong": 422})
	b.publish(text("fine", "body"), text("failing", "secret body"), text("wrong", "secret body"), text("spoilt", "secret body"))
	b.waitOutcomes(map[string]float64{"done": 1, "dead_letter": 1, "parked": 2})
	output := b.inspect(admin, 0, "--json")
	var answer struct {
		Queue    string
		Messages []struct {
			ID, Why  string
			Attempts int
			At       time.Time
			Next     *time.Time
		}
	}
	if err := json.Unmarshal([]byte(output), &answer); err != nil || answer.Queue != b.Queue {
		t.Errorf("%v:\n%s", err, output)
	}
	got := map[string]string{}
	for _, m := range answer.Messages {
		got[m.ID] = m.Why
		if again := m.Next != nil && m.Next.After(m.At); again == (m.ID == "wrong") {
			t.Errorf("%s is tried next %v", m.ID, m.Next)
		}
	}
	want := map[string]string{
		"failing": "fail (status 500)", "wrong": "dead letter: rejected (status 422)", "spoilt": "its key in the store holds what another program wrote",
	}
	must.Equal(t, "messages", want, got)
	b.Must(b.WaitFor(b.Ctx, "/", func(_ int, page []byte) bool { return strings.Contains(string(page), "Dead letters are waiting") }))
	for _, output := range b.pageAndInspect() {
		must.Contain(t, output, "Dead letters are waiting", "1 in "+b.Queue+".dead", "rabbitonce console")
		must.Omit(t, output, "No message arrived", "secret body")
	}
	output = b.wantCheck(admin, 0, [][]string{{"warn", "dead letters " + b.Queue + ".dead", "are waiting", "rabbitonce console"}})
	must.Equal(t, "mentions in check", 1, strings.Count(output, "dead letters are waiting"))
	output = b.inspect(admin, 0)
	must.Omit(t, output, "secret body", "fine", "lists them")
	must.Contain(t, output, "Messages cannot be claimed", "Find the program",
		"3 message(s) did not succeed", "fail (status 500)", "never", "rabbitonce inspect "+b.Queue+" ID")
	must.Contain(t, b.inspect(admin, 0, "failing"), "last outcome     failed", "tried it", "without success: fail (status 500)")
	must.Contain(t, b.inspect(env{"ADMIN_ADDR": shared.closedAddr}, 1), "is rabbitonce running")
}

// TestInspectNothing says what it means, and where was looked.
func TestInspectNothing(t *testing.T) {
	b := withQueue(t)
	must.Contain(t, b.inspect(nil, 1, "never"), "nothing is recorded", "message-id", "header:x-message-id", "%from=header%3Ax-message-id:never", "processed as if it were new", "48h", b.Queue+".dead")
	must.Contain(t, b.inspect(nil, 1, "never", "--json"), `"records": []`)
	b.forget(1, []string{"nothing to forget", "message-id"}, "never")
	b.forget(1, []string{`"forgotten": false`, `"problem"`, "nothing to forget"}, "never", "--json")
}

// TestInspectAndForgetInFlight: while a request is in flight, an operator cannot start a duplicate by mistake.
func TestInspectAndForgetInFlight(t *testing.T) {
	b := withReplica(t, env{"FORWARD_TIMEOUT": "10m", "DEDUP_LEASE": "10m"})
	release := make(chan struct{})
	b.always(testkit.Action{Wait: release})
	b.publish(text("one", "body"))
	b.Must(b.Service.Journal.WaitBegun(b.Ctx, "one", 1))
	r := b.record("one")
	if r.State != "processing" || r.Lease == nil || r.Request == nil || !r.Request.After(r.Now) || !strings.Contains(r.Where, "in flight") {
		t.Errorf("record: %+v", r)
	}
	if holder := b.status().Replica; r.HeldBy != holder || len(holder) != 8 {
		t.Errorf("held by %q, and the replica is %q", r.HeldBy, holder)
	}
	b.forget(1, []string{"refused", "--force", "in flight"}, "one")
	b.forget(1, []string{"refused", "--force"}, "one", "--done")
	if got := b.record("one"); got.State != "processing" {
		t.Errorf("after a refusal: %+v", got)
	}
	b.forget(0, []string{"forgotten", "claimed as new", "It was:"}, "--force", "one")
	b.inspect(nil, 1, "one")
	close(release)
	// The success is recorded anyway.
	b.waitOutcomes(map[string]float64{"done": 1})
	if got := b.record("one"); got.State != "done" {
		t.Errorf("after the success: %+v", got)
	}
}

// TestForgetOpensADeadRecord: without the dead-id, only forget reopens the record.
func TestForgetOpensADeadRecord(t *testing.T) {
	b := withReplica(t, env{"FORWARD_ON_UNKNOWN": "deadletter", "FORWARD_TIMEOUT": "10m", "DEDUP_RETENTION": "3d"})
	b.always(testkit.Action{Close: true})
	b.publish(text("one", "body"))
	letter := b.deadLetters(1)[0]
	r := b.record("one")
	if r.State != "dead" || r.Reason != "unknown-outcome" || !r.EverUnknown || r.Unknown != 1 || r.Expires.Sub(r.Now).Round(time.Hour) != 72*time.Hour || r.DeadID != letter.Headers["x-rabbitonce-dead-id"] {
		t.Errorf("record: %+v", r)
	}
	b.answer(200)
	b.publish(text("one", "body"))
	b.waitOutcomes(map[string]float64{"dead_letter": 2}) // a copy is not POSTed
	b.forget(1, []string{"refused", "--force"}, "one")   // the request may still be in flight
	b.forget(0, []string{"forgotten", "NOT flagged", "unknown-outcome", r.DeadID, b.Queue + ".dead"}, "--force", "one")
	b.publish(text("one", "body"))
	b.waitOutcomes(map[string]float64{"dead_letter": 2, "done": 1})
}

// TestInspectAndForgetWaiting: the next attempt comes at once and counts from 1.
func TestInspectAndForgetWaiting(t *testing.T) {
	b := withReplica(t, env{"RETRY_BACKOFF": "1h", "RETRY_MAX_AGE": "2h"})
	b.always(testkit.Action{Status: http.StatusServiceUnavailable})
	b.publish(text("one", "body"))
	b.waitOutcomes(map[string]float64{"parked": 1})
	b.settings["RETRY_BACKOFF"] = "1h"
	r := b.record("one")
	if r.State != "waiting" || r.Deferred != 1 || r.LastOutcome != "deferred" || r.Due == nil || r.Due.Sub(r.Now) < 30*time.Minute || !strings.Contains(r.Where, b.Queue+".wait.1h") {
		t.Errorf("record: %+v", r)
	}
	b.answer(200)
	b.forget(0, []string{"forgotten", "from 1"}, "one")
	b.publish(text("one", "body")) // the original stays in the wait queue
	b.waitMetric("rabbitonce_deliveries_total", "done", 1)
	entries := b.Service.Journal.Entries()
	if n := entries[1].Header.Get("Delivery-Attempt"); n != "1" {
		t.Errorf("the next attempt is %s, want 1", n)
	}
}

// TestInspectBySource: an ID is found wherever it came from, and two messages with the same ID are distinguished.
func TestInspectBySource(t *testing.T) {
	b := withQueue(t)
	b.settings["DEDUP_ID_FROM"] = "message-id,header:x-id,correlation-id"
	b.start(nil)
	inHeader := amqp.Publishing{Headers: amqp.Table{"x-id": "one"}, Body: []byte("other")}
	b.publish(inHeader)
	b.waitOutcomes(map[string]float64{"done": 1})
	if r := b.record("one"); r.Source != "header:x-id" || r.State != "done" {
		t.Errorf("record: %+v", r)
	}
	b.publish(text("one", "body"))
	b.waitOutcomes(map[string]float64{"done": 2})
	if output := b.inspect(nil, 0, "one"); strings.Count(output, "state ") != 2 {
		t.Errorf("want both records:\n%s", output)
	}
	b.forget(2, []string{"more than one record", "--source", "header:x-id"}, "one", "--done")
	b.forget(2, []string{"--source", "message_id"}, "one", "--source", "message_id")
	b.forget(1, []string{"nothing to forget"}, "one", "--done", "--source", "correlation-id")
	b.forget(0, []string{"forgotten", "(header:x-id)"}, "one", "--done", "--source", "header:x-id")
	if r := b.record("one"); r.Source != "message-id" {
		t.Errorf("record: %+v", r)
	}
	if r := b.record("one", "--source", "message-id"); r.State != "done" {
		t.Errorf("record: %+v", r)
	}
}

// TestInspectOddIDs: an ID is found byte for byte, however long and whatever is in it.
func TestInspectOddIDs(t *testing.T) {
	b := withReplica(t, nil)
	odd := []string{
		strings.Repeat("long-", 60), "50%:of:%25", "-one", "--json", "grün ☃", "a'b\"c\\", "%sha256:one", "line\nbreak",
	}
	for _, id := range odd {
		b.publish(amqp.Publishing{Headers: amqp.Table{"x-message-id": id}})
	}
	b.waitOutcomes(map[string]float64{"done": float64(len(odd))})
	for _, id := range odd {
		if r := b.record(id); r.State != "done" {
			t.Errorf("%q: %+v", id, r)
		}
		must.Omit(t, b.inspect(nil, 0, "--", id), "line\nbreak")
		b.forget(0, []string{"forgotten"}, "--done", "--", id)
	}
	b.wantNoRecords()
}

// TestInspectForeignKey: a key of another program is explained, and left to its owner.
func TestInspectForeignKey(t *testing.T) {
	b := withQueue(t)
	key := b.Queue + "://" + b.Queue + ":one"
	for name, spoil := range map[string]func() error{
		"text": func() error { return shared.store.Set(b.Ctx, key, "garbage", time.Hour).Err() },
		"list": func() error { return shared.store.RPush(b.Ctx, key, "garbage").Err() },
	} {
		b.Must(shared.store.Del(b.Ctx, key).Err())
		b.Must(spoil())
		output := b.inspect(nil, 0, "one")
		must.Contain(t, output, "foreign", "did not write", "DEDUP_PREFIX", key)
		b.forget(1, []string{"nothing was deleted", "delete the key"}, "one", "--force", "--done")
		if n, err := shared.store.Exists(b.Ctx, key).Result(); err != nil || n != 1 {
			t.Errorf("%s: %d keys left (%v)", name, n, err)
		}
		words := arguments(t, submatch(t, output, `(redis-cli .*)`), "redis-cli")
		if n, err := shared.store.Do(b.Ctx, words[0], words[1]).Int(); err != nil || n != 1 || len(words) != 2 {
			t.Errorf("%s: %q deleted %d keys (%v)", name, words, n, err)
		}
	}
}

// TestRecordsOutOfReach: every usage error and store failure is reported with a remedy.
func TestRecordsOutOfReach(t *testing.T) {
	b := withQueue(t)
	b.Must(shared.store.Do(b.Ctx, "ACL", "SETUSER", "nothing", "on", ">secret", "+ping").Err())
	for name, c := range map[string]struct {
		settings env
		args     []string
		code     int
		words    []string
	}{
		"no such queue": {
			args:  []string{"nowhere", "one"},
			code:  2,
			words: []string{"nowhere", "not in QUEUES", b.Queue},
		},
		"no queue, no ID": {
			code:  2,
			words: []string{"2 argument(s)", "usage: rabbitonce"},
		},
		"blank ID": {
			args:  []string{b.Queue, " "},
			code:  2,
			words: []string{"not a message ID"},
		},
		"no such place": {
			args:  []string{b.Queue, "one", "--source", "body"},
			code:  2,
			words: []string{"--source", "header:NAME"},
		},
		"configuration": {
			settings: env{"DEDUP_LEASE": "soon"},
			args:     []string{b.Queue, "one"},
			code:     2,
			words:    []string{"DEDUP_LEASE"},
		},
		"memory": {
			settings: env{"DEDUP_STORE": "memory", "REDIS_URL": "", "ADMIN_ADDR": shared.closedAddr},
			args:     []string{b.Queue, "one"},
			code:     1,
			words:    []string{"is rabbitonce running", "ADMIN_ADDR"},
		},
		"store away": {
			settings: env{"REDIS_URL": "redis://" + shared.closedAddr},
			args:     []string{b.Queue, "one"},
			code:     1,
			words:    []string{shared.closedAddr, "connection refused"},
		},
		"wrong password": {
			settings: env{"REDIS_URL": storeURL("wrong")},
			args:     []string{b.Queue, "one"},
			code:     1,
			words:    []string{"WRONGPASS", "REDIS_PASSWORD"},
		},
		"no permission": {
			settings: env{"REDIS_URL": "redis://nothing:secret@" + shared.Redis.Addr},
			args:     []string{b.Queue, "one"},
			code:     1,
			words:    []string{"NOPERM", "+get"},
		},
		"another service": {
			settings: env{"REDIS_URL": "redis://" + b.Service.Addr},
			args:     []string{b.Queue, "one"},
			code:     1,
			words:    []string{"a web server", "port in REDIS_URL"},
		},
	} {
		for _, command := range []string{"inspect", "forget"} {
			t.Run(command+", "+name, func(t *testing.T) {
				code, output := b.execute(c.settings, append([]string{command}, c.args...)...)
				must.Equal(t, "exit code", c.code, code)
				must.Contain(t, output, c.words...)
			})
		}
	}
}
