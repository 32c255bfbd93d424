//go:build servers

package dedup

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func crashAndStart(t *testing.T, server *redisServer) {
	t.Helper()
	must(t, errors.Join(server.kill(), server.start()))
}

func TestAllReplicasReportOneLoss(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := func() *Store { return openStore(t, server.config()) }
	a, b := replica(), replica()
	for _, s := range []*Store{a, b, a, b} {
		wantLoss(t, s, "")
	}

	crashAndStart(t, server)
	newcomer := replica()
	wantLoss(t, newcomer, "") // it cannot tell this from a first start, and must not hide the loss from the others
	first := wantLoss(t, a, "emptied")
	for _, s := range []*Store{b, a, newcomer, replica()} {
		wantEqual(t, "the loss", first, wantLoss(t, s, "emptied"))
	}
	if got, err := replica().ReadMarker(context.Background(), "p"); got != first || err != nil {
		t.Errorf("read %+v, %v; want %+v", got, err, first)
	}

	order(t, newClient(t, server), "FLUSHALL")
	if second := wantLoss(t, b, "emptied"); !second.Lost.After(first.Lost) || wantLoss(t, a, "emptied") != second {
		t.Errorf("%+v is no second loss after %+v", second, first)
	}
	must(t, everyKeyExpires(server))
}

func TestASnapshotLosesLaterWrites(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	s := openStore(t, server.config())
	wantLoss(t, s, "")
	order(t, newClient(t, server), "SAVE")
	crashAndStart(t, server)
	wantLoss(t, s, "") // the snapshot had everything
	crashAndStart(t, server)
	wantLoss(t, s, "rolled-back")
}

func TestAnExpiredMarkerIsNoLoss(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	s := openStore(t, server.config())
	wantLoss(t, s, "")
	seen := s.backend.(*redisBackend).markers.seen
	for key, m := range seen {
		m.expires = m.expires.Add(-markerLifetime)
		seen[key] = m
		order(t, newClient(t, server), "DEL "+key)
	}
	wantLoss(t, s, "")
}

func TestEvictionIsALoss(t *testing.T) {
	t.Parallel()
	server := newServer(t, "--maxmemory", "4mb", "--maxmemory-policy", "volatile-ttl")
	s, client := openStore(t, server.config()), newClient(t, server)
	wantLoss(t, s, "")
	for i := range 80 {
		order(t, client, "SET k"+strconv.Itoa(i)+" "+strings.Repeat("x", 50_000)+" EX 60")
	}
	wantLoss(t, openStore(t, server.config()), "") // evictions before its start have no time
	first := wantLoss(t, s, "evicted")
	order(t, client, "CONFIG SET maxmemory 0")
	last := wantLoss(t, s, "evicted")
	if got := wantLoss(t, s, "evicted"); got != last || got.Since != first.Since {
		t.Errorf("%+v after %+v, without further evictions", got, last)
	}
}

func TestAdviceOnPersistenceKeepsTheRecords(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	s, client, ctx := openStore(t, server.config()), newClient(t, server), context.Background()
	r := claimRequest(testKey(t))
	must(t, succeedUnder(s, eventually(t, s, r, Claimed).Lease, 200))
	steps := regexp.MustCompile(`(CONFIG SET appendonly yes), and .*(CONFIG SET appendfsync always)\. Only then .* configuration`)
	advised := steps.FindStringSubmatch(strings.Join(warningsOf(ctx, s), "\n"))
	if advised == nil {
		t.Fatalf("advice: %q", warningsOf(ctx, s))
	}
	order(t, client, advised[1])
	order(t, client, advised[2])
	err := within(patience, func() error {
		if info := parseInfoFields(client.Info(ctx, "persistence").Val()); info["aof_rewrite_in_progress"] != "0" || info["aof_rewrite_scheduled"] != "0" {
			return errors.New("the file is not written yet")
		}
		return nil
	})
	if advice := warningsOf(ctx, s); err != nil || len(advice) > 0 {
		t.Fatal(err, advice)
	}
	server.args = append(server.args, "--appendonly", "yes")
	crashAndStart(t, server)
	eventually(t, s, r, Done)
}

func TestAdviceOnABlockingScriptKeepsTheRecords(t *testing.T) {
	t.Parallel()
	server := newServer(t, "--lua-time-limit", "10")
	s, client, ctx := openStore(t, server.config()), newClient(t, server), context.Background()
	r := claimRequest(testKey(t))
	must(t, succeedUnder(s, eventually(t, s, r, Claimed).Lease, 200))
	operator := client.Conn() // a blocked server refuses the setup of a new connection
	defer operator.Close()
	must(t, operator.Ping(ctx).Err())
	ended := make(chan error, 1)
	go func() { ended <- client.Eval(ctx, "while true do end", nil).Err() }()
	var advised []string
	if err := within(patience, func() error {
		_, err := s.Claim(ctx, r)
		if advised = regexp.MustCompile(`end it with (\w+) (\w+)`).FindStringSubmatch(fmt.Sprint(err)); advised == nil {
			return fmt.Errorf("claim: %v", err)
		}
		return operator.Do(ctx, advised[1], advised[2]).Err()
	}); err != nil {
		t.Fatal(err)
	}
	<-ended
	eventually(t, s, r, Done)
}
