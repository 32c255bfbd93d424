package command

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestThePackagedTokenAppliesUnlessTheOperatorHasOne(t *testing.T) {
	const fromUnit = "DEFAULT_ADMIN_TOKEN=from-unit"
	dir := t.TempDir()
	packaged := writeFile(t, filepath.Join(dir, "environment"), "QUEUES=orders\n")
	writeFile(t, filepath.Join(dir, "admin-token"), "DEFAULT_ADMIN_TOKEN=packaged\n")
	ownToken := writeFile(t, filepath.Join(dir, "own-token"), "own")
	withOwnToken := writeFile(t, filepath.Join(dir, "billing"), "ADMIN_TOKEN=own\n")
	elsewhere := writeFile(t, filepath.Join(t.TempDir(), "billing"), "QUEUES=bills\n")

	for name, c := range map[string]struct {
		command, envFile string
		environ          []string
		want             string
	}{
		"the unit":                       {"run", "", []string{fromUnit}, "from-unit"},
		"the unit, own token":            {"run", "", []string{"ADMIN_TOKEN=own", fromUnit}, "own"},
		"the unit, own token, prefixed":  {"run", "", []string{"RABBITONCE_ADMIN_TOKEN=own", fromUnit}, "own"},
		"the unit, own token in a file":  {"run", "", []string{"ADMIN_TOKEN_FILE=" + ownToken, fromUnit}, "own"},
		"a hook of the unit":             {"drain", "", configtest.Env(fromUnit), "from-unit"},
		"a start with packaged settings": {"run", packaged, nil, "packaged"},
		"another sidecar":                {"run", elsewhere, nil, ""},
		"another sidecar, no file":       {"run", "", configtest.Env(), ""},
		"sudo":                           {"drain", "", nil, "packaged"},
		"sudo, with all settings":        {"drain", "", configtest.Env(), "packaged"},
		"sudo, for a copy of the unit":   {"drain", elsewhere, nil, "packaged"},
		"sudo, own token":                {"drain", withOwnToken, nil, "own"},
	} {
		call := &invocation{environ: c.environ, envFile: c.envFile, stderr: io.Discard}
		must.Succeed(t, call.addSettingsFromFile(c.command, packaged))

		cfg, err := config.LoadAdmin(call.environ)
		must.Succeed(t, err)
		must.Equal(t, name, c.want, cfg.AdminToken.Reveal())
	}
}

func TestAHookTriesThePackagedTokenAfterItsServicesOwn(t *testing.T) {
	dir := t.TempDir()
	settings := writeFile(t, filepath.Join(dir, "environment"), "QUEUES=orders\n")
	writeFile(t, filepath.Join(dir, "admin-token"), "DEFAULT_ADMIN_TOKEN=packaged\n")

	for name, c := range map[string]struct {
		address, accepted string
		sent              []string
		advice            string // the end of the error; "" for a success
	}{
		"the package's sidecar": {"127.0.0.1:8086", "packaged", []string{"own", "packaged"}, ""},
		"the token was meant":   {"127.0.0.1:8086", "own", []string{"own"}, ""},
		"neither":               {":8086", "third", []string{"own", "packaged"}, "the environment of the process"},
		"another host":          {"sidecar.test:8086", "packaged", []string{"own"}, "if a package has installed it"},
	} {
		var sent []string
		sidecar := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
			sent = append(sent, token)
			if token != c.accepted {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprint(w, `{"error": "wrong token"}`)
		}))
		dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, address(sidecar))
		}

		call := &invocation{environ: []string{"ADMIN_TOKEN=own", "ADMIN_ADDR=" + c.address}, envFile: settings, stderr: io.Discard}
		call.host.Dial = dial
		must.Succeed(t, call.addSettingsFromFile("drain", settings))

		err := call.process().Call(t.Context(), 0, http.MethodPost, "/drain", nil, new(any))
		sidecar.Close()

		must.Equal(t, name, c.sent, sent)
		if (err == nil) != (c.advice == "") || !strings.HasSuffix(fmt.Sprint(err), c.advice) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
