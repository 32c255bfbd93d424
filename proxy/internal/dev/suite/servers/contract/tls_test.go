//go:build e2e

package contract

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// withTLS begins a test whose settings log in by certificate.
func withTLS(t *testing.T) *queueTest {
	b := withQueue(t)
	b.settings = b.settings.with(certificateOf(t, shared.authority, testkit.Holder{Name: "certified"})).
		with(env{"RABBITMQ_URL": "amqps://" + shared.Broker.TLSAddr, "RABBITMQ_TLS_CA_FILE": shared.authority.File})
	return b
}

// certificateOf returns the settings for a new certificate. Each has files of its own.
func certificateOf(t *testing.T, by *testkit.Authority, holder testkit.Holder) env {
	t.Helper()
	issuing.Lock()
	defer issuing.Unlock()
	c, err := by.Issue(holder)
	must.Succeed(t, err)
	settings := env{"RABBITMQ_TLS_CERT_FILE": c.File, "RABBITMQ_TLS_KEY_FILE": c.KeyFile}
	for name, file := range settings {
		content, err := os.ReadFile(file)
		must.Succeed(t, err)
		settings[name] = writeFile(t, string(content))
	}
	return settings
}

// issuing is held while an authority's files, which are named after the holder, are written and read.
var issuing sync.Mutex

func otherAuthority(t *testing.T) *testkit.Authority {
	authority, err := testkit.NewAuthority(t.TempDir(), "other")
	must.Succeed(t, err)
	return authority
}

var credentials = url.UserPassword("sidecar", password).String() + "@"

func TestTLSLogins(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]env{
		"login by certificate":                     nil,
		"login by certificate, a user name given":  {"RABBITMQ_URL": "amqps://somebody@" + shared.Broker.TLSAddr},
		"login by password":                        {"RABBITMQ_URL": "amqps://" + credentials + shared.Broker.TLSAddr},
		"login by password from its variable":      {"RABBITMQ_USERNAME": "sidecar", "RABBITMQ_PASSWORD": password},
		"another name of the broker's certificate": {"RABBITMQ_TLS_SERVER_NAME": "rabbit.example.com"},
		"another host that is plain text":          {"RABBITMQ_URL": "amqps://" + shared.Broker.Addr + "," + shared.Broker.TLSAddr},
	} {
		t.Run(name, func(t *testing.T) {
			b := withTLS(t)
			b.start(settings)
			b.works()
		})
	}
}

// The first request comes as soon as /startupz answers.
func TestPublishingOverTLS(t *testing.T) {
	t.Parallel()
	for holder, want := range map[string]string{"certified": `"routed":true`, "unknown": "ssl_cert_login_from"} {
		t.Run(holder, func(t *testing.T) {
			b := withTLS(t)
			addr, release, err := testkit.ReserveAddr()
			b.Must(err)
			defer release()
			target := "amq.default/" + b.Queue
			b.start(certificateOf(t, shared.authority, testkit.Holder{Name: holder}).with(env{"PUBLISH_TO": target, "SIDECAR_ADDR": addr, "PUBLISH_TIMEOUT": "15s"}))
			b.get("/startupz")
			request, err := http.NewRequestWithContext(b.Ctx, http.MethodPost, "http://"+addr+"/publish/"+target, strings.NewReader("body"))
			b.Must(err)
			request.Header.Set("Idempotency-Key", "a")
			response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
			b.Must(err)
			defer response.Body.Close()
			answer, err := io.ReadAll(response.Body)
			b.Must(err)
			must.Contain(t, string(answer), want)
		})
	}
}

