package broker

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const policiesFound = "policies are read from the management API"

// seeking returns the options of a world that has no address of the management API, and the default policy.
func seeking(settings ...string) world.Options {
	return world.Options{Environ: append([]string{world.SeekManagement}, settings...)}
}

// managementPort counts what a server on the management port receives.
type managementPort struct{ requests, logins atomic.Int64 }

func serveManagementPort(w *world.World, handler http.HandlerFunc) *managementPort {
	port := new(managementPort)
	w.ServeHTTPAt(world.ManagementAddress, http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		port.requests.Add(1)
		if r.Header.Get("Authorization") != "" {
			port.logins.Add(1)
		}
		handler(rw, r)
	}))
	return port
}

func challenging(status int, realm string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("WWW-Authenticate", fmt.Sprintf("Basic realm=%q", realm))
		w.Header().Set("Location", "http://"+world.ServiceAddress)
		w.WriteHeader(status)
	}
}

// namingNodes is the broker's API, but with the cluster's name from this function, unless that returns "".
func namingNodes(w *world.World, name func() string) http.HandlerFunc {
	return func(rw http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" && r.URL.Path == "/api/cluster-name" {
			if other := name(); other != "" {
				fmt.Fprintf(rw, `{"name":%q}`, other)
				return
			}
		}
		w.Broker.Management().ServeHTTP(rw, r)
	}
}

func serveSilence(w *world.World, address string) {
	w.Net.Serve(address, func(conn net.Conn) {
		defer conn.Close()
		_, _ = io.Copy(io.Discard, conn) //nolint:errcheck // it ends with the client
	})
}

// addRecentDeadLetters adds dead letters that a redrive does not leave out for their age.
func addRecentDeadLetters(w *world.World, n int) []string {
	ids := world.IDs("dead", n)
	now := time.Now().UTC().Format(time.RFC3339)
	for _, id := range ids {
		m := world.Message(id)
		m.Headers = amqp.Table{"x-rabbitonce-queue": world.Queue, "x-rabbitonce-reason": "rejected", "x-rabbitonce-dead-at": now}
		w.PublishTo(world.DeadLetterQueue, m)
	}
	time.Sleep(time.Second)
	return ids
}

// warningsOf returns the warnings in the log, but for that of the simulated store.
func warningsOf(w *world.World) (lines []string) {
	for _, line := range w.Logged("", "level=WARN") {
		if !strings.Contains(line.Message, "keeps claims in this process only") {
			lines = append(lines, line.String())
		}
	}
	return lines
}

func wantNoManagementAlert(t *testing.T, r *world.Replica) {
	t.Helper()
	families, err := r.Registry.Gather()
	must.Succeed(t, err)
	must.Omit(t, fmt.Sprint(families), "rabbitonce_management_up")
}

func TestAFailedSearchCostsNothingAndCheckSaysWhy(t *testing.T) {
	for name, c := range map[string]struct {
		serve func(w *world.World)
		why   string
	}{
		"closed": {func(w *world.World) { w.SetDown(world.ManagementAddress, true) }, "connection refused"},
		"silent": {func(w *world.World) { serveSilence(w, world.ManagementAddress) }, "no answer within a second"},
		"forbidden": {
			func(w *world.World) { serveManagementPort(w, challenging(401, "RabbitMQ Management")) }, "the tag management",
		},
		"another server": {func(w *world.World) { serveManagementPort(w, challenging(401, "Printer")) }, "another server answers"},
		"another broker": {
			func(w *world.World) { serveManagementPort(w, namingNodes(w, func() string { return "other" })) }, "cluster_name",
		},
	} {
		world.RunCase(t, name, seeking(), func(t *testing.T, w *world.World) {
			c.serve(w)
			story.SetPolicy(w, story.Definition{"max-length": 1000})
			w.Publish("a")

			began := time.Now()
			r := w.Start("first")
			time.Sleep(time.Hour)

			w.WantOnce("a")
			must.Equal(t, "the first request comes at once", true, w.Requests()[0].At.Sub(began) < 10*time.Millisecond)
			w.Want("warnings", warningsOf(w), []string(nil))
			w.WantLogged(1, "policies are unchecked")
			wantNoManagementAlert(t, r)

			w.Declare(world.DeadLetterQueue, nil)
			timeRedrive := func(setting string) time.Duration {
				addRecentDeadLetters(w, 3)
				began := time.Now()
				got := w.StartCommand(world.Call{Args: []string{"redrive", world.Queue}, Environ: []string{setting}}).Wait()
				must.Equal(t, "exit code", 0, got.Code)
				must.Omit(t, got.Stderr, "warn")
				return time.Since(began)
			}
			lost := timeRedrive(world.SeekManagement) - timeRedrive("RABBITMQ_MANAGEMENT_URL=none")
			must.Equal(t, fmt.Sprint("a command loses a second at most, not ", lost), true, lost < 1010*time.Millisecond)

			report := w.Command("check").Stdout
			must.Contain(t, report, "tried http://"+world.ManagementAddress, c.why)
			must.Omit(t, report, "warn  policies")
		})
	}
}

