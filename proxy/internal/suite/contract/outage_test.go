package contract

import (
	"net"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/testkit"
)

func TestIdleReplicaNoticesStoreOutage(t *testing.T) {
	t.Parallel()
	store, err := testkit.StartRedis(within(t), testkit.RedisOptions{Volatile: true})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	b := newBench(t, env{"REDIS_URL": store.URL, "READY_REQUIRES": "store"})
	must(t, store.Kill())
	killed := time.Now()
	b.waitStatus(func(s status) bool { return !s.Store.Up })
	if took := time.Since(killed); took > 15*time.Second {
		t.Errorf("the outage was noticed after %v", took)
	}
	code, _, err := b.Get(within(t), "/readyz")
	if up := b.metrics()["rabbitonce_store_up"]; code != 503 || up != 0 {
		t.Errorf("/readyz %d (%v), store_up %v", code, err, up)
	}
	must(t, store.Start(within(t)))
	b.waitState("consuming")
}

// A load balancer without backends accepts each connection, then closes or resets it.
func TestLastingProblemIsLoggedOnce(t *testing.T) {
	t.Parallel()
	balancer, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	t.Cleanup(func() { must(t, balancer.Close()) })
	go func() {
		for n := 0; ; n++ {
			conn, err := balancer.AcceptTCP()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 4096))
			_ = conn.SetLinger(-(n % 2))
			_ = conn.Close()
		}
	}()
	b, addr := idleBench(t), balancer.Addr().String()
	replicas := map[string]*replica{
		"store":    launch(t, b.env().with(env{"REDIS_URL": "redis://" + addr})),
		"consumer": launch(t, b.env().with(env{"RABBITMQ_URL": "amqp://" + addr})),
		"service":  launch(t, b.env().with(env{"FORWARD_URL": "http://" + addr, "FORWARD_HEALTH_PATH": "/healthz"})),
	}
	for part, r := range replicas {
		r.waitMissing(part)
	}
	time.Sleep(16 * time.Second) // a changed problem is logged after ten seconds
	for part, r := range replicas {
		if lines := r.Logs.Find(func(l testkit.LogLine) bool { return l.Fields["part"] == part }); len(lines) != 1 {
			t.Errorf("%s: %v", part, lines)
		}
	}
}
