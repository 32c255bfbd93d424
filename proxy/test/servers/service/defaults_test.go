//go:build e2e

package service

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestTheRequiredSettingsRepeatNothing judges by the books of a handler without an inbox. Package guarantees has the cases that
// wait for no default timeout. These wait for about a minute, so all run at once, whatever -parallel says.
func TestTheRequiredSettingsRepeatNothing(t *testing.T) {
	t.Parallel()
	var running sync.WaitGroup

	for name, test := range map[string]func(b *fixture.Backlog, replicas int){
		"rabbitonce is killed":         killReplica,
		"the service is killed":        killService,
		"SIGTERM during slow requests": terminateDuringSlowRequests,
		"the store is down for long":   stopStoreDuringSlowRequests,
		"the database restarts":        restartDatabase,
		"requests end late":            answerLate,
	} {
		for _, replicas := range []int{1, 2} {
			running.Go(func() {
				t.Run(fmt.Sprintf("%s/%d", name, replicas), func(t *testing.T) {
					test(fixture.NewBacklog(fixture.NewDeployment(t, nil)), replicas)
				})
			})
		}
	}
	running.Wait()
}

// killReplica: the handler saves the killed replica's requests all the same. They become dead letters, and so may the one message
// that was claimed ahead.
func killReplica(b *fixture.Backlog, replicas int) {
	killed := b.StartReplicas(1)[0]
	b.Emptied() // so all successes are recorded
	inFlight := b.HoldRequests(1)
	for range replicas - 1 {
		b.Start().WaitConsuming()
	}

	killed.MustKill()
	b.Release()
	b.Start()

	if dead := b.Audit(inFlight...); len(dead) > len(inFlight)+1 {
		b.Errorf("dead letters of %v, want those of %v and at most one more", dead, inFlight)
	}
}

// killService: a process dies between its commits and its answers.
func killService(b *fixture.Backlog, replicas int) {
	s := newShop(b)
	b.Defaults = fixture.Env{"FORWARD_URL": "http://" + s.addr + "/orders"}
	killed := s.start(fixture.Env{"HOLD": "1"})

	var running []*fixture.Replica
	for range replicas {
		running = append(running, b.Start())
	}
	b.PublishOrders(40)

	b.Until("the handler has saved", func() (bool, error) { return len(s.saved()) > 0, nil })
	b.Must(killed.Kill())
	unanswered := s.saved()

	running[0].WaitMissing("service")
	s.start(nil)

	b.NewBooksOf(s.countSaves).Audit(b.Orders, unanswered)
}

// restartDatabase: the handler commits an order, and loses its database before it has read that order back.
func restartDatabase(b *fixture.Backlog, replicas int) {
	database, err := testkit.StartPostgres(b.Ctx)
	b.Must(err)
	b.CloseAtEnd(database)
	query := func(statement string) (string, error) { return database.Query(b.Ctx, "postgres", statement) }
	_, err = query("CREATE TABLE bills (id text)")
	b.Must(err)

	ids := fixture.IDs("order", 8)
	unlucky := ids[3]
	var worker sync.Mutex
	restart := sync.OnceValue(func() error {
		crashErr := database.Crash()
		_, readErr := query("SELECT id FROM bills")
		return errors.Join(crashErr, readErr, database.Start(b.Ctx))
	})

	b.Service.Behave(func(r testkit.Received) testkit.Action {
		worker.Lock()
		defer worker.Unlock()

		_, err := query("INSERT INTO bills VALUES ('" + r.Key + "')")
		if err == nil && r.Key == unlucky && r.Number == 1 {
			err = restart()
		}
		if err != nil {
			return testkit.Action{Status: http.StatusInternalServerError, Body: []byte(err.Error())}
		}
		return testkit.Action{}
	})
	for range replicas {
		b.Start()
	}
	b.Publish(ids...)

	books := b.NewBooksOf(func() map[string]int {
		worker.Lock()
		defer worker.Unlock()

		rows, err := query("SELECT id FROM bills")
		b.Must(err)

		bills := map[string]int{}
		for _, id := range strings.Fields(rows) {
			bills[id]++
		}
		return bills
	})
	must.Equal(b, "dead letters", []string{unlucky}, books.Audit(ids, []string{unlucky}))
}

// terminateDuringSlowRequests: the requests outlast the least default of SHUTDOWN_GRACE, 25 seconds.
func terminateDuringSlowRequests(b *fixture.Backlog, replicas int) {
	stopped := b.StartReplicas(replicas)[0]
	b.HoldRequests(replicas)

	b.Must(stopped.Term())
	stopped.WaitLog("draining")
	b.Start()
	b.Outage(27 * time.Second)
	b.Release()
	stopped.Exits(0)

	b.WantAllDoneOnce()
}

// stopStoreDuringSlowRequests: the outage outlasts the least default of DEDUP_LEASE, 30 seconds. No request may be cut off for it.
func stopStoreDuringSlowRequests(b *fixture.Backlog, replicas int) {
	b.Redis = b.StartRedis(testkit.RedisOptions{})
	b.StartReplicas(replicas)
	b.HoldRequests(replicas)

	b.Must(b.Redis.Kill())
	b.Outage(32 * time.Second)
	b.Must(b.Redis.Start(b.Ctx))
	b.Release()

	b.WantAllDoneOnce()
}

// answerLate: the handler saves after FORWARD_TIMEOUT, or behind a gateway that gives up with a status that is otherwise retried.
func answerLate(b *fixture.Backlog, replicas int) {
	b.StartReplicas(replicas)

	inDoubt := b.PublishWithFirstAnswers(map[string]testkit.Action{
		"timeout":  {Delay: 62 * time.Second, Works: true},
		"late-500": {Delay: 11 * time.Second, Works: true, Status: http.StatusInternalServerError},
		"late-429": {Delay: 11 * time.Second, Works: true, Status: http.StatusTooManyRequests},
	})
	b.PublishOrders(20)

	must.Equal(b, "dead letters", inDoubt, b.Audit(inDoubt...))
}

// shop runs testdata/shop.js.
type shop struct {
	test  fixture.Test
	addr  string
	books string // a file
}

func newShop(b *fixture.Backlog) shop {
	addr, release, err := testkit.ReserveAddr()
	b.Must(err)
	b.Cleanup(release)

	s := shop{test: b.Test, addr: addr, books: filepath.Join(b.TempDir(), "books")}
	b.Must(os.WriteFile(s.books, nil, 0o600))
	return s
}

func (s shop) start(settings fixture.Env) *testkit.Program {
	options := testkit.ProgramOptions{
		Name: "node", Path: "node", Args: []string{"testdata/shop.js"}, LogPath: s.books + ".log",
		Env: settings.With(fixture.Env{"PATH": os.Getenv("PATH"), "LISTEN": s.addr, "BOOKS": s.books}),
	}

	program, err := testkit.StartProgram(s.test.Ctx, options, s.connect)
	s.test.Must(err)
	s.test.Cleanup(func() { s.test.Must(program.Kill()) })
	return program
}

func (s shop) connect() error {
	conn, err := net.Dial("tcp", s.addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// saved returns an ID for each commit.
func (s shop) saved() []string {
	text, err := os.ReadFile(s.books)
	s.test.Must(err)
	return strings.Fields(string(text))
}

func (s shop) countSaves() map[string]int {
	saves := map[string]int{}
	for _, id := range s.saved() {
		saves[id]++
	}
	return saves
}