func TestAnotherServerOnTheManagementPortGetsNoPassword(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"another realm":         challenging(http.StatusUnauthorized, "Printer"),
		"the realm without 401": challenging(http.StatusOK, "RabbitMQ Management"),
		"a redirect":            challenging(http.StatusFound, "RabbitMQ Management"),
	} {
		world.RunCase(t, name, seeking(), func(t *testing.T, w *world.World) {
			port := serveManagementPort(w, handler)
			w.Start("first")
			time.Sleep(time.Hour)
			w.Command("pause", world.Queue, "--all-replicas")

			must.Equal(t, "asked", true, port.requests.Load() > 0)
			must.Equal(t, "logins", int64(0), port.logins.Load())
			w.WantRequests()
		})
	}
}

func TestTheManagementPortIsLeftAlone(t *testing.T) {
	for name, setting := range map[string]string{
		"none":                     "RABBITMQ_MANAGEMENT_URL=none",
		"an unusable address":      "RABBITMQ_MANAGEMENT_URL=broker",
		"another port":             "RABBITMQ_URL=amqp://guest:guest@broker:5673/",
		"TLS":                      "RABBITMQ_URL=amqps://guest:guest@broker/",
		"TLS on the plain port":    "RABBITMQ_URL=amqps://guest:guest@broker:5672/",
		"plain on the port of TLS": "RABBITMQ_URL=amqp://guest:guest@broker:5671/",
	} {
		world.RunCase(t, name, seeking(setting), func(t *testing.T, w *world.World) {
			var connections atomic.Int64
			w.Net.Serve(world.ManagementAddress, func(conn net.Conn) {
				connections.Add(1)
				conn.Close()
			})

			w.Start("first")
			time.Sleep(5 * time.Minute)
			w.Command("check")
			must.Equal(t, "connections", int64(0), connections.Load())
		})
	}
}

func TestARefusedLoginIsTriedAgainOnlyWithNewCredentials(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	must.Succeed(t, os.WriteFile(file, []byte("guest"), 0o600))

	options := seeking()
	options.Broker.Tokens = []string{"rotated"}
	world.Run(t, options, func(t *testing.T, w *world.World) {
		port := serveManagementPort(w, challenging(http.StatusUnauthorized, "RabbitMQ Management"))
		w.StartAdjusted("first", w.Reloading("first", "RABBITMQ_PASSWORD_FILE="+file))
		time.Sleep(time.Hour)
		must.Equal(t, "logins", int64(1), port.logins.Load())

		// In one step, so that the replica cannot read an empty file as a third password.
		must.Succeed(t, os.WriteFile(file+".new", []byte("rotated"), 0o600))
		must.Succeed(t, os.Rename(file+".new", file))
		time.Sleep(time.Hour)
		must.Equal(t, "logins after a rotation", int64(2), port.logins.Load())
	})
}

