//go:build faults

package faults

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
	"rabbitonce/proxy/test/kit/testseed"
)

// TestFaults runs for FAULTS_SECONDS (60) with FAULTS_REPLICAS (3), in rounds whose seeds count up from FAULTS_SEED (see
// firstSeed). FAULTS_ORDERING=1, FAULTS_AUTO_DELETE=1 and FAULTS_JOBS=0 change the mix of queues. FAULTS_DELIVERY_LIMIT (none) puts
// them under a policy, and FAULTS_BATCH (none) sets FORWARD_BATCH where it is allowed. FAULTS_STORE is redis, postgres or mariadb.
// FAULTS_SEARCH=1 makes the lookup a search, and FAULTS_SEARCH_SQL=1 a search in PostgreSQL.
// FAULTS_LOGIN=1 adds a login, whose sessions expire and are revoked.
// FAULTS_TTL_SECONDS (none) gives the queues a TTL, which must outlast a round. FAULTS_ZERO_PRIORITY=1 publishes the priority 0.
// FAULTS_CLOCK_JUMPS=0 leaves out the jumps of the clock, for which every library is compiled once more.
// FAULTS_BESIDE (none) is the commit of the previous release, which one replica then runs.
// Everything has to settle after each round of FAULTS_ROUND_SECONDS (180).
//
// Use a delivery limit of 5: with 2, a single crash can exceed it.
func TestFaults(t *testing.T) {
	left := time.Duration(setting(t, "FAULTS_SECONDS", 60)) * time.Second
	roundLength := time.Duration(max(1, setting(t, "FAULTS_ROUND_SECONDS", 180))) * time.Second
	seed := firstSeed(t)
	queues := mix{
		ordering: setting(t, "FAULTS_ORDERING", 0) > 0, autoDelete: setting(t, "FAULTS_AUTO_DELETE", 0) > 0, jobs: setting(t, "FAULTS_JOBS", 1) > 0,
		listings: true, pauses: true, batch: setting(t, "FAULTS_BATCH", 0), deliveryLimit: setting(t, "FAULTS_DELIVERY_LIMIT", 0),
		search: setting(t, "FAULTS_SEARCH", 0) > 0, login: setting(t, "FAULTS_LOGIN", 0) > 0,
		ttl: time.Duration(setting(t, "FAULTS_TTL_SECONDS", 0)) * time.Second, zeroPriority: setting(t, "FAULTS_ZERO_PRIORITY", 0) > 0,
		steadyClock: setting(t, "FAULTS_CLOCK_JUMPS", 1) == 0,
	}
	queues.searchSQL = setting(t, "FAULTS_SEARCH_SQL", 0) > 0
	queues.search = queues.search || queues.searchSQL
	if queues.zeroPriority && queues.ordering {
		t.Fatal("FAULTS_ZERO_PRIORITY gives all messages one correlation ID, which FAULTS_ORDERING takes for their key: choose one")
	}
	if queues.deliveryLimit == 1 {
		t.Fatal("FAULTS_DELIVERY_LIMIT is 1: the program supports 2 or more")
	}
	run := programs{binary: shared.Binary.Path, settings: queues.settings(), mix: queues, store: os.Getenv("FAULTS_STORE")}
	if !queues.steadyClock {
		jumping, err := buildJumping(t.Context())
		must.Succeed(t, err)
		defer func() { must.Succeed(t, jumping.Remove()) }()
		run.jumping = jumping.Path
	}
	if commit := os.Getenv("FAULTS_BESIDE"); commit != "" {
		released, err := testkit.BuildCommit(t.Context(), commit)
		must.Succeed(t, err)
		defer func() { _ = released.Remove() }()
		run.released = released.Path
	}

	s := newTestStage(t, run, setting(t, "FAULTS_REPLICAS", 3))
	sum := summary{mix: queues}
	for ; left > 0; left -= roundLength {
		d := min(left, roundLength)
		h, err := s.round(seed, d, queues.lanes())
		if err != nil {
			t.Fatalf("round with FAULTS_SEED=%d: %v", seed, err)
		}
		report := check.Check(h)
		sum.add(seed, h, report, d, s.parked)
		t.Logf("seed %d: %s", seed, roundLine(h, report))
		if len(report.Violations) > 0 {
			t.Errorf("round with FAULTS_SEED=%d broke promises:\n%s", seed, explain(h, report))
		}
		seed++
	}
	fmt.Print(sum.text())
	if queues.login {
		issued, denied := s.service.sessions.counts()
		t.Logf("%d logins, and %d requests with an ended session", issued, denied)
		if denied == 0 {
			t.Error("no request has met an ended session")
		}
	}
	if err := errors.Join(sum.conclusive(), sum.verdict()); err != nil {
		t.Error(err)
	}
}

func newTestStage(t *testing.T, run programs, replicas int) *stage {
	t.Helper()
	s, err := newStage(&shared, run, replicas, t.Logf)
	must.Succeed(t, err)
	t.Cleanup(func() { must.Succeed(t, s.close()) })
	return s
}

// firstSeed is FAULTS_SEED, or else the seed of this test run.
func firstSeed(t *testing.T) uint64 {
	t.Helper()

	seed := setting(t, "FAULTS_SEED", int(testseed.Get(t)))
	t.Logf("FAULTS_SEED=%d", seed)
	return uint64(seed)
}

// setting reads a whole number from the environment.
func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		t.Fatalf("%s is %q: it must be a whole number", name, text)
	}
	return n
}
