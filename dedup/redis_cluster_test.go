//go:build e2e

package dedup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/secure"

	"github.com/redis/go-redis/v9"
)

// redisCluster is a cluster of primaries, each with a third of the slots, and
// replicas, one for each of the first primaries.
type redisCluster struct {
	primaries, replicas []*redisServer
}

const slots = 16384

// longFailureTimeout is after how many milliseconds of silence a server counts as failed. It keeps a busy machine from causing
// failovers. A test that wants one shortens it.
const longFailureTimeout = "60000"

// startCluster starts three primaries and so many replicas, and returns when
// all of them agree that the cluster is complete.
func startCluster(parent string, replicas int, args ...string) (*redisCluster, error) {
	c := &redisCluster{}
	for i := range 3 + replicas {
		bus, err := freePort()
		if err != nil {
			return nil, errors.Join(err, c.stop())
		}
		node, err := startRedis(parent, append([]string{
			"--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-node-timeout", longFailureTimeout,
			"--cluster-replica-validity-factor", "0", "--repl-diskless-sync-delay", "0",
		}, args...)...)
		if err != nil {
			return nil, errors.Join(err, c.stop())
		}
		if i < 3 {
			c.primaries = append(c.primaries, node)
		} else {
			c.replicas = append(c.replicas, node)
		}
		if err := c.join(node, bus, i); err != nil {
			return nil, errors.Join(err, c.stop())
		}
	}
	if err := within(20*time.Second, c.complete); err != nil {
		return nil, errors.Join(err, c.stop())
	}
	for i, replica := range c.replicas {
		if err := within(20*time.Second, func() error { return c.replicate(replica, c.primaries[i]) }); err != nil {
			return nil, errors.Join(err, c.stop())
		}
	}
	return c, nil
}

// join gives the i-th node its slots and lets it meet the first.
func (c *redisCluster) join(node *redisServer, bus string, i int) error {
	ctx := context.Background()
	client := node.client()
	defer client.Close()
	if err := client.Do(ctx, "CLUSTER", "SET-CONFIG-EPOCH", i+1).Err(); err != nil {
		return err
	}
	if i < 3 {
		if err := client.ClusterAddSlotsRange(ctx, i*slots/3, (i+1)*slots/3-1).Err(); err != nil {
			return err
		}
	}
	first := c.primaries[0].client()
	defer first.Close()
	if i == 0 {
		return nil
	}
	return first.Do(ctx, "CLUSTER", "MEET", "127.0.0.1", node.port(), bus).Err()
}

func (c *redisCluster) nodes() []*redisServer {
	return append(append([]*redisServer(nil), c.primaries...), c.replicas...)
}

// complete reports whether every node sees all of the others and all slots.
func (c *redisCluster) complete() error {
	for _, node := range c.nodes() {
		info, err := clusterInfo(node)
		if err != nil {
			return err
		}
		for _, want := range []string{"cluster_state:ok", fmt.Sprintf("cluster_known_nodes:%d\r", len(c.nodes()))} {
			if !strings.Contains(info, want) {
				return fmt.Errorf("%s: no %q in %s", node.address, want, info)
			}
		}
	}
	return nil
}

func clusterInfo(node *redisServer) (string, error) {
	client := node.client()
	defer client.Close()
	return client.ClusterInfo(context.Background()).Result()
}

func (c *redisCluster) replicate(replica, primary *redisServer) error {
	ctx := context.Background()
	client, of := replica.client(), primary.client()
	defer client.Close()
	defer of.Close()
	id, err := of.Do(ctx, "CLUSTER", "MYID").Text()
	if err != nil {
		return err
	}
	if err := client.ClusterReplicate(ctx, id).Err(); err != nil {
		return err
	}
	return within(10*time.Second, func() error {
		if n, err := of.Wait(ctx, 1, time.Second).Result(); n != 1 || err != nil {
			return fmt.Errorf("replicas: %d, %v", n, err)
		}
		return nil
	})
}

func (c *redisCluster) stop() error {
	var problems []error
	for _, node := range c.nodes() {
		problems = append(problems, node.stop())
	}
	return errors.Join(problems...)
}

func (c *redisCluster) config() Config {
	return Config{
		Store: StoreRedis, RedisCluster: true,
		RedisURL: secure.Secret("redis://" + c.primaries[1].address + "," + c.primaries[2].address),
	}
}