func TestPoliciesAreFoundInACluster(t *testing.T) {
	world.RunCase(t, "beside a silent host", seeking("RABBITMQ_URL=amqp://guest:guest@lost,broker/"), func(_ *testing.T, w *world.World) {
		serveSilence(w, "lost:15672")
		w.Start("first")
		time.Sleep(time.Second / 2)
		w.WantLogged(1, policiesFound)
	})

	world.RunCase(t, "behind a balancer, with a name for each node", seeking(), func(_ *testing.T, w *world.World) {
		var turn atomic.Int64
		names := []string{"", "rabbit@b", "rabbit@c"}
		serveManagementPort(w, namingNodes(w, func() string { return names[turn.Add(1)%3] }))

		w.Start("first")
		time.Sleep(time.Second)
		w.WantLogged(1, policiesFound)
	})
}

func TestAFoundAPIComesAndGoesWithoutAWarning(t *testing.T) {
	world.Run(t, seeking(), func(t *testing.T, w *world.World) {
		w.Declare("expired", nil)
		story.SetPolicy(w, story.Definition{"message-ttl": 600_000, "dead-letter-exchange": "", "dead-letter-routing-key": "expired"})
		w.SetDown(world.ManagementAddress, true)
		r := w.Start("first")
		time.Sleep(10 * time.Minute)

		w.SetDown(world.ManagementAddress, false)
		time.Sleep(73 * time.Second) // a minute, which varies by a fifth
		r.WantMetric("rabbitonce_management_up", 1)

		w.SetDown(world.ManagementAddress, true)
		time.Sleep(5 * time.Minute)
		wantNoManagementAlert(t, r)
		w.WantLogged(1, "policies are unchecked")

		port := serveManagementPort(w, challenging(http.StatusUnauthorized, "Printer"))
		w.SetDown(world.ManagementAddress, false)
		time.Sleep(10 * time.Minute)
		w.WantLogged(2, "policies are unchecked")
		must.Equal(t, "logins at the port's next server", int64(0), port.logins.Load())
		w.Want("warnings", warningsOf(w), []string(nil))
	})
}

func TestWarningsOfUncheckedPoliciesWaitForTheSearch(t *testing.T) {
	options := seeking("DEADLETTER_MODE=reject", world.RetryUnknown, "ORDERING=queue")
	options.Arguments = amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed"}

	for name, want := range map[string]int{"found": 0, "not found": 2} {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Declare("failed", nil)
			w.SetDown(world.ManagementAddress, want > 0)
			r := w.Start("first")
			time.Sleep(time.Minute)

			must.Equal(t, fmt.Sprint("warnings ", warningsOf(w)), want, len(warningsOf(w)))
			must.Equal(t, "warnings of check", want, strings.Count(w.Command("check").Stdout, "warn  configuration"))

			w.SetDown(world.ManagementAddress, false)
			time.Sleep(73 * time.Second) // a minute, which varies by a fifth
			must.Omit(t, fmt.Sprint(r.Warnings.List()), "DEADLETTER_MODE", "ORDERING")
		})
	}
}

func TestFoundPoliciesLeaveASoundSetupQuiet(t *testing.T) {
	for name, c := range map[string]struct {
		version string
		prepare func(w *world.World)
	}{
		"a dead-letter exchange that only other consumers use": {"3.10.8", func(w *world.World) {
			w.Declare("failed", nil)
			w.Broker.DeclareExchange("dlx", "direct")
			w.Broker.Bind("dlx", "order.placed", "failed")
			story.SetPolicy(w, story.Definition{"dead-letter-exchange": "dlx"})
		}},
		"the default delivery limit on the dead-letter queue": {"4.3.6", func(*world.World) {}},
		"a long TTL and expiry on the dead-letter queue": {"3.10.8", func(w *world.World) {
			twoWeeks := (14 * 24 * time.Hour).Milliseconds()
			periods := story.Definition{"message-ttl": twoWeeks, "expires": twoWeeks}
			w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: `\.dead$`, Definition: periods})
		}},
		"a pattern that cannot be evaluated": {"3.10.8", func(w *world.World) {
			serveManagementPort(w, func(rw http.ResponseWriter, r *http.Request) { // the fake broker cannot evaluate it either
				if strings.HasPrefix(r.URL.Path, "/api/policies/") {
					fmt.Fprint(rw, `[{"name":"p","pattern":"^(?=cache)","apply-to":"queues","definition":{"message-ttl":1000}}]`)
					return
				}
				w.Broker.Management().ServeHTTP(rw, r)
			})
		}},
	} {
		options := seeking()
		options.Broker.Version = c.version
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			c.prepare(w)
			w.Start("first")
			time.Sleep(time.Minute)

			addRecentDeadLetters(w, 1)
			must.Omit(t, w.Command("redrive", world.Queue).Stderr, "warn")
			w.WantLogged(1, policiesFound)
			w.Want("warnings", warningsOf(w), []string(nil))

			w.Start("asked", story.WithManagement)
			time.Sleep(time.Minute)
			must.Equal(t, "a replica with the address warns", true, len(warningsOf(w)) > 0)
		})
	}
}

