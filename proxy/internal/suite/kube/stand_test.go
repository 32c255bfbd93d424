package kube

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/testkit"
)

// patience bounds a test: a hang becomes a failure, a busy machine does not.
const patience = 4 * time.Minute

// stand is one test's corner of the cluster: a namespace with the chart's workload, a queue, and the journal of its service.
type stand struct {
	t       *testing.T
	ctx     context.Context // ends with the test's patience
	name    string          // of the namespace and the queue
	service *testkit.Service
	client  *testkit.Client

	mu     sync.Mutex
	events []event
}

// event is what a pod's service reports: started, stopping, gone.
type event struct {
	pod, what string
	open      string // requests in flight
	at        time.Time
}

// required is for all tests; each lays its own values over it.
const required = `
service:
  image: {repository: localhost/service, tag: dev, pullPolicy: Never}
  args: [serve]
  env: {COLLECTOR: "http://%s"}
  securityContext:
    {runAsNonRoot: true, runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
rabbitonce:
  image: {repository: localhost/rabbitonce, tag: dev, pullPolicy: Never}
  queues: [%s]
  forwardUrl: http://127.0.0.1:8080/orders
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
`

// newStand returns a stand whose queue exists and whose service has the given behaviour. Nothing runs in the namespace yet.
func newStand(t *testing.T, behaviour testkit.Behaviour) *stand {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	s := &stand{t: t, ctx: ctx, name: strings.ToLower(strings.NewReplacer("/", "-", "_", "-").Replace(t.Name()))}
	var err error
	s.service, err = testkit.StartService(behaviour)
	s.must(err)
	t.Cleanup(func() { _ = s.service.Close() })
	s.service.Other(s.hear)
	s.client, err = testkit.Dial(shared.Broker.URL)
	s.must(err)
	t.Cleanup(func() { _ = s.client.Close() })
	s.must(s.client.DeclareQuorum(s.name, nil))
	s.must(s.client.DeclareQuorum(s.name+".dead", nil))
	namespace(t, s.name)
	t.Cleanup(func() {
		if t.Failed() {
			s.tellMore()
		}
		_, _ = run(context.WithoutCancel(ctx), "", "kubectl", "delete", "namespace", s.name, "--wait=false")
		_, _ = run(context.WithoutCancel(ctx), "", "kubectl", "delete", "pods", "--all", "--namespace", s.name, "--force", "--grace-period=0", "--wait=false")
	})
	return s
}

// install applies the chart, with values of the test's own laid over the required ones, and waits until its pods are ready.
func (s *stand) install(values string) {
	s.t.Helper()
	way, err := startRelay(s.service.Addr)
	s.must(err)
	s.t.Cleanup(func() { _ = way.Close() })
	s.apply(chart(s.t, s.name, fmt.Sprintf(required, way.Addr, s.name), values))
}

func (s *stand) apply(manifest string) {
	s.t.Helper()
	_, err := run(s.ctx, manifest, "kubectl", "apply", "--namespace", s.name, "-f", "-")
	s.must(err)
	if strings.Contains(manifest, "kind: Deployment") {
		s.rolledOut()
	}
}

func (s *stand) rolledOut() {
	s.t.Helper()
	names, err := run(s.ctx, "", "kubectl", "get", "deployments", "--namespace", s.name, "--output", "name")
	s.must(err)
	for _, name := range strings.Fields(names) {
		_, err := run(s.ctx, "", "kubectl", "rollout", "status", name, "--namespace", s.name, "--timeout", "2m")
		s.must(err)
	}
}

// hear records the services' events; any other request is answered 200.
func (s *stand) hear(_ http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/event" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := r.URL.Query()
	s.events = append(s.events, event{pod: q.Get("pod"), what: q.Get("event"), open: q.Get("open"), at: time.Now()})
}

func (s *stand) heard(what string) []event {
	s.mu.Lock()
	defer s.mu.Unlock()
	var of []event
	for _, e := range s.events {
		if e.what == what {
			of = append(of, e)
		}
	}
	return of
}

// pods waits until there are n that are ready, and no others.
func (s *stand) pods(n int) []pod {
	s.t.Helper()
	var living []pod
	s.eventually(fmt.Sprintf("%d pods are ready", n), func() error {
		var err error
		living, err = pods(s.ctx, s.name)
		if err != nil {
			return err
		}
		for _, p := range living {
			if !p.ready() {
				return fmt.Errorf("%s is not ready", p.Metadata.Name)
			}
		}
		if len(living) != n {
			return fmt.Errorf("there are %d pods", len(living))
		}
		return nil
	})
	return living
}

func (s *stand) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *stand) eventually(what string, condition func() error) {
	s.t.Helper()
	for {
		err := condition()
		if err == nil {
			return
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-s.ctx.Done():
			s.t.Fatalf("waited for this: %s: %v", what, err)
		}
	}
}

// tellMore logs diagnostics for a failure.
func (s *stand) tellMore() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), 20*time.Second)
	defer cancel()
	events, err := run(ctx, "", "kubectl", "get", "events,pods", "--namespace", s.name)
	s.t.Logf("%s\n%v", events, err)
	logs, err := run(ctx, "", "kubectl", "logs", "--namespace", s.name, "--selector", "app.kubernetes.io/instance=orders", "--all-containers", "--prefix", "--tail", "30")
	s.t.Logf("%s\n%v", logs, err)
}
