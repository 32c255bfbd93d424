package dedup

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// authority signs certificates for one test.
type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	file        string
}

func newAuthority(t *testing.T, dir, name string) *authority {
	t.Helper()
	a := &authority{file: filepath.Join(dir, name+".pem")}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), KeyUsage: x509.KeyUsageCertSign,
	}
	a.certificate, a.key = sign(t, template, template, nil)
	writePEM(t, a.file, "CERTIFICATE", a.certificate.Raw)
	return a
}

// issue writes name.crt and name.key for the names.
func (a *authority) issue(t *testing.T, dir, name string, names ...string) (cert, key string) {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name}, DNSNames: names, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	certificate, private := sign(t, template, a.certificate, a.key)
	cert, key = filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")
	writePEM(t, cert, "CERTIFICATE", certificate.Raw)
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	writePEM(t, key, "PRIVATE KEY", encoded)
	return cert, key
}

// sign signs with the parent's key, or a certificate by itself.
func sign(t *testing.T, template, parent *x509.Certificate, by *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	if by == nil {
		by = key
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, by)
	must(t, err)
	certificate, err := x509.ParseCertificate(raw)
	must(t, err)
	return certificate, key
}

func writePEM(t *testing.T, file, kind string, raw []byte) {
	t.Helper()
	must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: raw}), 0o600))
}

func TestTLSFilesAreCheckedAtTheStart(t *testing.T) {
	dir := t.TempDir()
	a := newAuthority(t, dir, "authority")
	cert, key := a.issue(t, dir, "client")
	empty := filepath.Join(dir, "empty")
	must(t, os.WriteFile(empty, nil, 0o600))
	marked := func(file string) string {
		content, err := os.ReadFile(file)
		must(t, err)
		must(t, os.WriteFile(file+".bom", []byte("\ufeff"+strings.ReplaceAll(string(content), "\n", "\r\n")), 0o600))
		return file + ".bom"
	}
	for name, test := range map[string]struct {
		cfg  Config
		want string // the problems' variables
	}{
		"saved on Windows":          {Config{RedisTLSCAFile: marked(a.file), RedisTLSCertFile: marked(cert), RedisTLSKeyFile: marked(key)}, ""},
		"fine":                      {Config{RedisTLSCAFile: a.file, RedisTLSCertFile: cert, RedisTLSKeyFile: key}, ""},
		"no such file":              {Config{RedisTLSCAFile: dir + "/none", RedisTLSCertFile: cert, RedisTLSKeyFile: key}, "REDIS_TLS_CA_FILE"},
		"no certificate in it":      {Config{RedisTLSCAFile: empty}, "REDIS_TLS_CA_FILE"},
		"a certificate and no key":  {Config{RedisTLSCertFile: cert}, "REDIS_TLS_CERT_FILE"},
		"a key and no certificate":  {Config{RedisTLSKeyFile: key}, "REDIS_TLS_KEY_FILE"},
		"one for the other":         {Config{RedisTLSCertFile: key, RedisTLSKeyFile: cert}, "REDIS_TLS_CERT_FILE"},
		"everything wrong, at once": {Config{RedisTLSCAFile: empty, RedisTLSKeyFile: key, WaitReplicas: -1}, "DEDUP_WAIT_REPLICAS REDIS_TLS_CA_FILE REDIS_TLS_KEY_FILE"},
	} {
		t.Run(name, func(t *testing.T) {
			test.cfg.Store, test.cfg.RedisURL = StoreRedis, "rediss://host"
			var got []string
			for _, problem := range test.cfg.Validate() {
				name, _, _ := strings.Cut(problem.Error(), ":")
				name, _, _ = strings.Cut(name, ",")
				got = append(got, name)
			}
			wantEqual(t, "variables with problems", test.want, strings.Join(got, " "))
		})
	}
}
