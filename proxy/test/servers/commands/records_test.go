//go:build e2e

package commands

import (
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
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
func inspect(d *fixture.Deployment, settings fixture.Env, code int, args ...string) string {
	d.Helper()
	return wantCommand(d, settings, append([]string{"inspect", d.Queue}, args...), code)
}

func forget(d *fixture.Deployment, code int, words []string, args ...string) {
	d.Helper()
	wantCommand(d, nil, append([]string{"forget", d.Queue}, args...), code, words...)
}

// recordOf wants exactly one record of an ID.
func recordOf(d *fixture.Deployment, id string, args ...string) record {
	d.Helper()
	var got struct {
		Queue, ID string
		Records   []record
	}
	output := inspect(d, nil, 0, append(args, "--json", "--", id)...)
	if err := json.Unmarshal([]byte(output), &got); err != nil || len(got.Records) != 1 || got.Queue != d.Queue || got.ID != id {
		d.Fatalf("inspect: %v\n%s", err, output)
	}
	return got.Records[0]
}

// TestInspectAndForgetDone: inspect shows a done record, and forget deletes it only on explicit request.
func TestInspectAndForgetDone(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start()
	r.WaitConsuming()
	answerAll(d, 201)
	d.PublishMessages(fixture.Text("one", "secret body"))
	r.WaitOutcomes(map[string]float64{"done": 1})
	stored := recordOf(d, "one")
	if stored.State != "done" || stored.Status != 201 || stored.Attempts != 1 || stored.Source != "message-id" || stored.EverUnknown || stored.Key != d.Queue+"://"+d.Queue+":one" {
		t.Errorf("record: %+v", stored)
	}
	if left := stored.Expires.Sub(stored.Now); left < 95*time.Hour || left > 96*time.Hour {
		t.Errorf("expires in %v, want 96h", left)
	}
	output := inspect(d, nil, 0, "one")
	must.Omit(t, output, "secret body")
	must.Contain(t, output, "done, HTTP status 201", "finished. Until", stored.Key, "a record lives for 96h")

	forget(d, 1, []string{"refused", "--done", "second time"}, "one")
	forget(d, 1, []string{"refused", "--done"}, "one", "--force")
	d.PublishMessages(fixture.Text("one", "secret body"))
	r.WaitOutcomes(map[string]float64{"done": 1, "duplicate": 1})
	d.PublishMessages(fixture.Text("one", "another body"), fixture.Text("", "no ID"))
	r.TakeDeadLetters(2)
	must.Contain(t, inspect(d, r.AdminEnv(), 0, "one"), "received another message with this ID", "dead letter: conflict")
	must.Contain(t, inspect(d, r.AdminEnv(), 0), "1 message(s) without an ID were dead-lettered")
	forget(d, 0, []string{"forgotten", "SECOND TIME", "It was:", "done, HTTP status 201"}, "one", "--done")
	d.PublishMessages(fixture.Text("one", "secret body"))
	r.WaitOutcomes(map[string]float64{"done": 2, "duplicate": 1, "dead_letter": 2})
}

// TestInspectWithoutAnID: without an ID, inspect lists the unfinished messages of a stalled queue and their reasons.
func TestInspectWithoutAnID(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start(fixture.Retry500, fixture.Env{"RETRY_BACKOFF": "1h", "RETRY_MAX_AGE": "2h"})
	r.WaitConsuming()
	admin := r.AdminEnv()
	must.Contain(t, inspect(d, admin, 0), "queue "+d.Queue+": 0 request(s) in flight", "knows of no message")

	d.Must(fixture.Shared.SecuredStore.Set(d.Ctx, d.Queue+"://"+d.Queue+":spoilt", "garbage", time.Hour).Err())
	d.AnswerByID(map[string]int{"failing": 500, "wrong": 422})
	d.PublishMessages(fixture.Text("fine", "body"), fixture.Text("failing", "secret body"), fixture.Text("wrong", "secret body"), fixture.Text("spoilt", "secret body"))
	r.WaitOutcomes(map[string]float64{"done": 1, "dead_letter": 1, "parked": 2})
	output := inspect(d, admin, 0, "--json")
	var answer struct {
		Queue    string
		Messages []struct {
			ID, Why  string
			Attempts int
			At       time.Time
			Next     *time.Time
		}
	}
	if err := json.Unmarshal([]byte(output), &answer); err != nil || answer.Queue != d.Queue {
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
	d.Must(r.WaitFor(d.Ctx, "/", func(_ int, page []byte) bool { return strings.Contains(string(page), "1 dead letter is waiting") }))
	for _, output := range r.PageAndInspect() {
		must.Contain(t, output, "1 in "+d.Queue+".dead", "rabbitonce console")
		must.Equal(t, "the heading is shown", true, regexp.MustCompile(`Dead letters are waiting|1 dead letter is waiting`).MatchString(output))
		must.Omit(t, output, "No message arrived", "secret body")
	}
	output = d.WantCheck(admin, 0, [][]string{{"warn", "dead letters " + d.Queue + ".dead", "are waiting", "rabbitonce console"}})
	must.Equal(t, "mentions in check", 1, strings.Count(output, "dead letters are waiting"))
	output = inspect(d, admin, 0)
	must.Omit(t, output, "secret body", "fine", "lists them")
	must.Contain(t, output, "Messages cannot be claimed", "Find the program",
		"3 message(s) did not succeed", "fail (status 500)", "A dead letter in this list", "rabbitonce inspect "+d.Queue+" ID")
	must.Contain(t, inspect(d, admin, 0, "failing"), "last outcome     failed", "tried it", "without success: fail (status 500)")
	must.Contain(t, inspect(d, fixture.Env{"ADMIN_ADDR": fixture.Shared.ClosedAddr}, 1), "is rabbitonce running")
}

// TestInspectNothing says what it means, and where was looked.
func TestInspectNothing(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	must.Contain(t, inspect(d, nil, 1, "never"), "nothing is recorded", "message-id", "header:x-message-id",
		"%from=header%3Ax-message-id:never", "processed as if it were new", "96h", d.Queue+".dead")
	must.Contain(t, inspect(d, nil, 1, "never", "--json"), `"records": []`)
	forget(d, 1, []string{"nothing to forget", "message-id"}, "never")
	forget(d, 1, []string{`"forgotten": false`, `"problem"`, "nothing to forget"}, "never", "--json")
}

// TestInspectAndForgetInFlight: while a request is in flight, an operator cannot start a duplicate by mistake.
func TestInspectAndForgetInFlight(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start(fixture.Env{"FORWARD_TIMEOUT": "10m", "DEDUP_LEASE": "10m"})
	r.WaitConsuming()
	release := make(chan struct{})
	d.Service.Behave(fixture.Always(testkit.Action{Wait: release}))
	d.PublishMessages(fixture.Text("one", "body"))
	d.Must(d.Service.Journal.WaitBegun(d.Ctx, "one", 1))
	stored := recordOf(d, "one")
	if stored.State != "processing" || stored.Lease == nil || stored.Request == nil || !stored.Request.After(stored.Now) || !strings.Contains(stored.Where, "in flight") {
		t.Errorf("record: %+v", stored)
	}
	if holder := r.WaitState("consuming").Replica; stored.HeldBy != holder || len(holder) != 8 {
		t.Errorf("held by %q, and the replica is %q", stored.HeldBy, holder)
	}
	forget(d, 1, []string{"refused", "--force", "in flight"}, "one")
	forget(d, 1, []string{"refused", "--force"}, "one", "--done")
	if got := recordOf(d, "one"); got.State != "processing" {
		t.Errorf("after a refusal: %+v", got)
	}
	forget(d, 0, []string{"forgotten", "claimed as new", "It was:"}, "--force", "one")
	inspect(d, nil, 1, "one")
	close(release)
	// The success is recorded anyway.
	r.WaitOutcomes(map[string]float64{"done": 1})
	if got := recordOf(d, "one"); got.State != "done" {
		t.Errorf("after the success: %+v", got)
	}
}

// TestForgetOpensADeadRecord: without the dead-id, only forget reopens the record.
func TestForgetOpensADeadRecord(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start(fixture.Env{"FORWARD_TIMEOUT": "10m", "DEDUP_RETENTION": "3d"})
	r.WaitConsuming()
	d.Service.Behave(fixture.Always(testkit.Action{Close: true}))
	d.PublishMessages(fixture.Text("one", "body"))
	letter := r.TakeDeadLetters(1)[0]
	stored := recordOf(d, "one")
	if stored.State != "dead" || stored.Reason != "unknown-outcome" || !stored.EverUnknown || stored.Unknown != 1 ||
		stored.Expires.Sub(stored.Now).Round(time.Hour) != 8*72*time.Hour || stored.DeadID != letter.Headers["x-rabbitonce-dead-id"] {
		t.Errorf("record: %+v", stored)
	}
	answerAll(d, 200)
	d.PublishMessages(fixture.Text("one", "body"))
	r.WaitOutcomes(map[string]float64{"dead_letter": 2}) // a copy is not POSTed
	forget(d, 1, []string{"refused", "--force"}, "one")  // the request may still be in flight
	forget(d, 0, []string{"forgotten", "NOT flagged", "unknown-outcome", stored.DeadID, d.Queue + ".dead"}, "--force", "one")
	d.PublishMessages(fixture.Text("one", "body"))
	r.WaitOutcomes(map[string]float64{"dead_letter": 2, "done": 1})
}

// TestInspectAndForgetWaiting: the next attempt comes at once and counts from 1.
func TestInspectAndForgetWaiting(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start(fixture.Env{"RETRY_BACKOFF": "1h", "RETRY_MAX_AGE": "2h"})
	r.WaitConsuming()
	d.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusServiceUnavailable}))
	d.PublishMessages(fixture.Text("one", "body"))
	r.WaitOutcomes(map[string]float64{"parked": 1})
	d.Defaults["RETRY_BACKOFF"] = "1h"
	stored := recordOf(d, "one")
	if stored.State != "waiting" || stored.Deferred != 1 || stored.LastOutcome != "deferred" || stored.Due == nil ||
		stored.Due.Sub(stored.Now) < 30*time.Minute || !strings.Contains(stored.Where, "in a wait queue") {
		t.Errorf("record: %+v", stored)
	}
	answerAll(d, 200)
	forget(d, 0, []string{"forgotten", "from 1"}, "one")
	d.PublishMessages(fixture.Text("one", "body")) // the original stays in the wait queue
	r.WaitCount("rabbitonce_deliveries_total", "done", 1)
	entries := d.Service.Journal.Entries()
	if n := entries[1].Header.Get("Delivery-Attempt"); n != "1" {
		t.Errorf("the next attempt is %s, want 1", n)
	}
}

