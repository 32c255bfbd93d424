package forward

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// writePEM writes a file as a Windows editor saves it.
func writePEM(t *testing.T, file, kind string, der []byte) {
	text := string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	must(t, os.WriteFile(file, []byte("\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")), 0o600))
}

// writeCertificate puts a new self-signed certificate for a name into the files of cfg.
func writeCertificate(t *testing.T, cfg Config, name string) {
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)

	template := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	writePEM(t, cfg.CertFile, "CERTIFICATE", certificate)

	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	writePEM(t, cfg.KeyFile, "PRIVATE KEY", key)
}

// serveTLS starts a server, and returns settings for it with a certificate for the name "trusted".
func serveTLS(t *testing.T, settings *tls.Config, handler http.HandlerFunc) Config {
	server := httptest.NewUnstartedServer(handler)
	server.TLS = settings
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)

	dir := t.TempDir()
	cfg := Config{
		URL: server.URL, CAFile: filepath.Join(dir, "ca"), CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"),
	}
	writePEM(t, cfg.CAFile, "CERTIFICATE", server.Certificate().Raw)
	writeCertificate(t, cfg, "trusted")
	return cfg
}

func demandTrusted(version uint16) *tls.Config {
	return &tls.Config{
		MaxVersion:       version,
		ClientAuth:       tls.RequireAnyClientCert,
		VerifyConnection: func(state tls.ConnectionState) error { return state.PeerCertificates[0].VerifyHostname("trusted") },
	}
}

func wantErrorText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("error %v, want one with %q", err, text)
	}
}

// wantRefused wants that no request counts as sent, and that the probe fails with and without a health path.
func wantRefused(t *testing.T, cfg Config, text string) {
	t.Helper()

	for _, size := range []int{10, 1 << 20} {
		result := newClient(t, cfg).Post(t.Context(), &Request{Body: make([]byte, size)})
		checkOutcome(t, result, Unreachable)
		wantErrorText(t, result.Err, text)
	}

	for _, path := range []string{"", "/me"} {
		cfg.HealthPath = path
		wantErrorText(t, newClient(t, cfg).Probe(t.Context()), text)
	}
}

func TestARefusedCertificateIsAnOutageUntilItsFilesAreRenewed(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(tls.VersionName(version), func(t *testing.T) {
			var handled atomic.Int64
			cfg := serveTLS(t, demandTrusted(version), func(http.ResponseWriter, *http.Request) { handled.Add(1) })
			wantRefused(t, Config{URL: cfg.URL, CAFile: cfg.CAFile}, "set FORWARD_TLS_CERT_FILE and FORWARD_TLS_KEY_FILE")

			writeCertificate(t, cfg, "stranger")
			wantRefused(t, cfg, "check FORWARD_TLS_CERT_FILE")

			client := newClient(t, cfg)
			must(t, os.Remove(cfg.KeyFile))
			checkOutcome(t, client.Post(t.Context(), &Request{}), Unreachable)
			wantEqual(t, "requests handled", int64(0), handled.Load())

			writeCertificate(t, cfg, "trusted")
			must(t, client.Probe(t.Context()))
			checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
		})
	}
}

func refuseLikeNginx(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusBadRequest)
	fmt.Fprint(w, "<html>\r\n<head><title>400 The SSL certificate error</title></head>\r\n")
}

func TestThePageOfNginxForARefusedCertificateRejectsNoMessage(t *testing.T) {
	cfg := serveTLS(t, &tls.Config{ClientAuth: tls.RequestClientCert}, refuseLikeNginx)
	wantRefused(t, cfg, "check FORWARD_TLS_CERT_FILE")
}

func TestAHandlersFailureIsNoRefusedCertificate(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"it crashes":                            func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"it passes on another server's refusal": refuseLikeNginx,
	} {
		t.Run(name, func(t *testing.T) {
			cfg := serveTLS(t, demandTrusted(tls.VersionTLS13), func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					fail(w, r)
				}
			})
			checkOutcome(t, newClient(t, cfg).Post(t.Context(), &Request{}), Unknown)
		})
	}
}

func TestOnlyTheServiceGetsTheCertificate(t *testing.T) {
	countCertificates := func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, len(r.TLS.PeerCertificates)) }
	cfg := serveTLS(t, demandTrusted(tls.VersionTLS13), countCertificates)
	other := serveTLS(t, &tls.Config{ClientAuth: tls.RequestClientCert}, countCertificates)

	cfg.HealthPath = "/me"
	cfg.OnUnknown = UnknownLookup
	cfg.LookupText = "[{id}]"

	for server, want := range map[string]string{cfg.URL: "1", other.URL: "0"} {
		cfg.LookupURL = server + "/?q={id}"
		client := newClient(t, cfg)
		must(t, client.Probe(t.Context()))

		answer, err := client.Search(t.Context(), SearchTerms{"id": "a"})
		must(t, err)
		wantEqual(t, "certificates", want, string(answer))
	}
}

func TestUnusableCertificateFilesAreNamed(t *testing.T) {
	dir := t.TempDir()
	cert, key, locked := filepath.Join(dir, "cert"), filepath.Join(dir, "key"), filepath.Join(dir, "locked")
	writeCertificate(t, Config{CertFile: cert, KeyFile: key}, "trusted")
	writePEM(t, locked, "ENCRYPTED PRIVATE KEY", []byte("key"))

	for want, cfg := range map[string]Config{
		"needs FORWARD_TLS_KEY_FILE too":     {CertFile: cert},
		"needs FORWARD_TLS_CERT_FILE too":    {KeyFile: key},
		"FORWARD_TLS_KEY_FILE: read file":    {CertFile: cert, KeyFile: dir},
		"may have been switched":             {CertFile: key, KeyFile: cert},
		"remove the passphrase":              {CertFile: cert, KeyFile: locked},
		"FORWARD_TLS_CERT_FILE, FORWARD_TLS": {CertFile: os.DevNull, KeyFile: key},
		"set the path of a file":             {CertFile: cert, KeyFile: "-----BEGIN PRIVATE KEY-----\nsecret"},
	} {
		wantErrorText(t, errors.Join(cfg.Validate()...), want)
	}
}
