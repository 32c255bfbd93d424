package forward

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
)

// tokenApp accepts only its latest token, and answers 400 to any other.
type tokenApp struct{ latest atomic.Int64 }

func (a *tokenApp) serve(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/login":
		fmt.Fprintf(w, `{"access_token":"%d"}`, a.latest.Add(1))
	case r.Header.Get("X-Token") == strconv.FormatInt(a.latest.Load(), 10):
		w.WriteHeader(http.StatusNoContent)
	default:
		w.WriteHeader(http.StatusBadRequest)
	}
}

func withLogin(cfg Config, server string) Config {
	cfg.Login = &Login{URL: server + "/login"}
	cfg.Headers = "X-Token: {login-token}"
	cfg.HealthPath = "/me.php"
	cfg.StatusDone = Statuses{{low: 204, high: 204}}
	return cfg
}

func TestAnEndedSessionIsRenewedOverFastCGI(t *testing.T) {
	app := &tokenApp{}
	client := newClient(t, withLogin(Config{URL: newFastCGIServer(t, app.serve)}, newHTTPServer(t, app.serve).URL))
	must(t, client.Probe(t.Context()))

	app.latest.Add(1)
	checkOutcome(t, client.Post(t.Context(), &Request{}), Fail)

	must(t, client.Probe(t.Context()))
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
}

func TestALoginOnTheSameServerPresentsTheCertificate(t *testing.T) {
	cfg := serveTLS(t, demandTrusted(tls.VersionTLS13), new(tokenApp).serve)
	must(t, newClient(t, withLogin(cfg, cfg.URL)).Probe(t.Context()))

	writeCertificate(t, cfg, "stranger")
	err := newClient(t, withLogin(cfg, cfg.URL)).Probe(t.Context())
	wantErrorText(t, err, "FORWARD_TLS_CERT_FILE")
	wantErrorText(t, err, "logins pause for 2s")
}

func TestALoginAtAnotherAuthorityNamesTheCAFile(t *testing.T) {
	identity := serveTLS(t, nil, new(tokenApp).serve)
	cfg := withLogin(Config{URL: identity.URL, CAFile: identity.CertFile}, identity.URL)

	err := newClient(t, cfg).Probe(t.Context())
	wantErrorText(t, err, "FORWARD_TLS_CA_FILE replaces the system's authorities for FORWARD_LOGIN_URL: append")
}