// TestInspectBySource: an ID is found wherever it came from, and two messages with the same ID are distinguished.
func TestInspectBySource(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	d.Defaults["DEDUP_ID_FROM"] = "message-id,header:x-id,correlation-id"
	r := d.Start()
	inHeader := amqp.Publishing{Headers: amqp.Table{"x-id": "one"}, Body: []byte("other")}
	d.PublishMessages(inHeader)
	r.WaitOutcomes(map[string]float64{"done": 1})
	if stored := recordOf(d, "one"); stored.Source != "header:x-id" || stored.State != "done" {
		t.Errorf("record: %+v", stored)
	}
	d.PublishMessages(fixture.Text("one", "body"))
	r.WaitOutcomes(map[string]float64{"done": 2})
	if output := inspect(d, nil, 0, "one"); strings.Count(output, "state ") != 2 {
		t.Errorf("want both records:\n%s", output)
	}
	forget(d, 2, []string{"more than one record", "--source", "header:x-id"}, "one", "--done")
	forget(d, 2, []string{"--source", "message_id"}, "one", "--source", "message_id")
	forget(d, 1, []string{"nothing to forget"}, "one", "--done", "--source", "correlation-id")
	forget(d, 0, []string{"forgotten", "(header:x-id)"}, "one", "--done", "--source", "header:x-id")
	if stored := recordOf(d, "one"); stored.Source != "message-id" {
		t.Errorf("record: %+v", stored)
	}
	if stored := recordOf(d, "one", "--source", "message-id"); stored.State != "done" {
		t.Errorf("record: %+v", stored)
	}
}

