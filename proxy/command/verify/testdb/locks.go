package testdb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"rabbitonce/dedup/database"
	"rabbitonce/proxy/wait"
)

const (
	// idleSeconds is how long the server keeps the locks of a process that has frozen.
	idleSeconds       = 10
	heartbeatInterval = time.Second
)

// ErrLocksLost means that the session with the locks has ended, so that the run cannot go on.
var ErrLocksLost = errors.New("verify has lost its locks in the database")

// lock is the number of an advisory lock. The triggers read these locks as switches.
type lock int

const (
	runLock    lock = iota + 1 // keeps a second run out
	gateLock                   // a held writer waits for it
	heldLock                   // MariaDB and MySQL: the held writer takes it, to make itself known
	refuseLock                 // every write fails
	burstLock                  // one write in three fails
	commitLock                 // MariaDB: not advisory, but the server's lock on all commits

	firstFateLock  lock = 10
	firstPointLock lock = 100
)

// lockStatements is a dialect's SQL for locks.
type lockStatements struct {
	begin   []string // the last one tries to take runLock, and returns 1 if it did
	end     string
	take    func(lock) []string // the last one returns 0 if it has failed without an error
	release func(lock) string
}

// locks is the session that holds the locks. They form a stack, because PostgreSQL releases a transaction's lock only
// by a rollback to a savepoint.
type locks struct {
	statements lockStatements
	held       []lock

	stop      chan struct{}
	heartbeat sync.WaitGroup

	mu   sync.Mutex // guards conn
	conn *database.Conn
}

// openLocks starts the session, and takes runLock.
func openLocks(ctx context.Context, config database.Config, statements lockStatements) (*locks, error) {
	conn, err := config.Connect(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to the database: %w", err)
	}
	l := &locks{statements: statements, conn: conn, stop: make(chan struct{})}

	taken, err := l.run(ctx, statements.begin...)
	if err == nil && taken != "1" {
		err = fmt.Errorf("another run of verify uses this database: wait for its end, "+
			"or for %d seconds if it is suspended", idleSeconds)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}

	l.heartbeat.Go(func() { l.keepAlive(ctx) })
	return l, nil
}

func (l *locks) keepAlive(ctx context.Context) {
	for !wait.AtMost(heartbeatInterval, l.stop) {
		_ = l.check(ctx) //nolint:errcheck // the next use of the session fails too
	}
}

// check fails with ErrLocksLost if the session has ended.
func (l *locks) check(ctx context.Context) error {
	if _, err := l.run(ctx, "SELECT 1"); err != nil {
		return fmt.Errorf("%w, because it was suspended or its connection broke: run it again", ErrLocksLost)
	}
	return nil
}

func (l *locks) take(ctx context.Context, wanted ...lock) error {
	for _, next := range wanted {
		l.held = append(l.held, next) // first, because a failure can leave a part to release

		result, err := l.run(ctx, l.statements.take(next)...)
		if err != nil {
			return err
		}
		if result == "0" {
			return errors.New("a connection of the service has kept a lock of verify: restart the service")
		}
	}
	return nil
}

// release releases a lock, if it is held. On PostgreSQL it must be the one that was taken last.
func (l *locks) release(ctx context.Context, unwanted lock) error {
	index := slices.Index(l.held, unwanted)
	if index < 0 {
		return nil
	}

	l.held = slices.Delete(l.held, index, index+1)
	_, err := l.run(ctx, l.statements.release(unwanted))
	return err
}

// releaseAll releases every lock but runLock. It fails with ErrLocksLost if the session has ended.
func (l *locks) releaseAll(ctx context.Context) error {
	for len(l.held) > 0 {
		_ = l.release(ctx, l.held[len(l.held)-1]) // fails only if the lock was not taken, or the session has ended
	}
	return l.check(ctx)
}

// run runs statements, and returns the first cell of the last one's result.
func (l *locks) run(ctx context.Context, statements ...string) (result string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	var rows [][]string
	for _, statement := range statements {
		rows, err = l.conn.Query(context.WithoutCancel(ctx), statement)
		if err != nil {
			return "", err
		}
	}

	if len(rows) == 0 {
		return "", nil
	}
	return rows[0][0], nil
}

func (l *locks) close(ctx context.Context) {
	close(l.stop)
	l.heartbeat.Wait()

	_, _ = l.run(ctx, l.statements.end) // the server may notice a closed connection only after the next run has begun
	l.conn.Close()
}