// TestTLSMistakes are named by the program and by check, with the variables to change.
func TestTLSMistakes(t *testing.T) {
	t.Parallel()
	other := otherAuthority(t)
	for name, c := range map[string]struct {
		settings env
		why      string
		words    []string
	}{
		"the system's authorities": {env{"RABBITMQ_TLS_CA_FILE": ""}, "tls", []string{"unknown authority", "RABBITMQ_TLS_CA_FILE"}},
		"another authority":        {env{"RABBITMQ_TLS_CA_FILE": other.File}, "tls", []string{"unknown authority", "RABBITMQ_TLS_CA_FILE"}},
		"another name":             {env{"RABBITMQ_TLS_SERVER_NAME": "other.example.com"}, "tls", []string{"other.example.com", "RABBITMQ_TLS_SERVER_NAME"}},
		"no certificate": {
			env{"RABBITMQ_TLS_CERT_FILE": "", "RABBITMQ_TLS_KEY_FILE": "", "RABBITMQ_URL": "amqps://" + credentials + shared.Broker.TLSAddr},
			"tls",
			[]string{"RABBITMQ_TLS_CERT_FILE"},
		},
		"expired certificate":              {certificateOf(t, shared.authority, testkit.Holder{Name: "certified", Expired: true}), "tls", []string{"expired", "RABBITMQ_TLS_CERT_FILE"}},
		"certificate of another authority": {certificateOf(t, other, testkit.Holder{Name: "certified"}), "tls", []string{"RABBITMQ_TLS_CERT_FILE"}},
		"certificate of no user":           {certificateOf(t, shared.authority, testkit.Holder{Name: "unknown"}), "login-refused", []string{"EXTERNAL", "ssl_cert_login_from"}},
		"TLS on the plain port":            {env{"RABBITMQ_URL": "amqps://" + shared.Broker.Addr}, "tls", []string{"does not use TLS", "amqp://"}},
		"plain text on the port for TLS": {
			env{"RABBITMQ_URL": "amqp://" + credentials + shared.Broker.TLSAddr, "RABBITMQ_TLS_CA_FILE": "", "RABBITMQ_TLS_CERT_FILE": "", "RABBITMQ_TLS_KEY_FILE": ""},
			"network",
			[]string{"amqps://"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := withTLS(t)
			b.start(c.settings)
			if why := b.waitMissing(append(c.words, "consumer")...).Queues[0].Consumer.Why; why != c.why {
				t.Errorf("the reason is %q, want %q", why, c.why)
			}
			b.wantCheck(c.settings, 1, [][]string{append([]string{"FAIL  broker"}, c.words...)})
		})
	}
}

// Each new connection reads the files, and waits if it finds none of use.
func TestRotatedCertificate(t *testing.T) {
	b := withTLS(t)
	files := certificateOf(t, otherAuthority(t), testkit.Holder{Name: "rotated"})
	b.start(files)
	b.waitMissing("consumer", "RABBITMQ_TLS_CERT_FILE")
	rotate := func() {
		for name, file := range certificateOf(t, shared.authority, testkit.Holder{Name: "rotated"}) {
			b.Must(os.Rename(file, files[name]))
		}
	}
	rotate()
	b.works()
	b.wantCheck(files, 0, nil)
	b.Must(os.Remove(files["RABBITMQ_TLS_CERT_FILE"]))
	b.ctl("close_all_user_connections", "rotated", "test")
	if why := b.waitMissing("consumer", "RABBITMQ_TLS_CERT_FILE", "no such file").Queues[0].Consumer.Why; why != "settings" {
		t.Errorf("the reason is %q", why)
	}
	rotate()
	b.waitState("consuming")
	if n := b.metric("rabbitonce_session_ends_total"); n["settings"] == 0 || n["tls"] == 0 || n["connection-closed"] != 1 {
		t.Errorf("session_ends_total: %v", n)
	}
}

// The file is read again at each connection, and one that cannot be read is waited for.
func TestRotatedPassword(t *testing.T) {
	b := withQueue(t)
	file := writeFile(t, password+"!\n")
	b.start(env{"RABBITMQ_URL": "amqp://sidecar@" + shared.Broker.Addr, "RABBITMQ_PASSWORD_FILE": file})
	b.waitMissing("consumer", "Login was refused", "RABBITMQ_PASSWORD")
	b.Must(os.Remove(file))
	b.waitMissing("consumer", "RABBITMQ_PASSWORD_FILE", "no such file")
	b.Must(os.Rename(writeFile(t, "\n"), file))
	b.waitMissing("consumer", "RABBITMQ_PASSWORD: is missing")
	b.Must(os.Rename(writeFile(t, password+"\n"), file))
	b.works()
	if n := b.metric("rabbitonce_session_ends_total"); n["settings"] == 0 || n["login-refused"] == 0 || len(n) != 2 {
		t.Errorf("session_ends_total: %v", n)
	}
}