// TestInspectOddIDs: an ID is found byte for byte, however long and whatever is in it.
func TestInspectOddIDs(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start()
	r.WaitConsuming()
	odd := []string{
		strings.Repeat("long-", 60), "50%:of:%25", "-one", "--json", "grün ☃", "a'b\"c\\", "%sha256:one", "line\nbreak",
	}
	for _, id := range odd {
		d.PublishMessages(amqp.Publishing{Headers: amqp.Table{"x-message-id": id}})
	}
	r.WaitOutcomes(map[string]float64{"done": float64(len(odd))})
	for _, id := range odd {
		if stored := recordOf(d, id); stored.State != "done" {
			t.Errorf("%q: %+v", id, stored)
		}
		must.Omit(t, inspect(d, nil, 0, "--", id), "line\nbreak")
		forget(d, 0, []string{"forgotten"}, "--done", "--", id)
	}
	wantNoRecords(d)
}

// TestInspectForeignKey: a key of another program is explained, and left to its owner.
func TestInspectForeignKey(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	key := d.Queue + "://" + d.Queue + ":one"
	for name, spoil := range map[string]func() error{
		"text": func() error { return fixture.Shared.SecuredStore.Set(d.Ctx, key, "garbage", time.Hour).Err() },
		"list": func() error { return fixture.Shared.SecuredStore.RPush(d.Ctx, key, "garbage").Err() },
	} {
		d.Must(fixture.Shared.SecuredStore.Del(d.Ctx, key).Err())
		d.Must(spoil())
		output := inspect(d, nil, 0, "one")
		must.Contain(t, output, "foreign", "did not write", "DEDUP_PREFIX", key)
		forget(d, 1, []string{"nothing was deleted", "delete the key"}, "one", "--force", "--done")
		if n, err := fixture.Shared.SecuredStore.Exists(d.Ctx, key).Result(); err != nil || n != 1 {
			t.Errorf("%s: %d keys left (%v)", name, n, err)
		}
		words := fixture.Arguments(t, fixture.Submatch(t, output, `(redis-cli .*)`), "redis-cli")
		if n, err := fixture.Shared.SecuredStore.Do(d.Ctx, words[0], words[1]).Int(); err != nil || n != 1 || len(words) != 2 {
			t.Errorf("%s: %q deleted %d keys (%v)", name, words, n, err)
		}
	}
}