func (c *redisCluster) client() *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{c.primaries[0].address}, DisableIdentity: true,
	})
}

// newCluster starts a cluster for one test.
func newCluster(t *testing.T, replicas int, args ...string) *redisCluster {
	t.Helper()
	c, err := startCluster(t.TempDir(), replicas, args...)
	must(t, err)
	t.Cleanup(func() { must(t, c.stop()) })
	return c
}

// keyOn returns a key that no other test uses, of a slot of the i-th primary.
func keyOn(t *testing.T, c *redisCluster, i int) (key string, slot int) {
	t.Helper()
	client := c.primaries[0].client()
	defer client.Close()
	for n := 0; ; n++ {
		key = testKey(t) + strconv.Itoa(n)
		slot, err := client.ClusterKeySlot(context.Background(), key).Result()
		must(t, err)
		if slot := int(slot); slot >= i*slots/3 && slot < (i+1)*slots/3 {
			return key, slot
		}
	}
}

func TestEachPrimaryOfAClusterHasAMarker(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	s := openStore(t, c.config())
	before := wantLoss(t, s, "")
	for i, primary := range c.primaries {
		order(t, newClient(t, primary), "FLUSHALL")
		time.Sleep(2 * time.Millisecond) // the resolution of a loss's time
		got := wantLoss(t, s, "emptied")
		read, err := openStore(t, c.config()).ReadMarker(context.Background(), "p")
		if !got.Lost.After(before.Lost) || read != got || err != nil {
			t.Errorf("primary %d: %+v after %+v; read %+v, %v", i, got, before, read, err)
		}
		before = got
	}
}

// TestASlotThatMoves takes operations through all stages of a move: before,
// during (ASK), and after (MOVED).
func TestASlotThatMoves(t *testing.T) {
	c := newCluster(t, 0)
	s := openStore(t, c.config())
	waiting := c.config()
	waiting.WaitReplicas = 1
	careful := openStore(t, waiting)
	ctx := context.Background()

	key, slot := keyOn(t, c, 0)
	elsewhere, _ := keyOn(t, c, 2)
	r := claimRequest(key)
	eventually(t, s, r, Claimed)
	eventually(t, s, claimRequest(elsewhere), Claimed)
	eventually(t, careful, claimRequest(elsewhere), Busy)

	from, to := newClient(t, c.primaries[0]), newClient(t, c.primaries[1])
	fromID, err := from.Do(ctx, "CLUSTER", "MYID").Text()
	must(t, err)
	toID, err := to.Do(ctx, "CLUSTER", "MYID").Text()
	must(t, err)
	must(t, to.Do(ctx, "CLUSTER", "SETSLOT", slot, "IMPORTING", fromID).Err())
	must(t, from.Do(ctx, "CLUSTER", "SETSLOT", slot, "MIGRATING", toID).Err())
	must(t, from.Do(ctx, "MIGRATE", "127.0.0.1", c.primaries[1].port(), key, 0, 5000).Err())

	// A batch with keys on two nodes, one of them on its way. The target has
	// not seen the script yet.
	batch := []*request{
		{op: operation{kind: opClaim, key: elsewhere, token: NewToken(), lease: 1000, deadline: 1000, retention: 60_000}},
		{op: operation{kind: opRenew, key: key, token: r.Token, lease: 60_000, retention: 60_000}},
		{op: operation{kind: opRenew, key: key, token: NewToken(), lease: 60_000, retention: 60_000}},
	}
	s.backend.run(ctx, batch)
	for i, want := range []replyCode{codeBusy, codeApplied, codeNotOurs} {
		if batch[i].err != nil || batch[i].reply.code != want {
			t.Errorf("while the slot moves, call %d: %q, %v; want %q", i, batch[i].reply.code, batch[i].err, want)
		}
	}
	wantError(t, "a success that replicas must have", careful.Succeed(ctx, key, 200, payload, keep), "the slot is moving")
	if err := s.Succeed(ctx, key, 200, payload, keep); err != nil {
		t.Error("while the slot moves: ", err)
	}

	for _, node := range c.primaries {
		must(t, newClient(t, node).Do(ctx, "CLUSTER", "SETSLOT", slot, "NODE", toID).Err())
	}
	wantClaim(t, s, claimRequest(key), Done)
	// The new place is known before long: nothing is redirected any more.
	if err := within(patience, func() error {
		return ignoring(careful.Succeed(ctx, key, 200, payload, keep), "only 0 of DEDUP_WAIT_REPLICAS=1")
	}); err != nil {
		t.Error("after the move: ", err)
	}
}