func rejectBad(r world.Request) world.Reply {
	if strings.HasPrefix(r.ID, "bad") {
		return world.Reply{Status: http.StatusUnprocessableEntity}
	}
	return world.Reply{}
}

func TestFoundPoliciesStopNoQueueThatDropsMessages(t *testing.T) {
	for name, c := range map[string]struct {
		settings []string
		pattern  string
		policy   story.Definition
		warning  string
	}{
		"a full dead-letter queue": {nil, "^orders", story.Definition{"max-length": 20}, "a dead letter that arrives in the full queue"},
		"the same with an address": {[]string{story.WithManagement}, "^orders", story.Definition{"max-length": 20}, "deletes the oldest"},
		"dead letters that expire": {nil, "^orders", story.Definition{"message-ttl": 3_600_000}, "dead letters are kept for only 1h"},
		"rejects that reach no queue": {
			[]string{"DEADLETTER_MODE=reject", world.RetryUnknown}, "^orders$", story.Definition{"message-ttl": 600_000}, "has no dead-letter",
		},
		"a delay under ORDERING": {
			[]string{"ORDERING=queue", world.RetryUnknown},
			"^orders$",
			story.Definition{"message-ttl": 600_000, "delayed-retry-type": "all", "delayed-retry-min": 1000},
			"breaks ORDERING",
		},
	} {
		options := seeking(append(c.settings, "PREFETCH=8")...)
		options.Broker.Version = "4.3.6"
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: c.pattern, Definition: c.policy})
			w.Handle(rejectBad)
			w.Start("first")

			for i := range 50 {
				time.Sleep(30 * time.Second)
				w.Publish(fmt.Sprint("bad-", i), fmt.Sprint("good-", i))
			}
			time.Sleep(time.Minute)

			must.Equal(t, "good messages that are done", 50, story.CountSuccesses(w))
			must.Contain(t, fmt.Sprint(warningsOf(w)), c.warning)
			must.Omit(t, fmt.Sprint(warningsOf(w)), "holds dead letters back", "action=refuse")
		})
	}
}

func TestAFoundLimitOfTheDeadLetterQueueAloneKeepsItsOldest(t *testing.T) {
	world.Run(t, seeking(), func(_ *testing.T, w *world.World) {
		w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: `\.dead$`, Definition: story.Definition{"max-length": 2}})
		w.Handle(rejectBad)
		w.Start("first")

		for _, id := range world.IDs("bad", 5) {
			time.Sleep(time.Minute)
			w.Publish(id)
		}
		time.Sleep(time.Minute)
		w.WantDeadLetters("bad-0 rejected", "bad-1 rejected")
	})
}

func TestAFullDeadLetterQueueStopsASourceThatRefusesMessagesOnlyWithAnAddress(t *testing.T) {
	for name, options := range map[string]world.Options{"found": seeking(), "configured": seeking(story.WithManagement)} {
		options.Arguments = amqp.Table{"x-overflow": "reject-publish"}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: ".*", Definition: story.Definition{"max-length": 5}})
			w.Handle(rejectBad)
			r := w.Start("first", "PREFETCH=8")

			for i := range 10 {
				time.Sleep(30 * time.Second)
				w.Publish(fmt.Sprint("bad-", i), fmt.Sprint("good-", i))
			}
			time.Sleep(time.Minute)

			holdsBack := name == "configured"
			must.Equal(t, "dead letters wait", holdsBack, !r.Status().Queues[0].DeadLetters.Up)
			must.Equal(t, "the warning says so", holdsBack, strings.Contains(fmt.Sprint(warningsOf(w)), "holds dead letters back"))
		})
	}
}