// TestRecordsOutOfReach: every usage error and store failure is reported with a remedy.
func TestRecordsOutOfReach(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	d.Must(fixture.Shared.SecuredStore.Do(d.Ctx, "ACL", "SETUSER", "nothing", "on", ">secret", "+ping").Err())
	for name, c := range map[string]struct {
		settings fixture.Env
		args     []string
		code     int
		words    []string
	}{
		"no such queue": {
			args:  []string{"nowhere", "one"},
			code:  2,
			words: []string{"nowhere", "not in QUEUES", d.Queue},
		},
		"no queue, no ID": {
			code:  2,
			words: []string{"2 argument(s)", "usage: rabbitonce"},
		},
		"blank ID": {
			args:  []string{d.Queue, " "},
			code:  2,
			words: []string{"not a message ID"},
		},
		"no such place": {
			args:  []string{d.Queue, "one", "--source", "body"},
			code:  2,
			words: []string{"--source", "header:NAME"},
		},
		"configuration": {
			settings: fixture.Env{"DEDUP_LEASE": "soon"},
			args:     []string{d.Queue, "one"},
			code:     2,
			words:    []string{"DEDUP_LEASE"},
		},
		"memory": {
			settings: fixture.Env{"DEDUP_STORE": "memory", "REDIS_URL": "", "ADMIN_ADDR": fixture.Shared.ClosedAddr},
			args:     []string{d.Queue, "one"},
			code:     1,
			words:    []string{"is rabbitonce running", "ADMIN_ADDR"},
		},
		"store away": {
			settings: fixture.Env{"REDIS_URL": "redis://" + fixture.Shared.ClosedAddr},
			args:     []string{d.Queue, "one"},
			code:     1,
			words:    []string{fixture.Shared.ClosedAddr, "connection refused"},
		},
		"wrong password": {
			settings: fixture.Env{"REDIS_URL": fixture.StoreURL("wrong")},
			args:     []string{d.Queue, "one"},
			code:     1,
			words:    []string{"WRONGPASS", "REDIS_PASSWORD"},
		},
		"no permission": {
			settings: fixture.Env{"REDIS_URL": "redis://nothing:secret@" + fixture.Shared.SecuredRedis.Addr},
			args:     []string{d.Queue, "one"},
			code:     1,
			words:    []string{"NOPERM", "+get"},
		},
		"another service": {
			settings: fixture.Env{"REDIS_URL": "redis://" + d.Service.Addr},
			args:     []string{d.Queue, "one"},
			code:     1,
			words:    []string{"a web server", "port in REDIS_URL"},
		},
	} {
		for _, command := range []string{"inspect", "forget"} {
			t.Run(command+", "+name, func(t *testing.T) {
				got := d.RunCommand(c.settings, append([]string{command}, c.args...)...)
				must.Equal(t, "exit code", c.code, got.Code)
				must.Contain(t, got.Text(), c.words...)
			})
		}
	}
}
