//go:build e2e && linux

package standardports

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

func via(hosts string) fixture.Env {
	return fixture.Env{"RABBITMQ_URL": "amqp://guest:guest@" + hosts + "/"}
}

// stranger is a server that asks every request for a login.
type stranger struct{ requests, logins atomic.Int64 }

func startStranger(d *fixture.Deployment, address string) (*stranger, string) {
	s := new(stranger)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		if r.Header.Get("Authorization") != "" {
			s.logins.Add(1)
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="Printer"`)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	d.Must(server.Listener.Close())

	var err error
	server.Listener, err = net.Listen("tcp", address)
	d.Must(err)
	server.Start()
	d.Cleanup(server.Close)
	return s, server.URL
}

// wantQuietWork starts a replica, and wants it to log this of its search, to work, and to warn of nothing.
func wantQuietWork(d *fixture.Deployment, settings fixture.Env, logged string) {
	d.Helper()
	r := d.Start(settings)
	r.WaitLine(func(line testkit.LogLine) bool { return strings.HasPrefix(line.Message(), logged) })

	d.Publish("a")
	d.Answered("a")
	for _, line := range r.Logs.Lines() {
		if level := line.Fields["level"]; level == "WARN" || level == "ERROR" {
			d.Errorf("the log says: %s", line.Text)
		}
	}
}

func TestPoliciesAreFound(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]fixture.Env{
		"without a port": via("127.0.0.1"),
		"with TLS":       {"RABBITMQ_URL": "amqps://guest:guest@127.0.0.1/", "RABBITMQ_TLS_CA_FILE": authority.File},
		"on one of two":  via(closedHost + ",127.0.0.1"),
	} {
		t.Run(name, func(t *testing.T) {
			d := deploy(t, nil)
			wantQuietWork(d, settings, "policies are read")
			d.WantCheck(settings, 0, [][]string{{"ok", "policies", "read from the management API"}})
		})
	}
}

func TestTheSearchUsesNoHTTPProxy(t *testing.T) {
	d := deploy(t, nil)
	proxy, address := startStranger(d, "127.0.0.1:0")

	settings := via("0.0.0.0").With(fixture.Env{"HTTP_PROXY": address}) // this machine, which Go does not exempt as it does 127.0.0.1
	wantQuietWork(d, settings, "policies are read")
	must.Equal(t, "requests", int64(0), proxy.requests.Load())
}

func TestAClosedPortIsNoFault(t *testing.T) {
	d := deploy(t, nil)
	wantQuietWork(d, via(closedHost), "policies are unchecked")
	d.WantCheck(via(closedHost), 0, [][]string{{"info", "tried http://" + closedHost + ":15672", "connection refused"}})
}

func TestASilentPortIsNoFault(t *testing.T) {
	d := deploy(t, nil)
	listener, err := net.Listen("tcp", silentHost+":15672")
	d.Must(err)
	d.CloseAtEnd(listener)

	wantQuietWork(d, via(silentHost), "policies are unchecked")
	d.WantCheck(via(silentHost), 0, [][]string{{"info", "no answer within a second"}})
}

func TestAnotherServerGetsNoPassword(t *testing.T) {
	d := deploy(t, nil)
	server, _ := startStranger(d, strangerHost+":15672")
	settings := via(strangerHost)

	wantQuietWork(d, settings, "policies are unchecked")
	d.WantCheck(settings, 0, [][]string{{"info", "another server answers"}})
	d.PublishDeadLetters("b")
	must.Equal(t, "exit code", 0, d.RunCommand(settings, "redrive", d.Queue).Code)

	must.Equal(t, "asked", true, server.requests.Load() > 0)
	must.Equal(t, "logins", int64(0), server.logins.Load())
}

func TestAUserWithoutTheTagIsNoFault(t *testing.T) {
	d := deploy(t, nil)
	user := d.Queue
	d.AddUser(user)
	d.Grant(user, "/", fixture.AllPermissions)
	settings := fixture.Env{"RABBITMQ_URL": "amqp://" + url.UserPassword(user, fixture.Password).String() + "@127.0.0.1/"}

	wantQuietWork(d, settings, "policies are unchecked")
	d.WantCheck(settings, 0, [][]string{{"info", "Give the user the tag management"}})
	d.Eventually("one refusal for the replica, and one for check", func() error {
		log, err := os.ReadFile(d.Broker.LogPath)
		if n := strings.Count(string(log), "HTTP access denied: user '"+user+"'"); err == nil && n != 2 {
			return fmt.Errorf("the broker has logged %d", n)
		}
		return err
	})

	d.Ctl("set_user_tags", user, "management")
	d.WantCheck(settings, 0, [][]string{{"ok", "policies", "read from the management API"}})
}