// ignoring drops the error that has this text.
func ignoring(err error, text string) error {
	if err != nil && strings.Contains(err.Error(), text) {
		return nil
	}
	if err == nil {
		return errors.New("no error")
	}
	return err
}

func TestAClusterThatLosesANode(t *testing.T) {
	c := newCluster(t, 1, "--appendonly", "yes", "--appendfsync", "always") // the first primary has a replica
	cfg := c.config()
	cfg.WaitReplicas = 1
	careful, s := openStore(t, cfg), openStore(t, c.config())
	ctx := context.Background()
	onFirst, _ := keyOn(t, c, 0)
	onThird, _ := keyOn(t, c, 2)
	eventually(t, careful, claimRequest(onFirst), Claimed)
	eventually(t, s, claimRequest(onThird), Claimed)
	must(t, within(patience, func() error { return careful.Succeed(ctx, onFirst, 200, payload, keep) }))

	// Its replica takes over, with what it had to have.
	must(t, c.primaries[0].kill())
	for _, survivor := range c.nodes()[1:] {
		order(t, newClient(t, survivor), "CONFIG SET cluster-node-timeout 1000")
	}
	eventually(t, careful, claimRequest(onFirst), Done)
	eventually(t, s, claimRequest(onThird), Busy)

	// No replica: nothing of the cluster is served until the node is back.
	must(t, c.primaries[2].kill())
	if err := within(patience, func() error {
		_, err := s.Claim(ctx, claimRequest(onFirst))
		return ignoring(err, "CLUSTERDOWN")
	}); err != nil {
		t.Error("without the third node: ", err)
	}
	_, err := s.Claim(ctx, claimRequest(onFirst))
	wantError(t, "claim", err, "does not serve all slots")
	must(t, c.primaries[2].start())
	eventually(t, s, claimRequest(onFirst), Done)
	eventually(t, s, claimRequest(onThird), Busy)
}

// stuckAt is a connection on which a request with this word does not get on.
type stuckAt struct {
	net.Conn
	word string
	kept []byte
}

func (c *stuckAt) Write(request []byte) (int, error) {
	if !bytes.Contains(request, []byte(c.word)) {
		return c.Conn.Write(request)
	}
	c.kept = bytes.Clone(request)
	return len(request), nil
}

// A claim that was written by a wrong clock is released and made again. When that is stuck, the caller repeats the claim; what then arrives late, and
// only half of it, does not delete the record.
func TestHalfAClaimThatIsLate(t *testing.T) {
	c := sharedCluster.get(t)
	s := openStore(t, c.config())
	key, _ := keyOn(t, c, 0)
	r := claimRequest(key)
	address := c.primaries[0].address
	dial := func() net.Conn {
		connection, err := net.Dial("tcp", address)
		must(t, err)
		return connection
	}
	stuck := &stuckAt{Conn: dial(), word: string(opRelease)}
	node := redis.NewClient(&redis.Options{
		Addr: address, DisableIdentity: true, MaxRetries: -1, ReadTimeout: 100 * time.Millisecond,
		Dialer: func(context.Context, string, string) (net.Conn, error) { return stuck, nil },
	})
	defer node.Close()

	b := s.backend.(*redisBackend)
	b.clocks.update(address, clockReading{time.Now().Add(-time.Hour).UnixMilli(), time.Now()})
	claim := &request{op: operation{kind: opClaim, key: key, token: r.Token, fingerprint: payload, lease: 1000, deadline: 1000, retention: 60_000}}
	b.runOnServer(t.Context(), node, []*request{claim})
	if claim.err == nil || stuck.kept == nil {
		t.Fatalf("it is not stuck: %+v", claim.reply)
	}
	wantClaim(t, s, r, Claimed)
	late := dial().(*net.TCPConn)
	defer late.Close()
	must(t, errOf(late.Write(stuck.kept[:len(stuck.kept)/2])))
	_ = late.CloseWrite()
	if _, err := io.ReadAll(late); err != nil { // the server has done what it can
		t.Fatal(err)
	}
	wantClaim(t, s, claimRequest(key), Busy)
}