func TestThePageIsNotGreenWhileFullQueuesOfItsOwnStopTheSource(t *testing.T) {
	world.Run(t, seeking("PREFETCH=8"), func(t *testing.T, w *world.World) {
		w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: `^orders\.`, Definition: story.Definition{"max-length": 2}})
		w.Handle(rejectBad)
		r := w.Start("first")

		const pairs = 300
		for i := range pairs {
			time.Sleep(time.Second)
			w.Publish(fmt.Sprint("bad-", i), fmt.Sprint("good-", i))
		}

		for range 20 {
			time.Sleep(time.Minute)
			must.Equal(t, "good messages wait", true, story.CountSuccesses(w) < pairs)

			header, _, _ := strings.Cut(story.StatusPageOf(r), "</header>")
			must.Omit(t, header, `class="mark ok"`, `class="mark info"`)
			must.Contain(t, story.ShownNotice(r, "dead-letter-publishing").Said, "orders.dead seems full")
		}
	})
}

func TestARedriveKeepsWithinAFoundLimit(t *testing.T) {
	world.Run(t, seeking(), func(t *testing.T, w *world.World) {
		story.SetPolicy(w, story.Definition{"max-length": 50})
		w.Declare(world.DeadLetterQueue, nil)
		all := addRecentDeadLetters(w, 200)
		w.Handle(world.Always(world.Reply{Delay: 4 * time.Second}))
		story.StartSettled(w, "first")

		w.Want("the exit code", w.Command("redrive", world.Queue).Code, 0)
		time.Sleep(10 * time.Minute)
		must.Equal(t, "done", len(all), story.CountSuccesses(w))
	})
}

func TestGoodMessagesBehindInvalidOnesOutliveAFoundTTL(t *testing.T) {
	for _, ttl := range []time.Duration{2 * time.Minute, 10 * time.Minute} {
		world.RunCase(t, ttl.String(), seeking(), func(t *testing.T, w *world.World) {
			story.SetPolicy(w, story.Definition{"message-ttl": ttl.Milliseconds()})
			w.Handle(rejectBad)
			w.Publish(world.IDs("bad", 100)...)
			w.Publish(world.IDs("good", 50)...)

			w.Start("first")
			time.Sleep(time.Hour)
			must.Equal(t, "good messages that are done", 50, story.CountSuccesses(w))
			must.Equal(t, "drops", 0, len(w.Broker.Drops()))
		})
	}
}

func TestWarningsThatOnlyTheAPICanEndSaySo(t *testing.T) {
	const stays = "this warning stays until rabbitonce can read policies"

	for name, c := range map[string]struct {
		setting  string
		warnings int
	}{
		"ordering":    {"ORDERING=queue", 2}, // the second is the broker's default delivery limit
		"reject mode": {"DEADLETTER_MODE=reject", 1},
	} {
		options := seeking(c.setting, world.RetryUnknown)
		options.Broker.Version = "4.3.6"
		options.Arguments = amqp.Table{
			"x-queue-type": "quorum", "x-single-active-consumer": true,
			"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "parked",
		}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Declare("parked", nil)
			story.SetPolicy(w, story.Definition{"delivery-limit": -1})
			w.SetDown(world.ManagementAddress, true)
			r := w.Start("first")
			time.Sleep(time.Minute)

			warnings := func() string { return fmt.Sprint(r.Status().Warnings, r.Status().Queues[0].Warnings) }
			w.Want("warnings that say how they end", strings.Count(warnings(), stays), c.warnings)

			w.SetDown(world.ManagementAddress, false)
			time.Sleep(5 * time.Minute)
			w.Want("warnings with the API", warnings(), "[] []")
		})
	}
}
