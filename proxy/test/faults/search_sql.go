package faults

import (
	"errors"
	"strconv"
	"sync"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// books is the service's own PostgreSQL, in which each work leaves a row with its mark. It is safe for concurrent use.
type books struct {
	servers testkit.Databases
	in      testkit.Inbox

	mu      sync.Mutex
	session *testkit.SQLSession
	rows    int
	savedAt map[check.ID]time.Time // when the first row of each ID was certainly visible
	err     error                  // of the commits
}

func openBooks() (*books, error) {
	ctx, cancel := within()
	defer cancel()

	b := &books{savedAt: map[check.ID]time.Time{}}

	var err error
	if b.in, err = b.servers.NewInbox(ctx, testkit.PostgreSQL); err == nil {
		b.session, err = testkit.OpenSQL(ctx, b.in.OwnerURL())
	}
	if err != nil {
		return nil, errors.Join(err, b.servers.Close())
	}
	return b, nil
}

// settings turn the search of addSearch into a query.
func (b *books) settings() map[string]string {
	return map[string]string{
		"QUEUE_LOOKUP_FORWARD_LOOKUP_URL":  b.in.ReaderURL(b.in.Addr),
		"QUEUE_LOOKUP_FORWARD_LOOKUP_BODY": "SELECT message_id FROM processed_messages WHERE message_id = {mark}",
		"QUEUE_LOOKUP_FORWARD_LOOKUP_TEXT": "",
	}
}

// commit adds a row. Like an application without an inbox, it adds another for a repeat.
func (b *books) commit(id check.ID, mark string) {
	ctx, cancel := within()
	defer cancel()

	b.mu.Lock()
	defer b.mu.Unlock()

	b.rows++
	b.err = errors.Join(b.err, b.session.Exec(ctx, testkit.InsertKey(mark, strconv.Itoa(b.rows))))
	if b.savedAt[id].IsZero() {
		b.savedAt[id] = time.Now()
	}
}

// take returns, for each request of a round, the latest time before it at which a query can have missed the work. The
// database does not tell when one did.
func (b *books) take(requests []check.Request) (map[check.ID][]time.Time, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	misses := map[check.ID][]time.Time{}
	for _, r := range requests {
		latest := r.Sent.Add(-time.Nanosecond)
		if saved := b.savedAt[r.ID]; saved.Before(latest) {
			latest = saved
		}
		misses[r.ID] = append(misses[r.ID], latest)
	}

	clear(b.savedAt)
	return misses, b.err
}

func (b *books) close() error {
	b.session.Close()
	return b.servers.Close()
}
