package database

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
)

// tlsMode is libpq's sslmode. A greater value is stronger.
type tlsMode int

const (
	tlsUnset      tlsMode = iota
	tlsDisable            // never use TLS
	tlsAllow              // use TLS only if the server refuses a login without it
	tlsPrefer             // use TLS if the server offers it
	tlsRequire            // always use TLS
	tlsVerifyCA           // also verify the certificate's chain
	tlsVerifyFull         // also verify the host name
)

// String returns the mode as libpq spells it, or "" for tlsUnset.
func (m tlsMode) String() string {
	names := [...]string{"", "disable", "allow", "prefer", "require", "verify-ca", "verify-full"}
	return names[m]
}

// systemCAs, in place of the path of a CA file, stands for the CAs of the operating system.
const systemCAs = "system"

// tlsOptions collects what a URL says about TLS. Where two parameters disagree, the stronger holds.
type tlsOptions struct {
	// mode is the strongest mode that a parameter demands. After resolve, it is the mode to use.
	mode tlsMode

	// implied is what a vague parameter, such as ssl=true, means to the client that the URL was written for.
	// It applies unless another parameter says how far to verify.
	implied tlsMode

	unverified bool   // a parameter waives the verification
	ca         string // path of the CA file, or systemCAs
	cert       string // path of the client certificate
	key        string // path of the client's private key
}

// demand raises the mode to at least the given mode.
func (o *tlsOptions) demand(mode tlsMode) { o.mode = max(o.mode, mode) }

// imply raises the implied mode to at least the given mode.
func (o *tlsOptions) imply(mode tlsMode) { o.implied = max(o.implied, mode) }

// resolve decides the final mode and files, after the last parameter has been applied.
func (o *tlsOptions) resolve(dialect Dialect) {
	if o.certIsCA(dialect) {
		o.ca = o.cert
		o.cert = ""
		o.imply(tlsVerifyCA)
	}

	hasClientCertificate := o.cert != "" || o.key != ""
	// A client certificate needs TLS. PostgreSQL's driver tries TLS by default, but MySQL is first tried without.
	if dialect == MySQL && hasClientCertificate {
		o.imply(tlsRequire)
	}

	// Anyone can get a certificate from the system's CAs, so the host name must match too, as in libpq.
	if o.ca == systemCAs {
		o.demand(tlsVerifyFull)
	}

	if o.implied != tlsUnset {
		o.applyImpliedMode(dialect)
	}

	// The URL waives verification, so drop the CA file: libpq verifies whenever it has one.
	if o.unverified && o.mode == tlsRequire {
		o.ca = ""
	}
}

// certIsCA reports whether sslcert names the CA file, as it does in Prisma's URLs. That is assumed if the certificate
// has no private key, and no other CA file is named.
func (o *tlsOptions) certIsCA(dialect Dialect) bool {
	keyInEnvironment := dialect == PostgreSQL && os.Getenv("PGSSLKEY") != ""
	hasKey := o.key != "" || keyInEnvironment

	return o.cert != "" && !hasKey && o.ca == ""
}

// applyImpliedMode sets the mode for a URL whose parameters imply TLS. Such a connection is always encrypted, but
// explicit parameters decide how far to verify.
func (o *tlsOptions) applyImpliedMode(dialect Dialect) {
	switch {
	case o.unverified:
		o.demand(tlsRequire)

	case o.mode.allowsPlaintext(): // no parameter says how far to verify
		o.mode = o.implied
		if dialect == PostgreSQL {
			// Our mode will override PGSSLMODE in the driver, so it must not be weaker.
			fromEnvironment := tlsModes[normalize(os.Getenv("PGSSLMODE"))]
			o.demand(fromEnvironment)
		}

	case o.ca != "": // TLS is demanded already, and a CA file asks for verification
		o.demand(tlsVerifyCA)
	}
}

// mysqlConfig reads the certificate files, and returns the TLS configuration for MariaDB and MySQL.
// PostgreSQL's driver makes its own.
func (o *tlsOptions) mysqlConfig(serverName string) (*tls.Config, error) {
	rootCAs, err := o.loadRootCAs()
	if err != nil {
		return nil, err
	}

	certificates, err := o.loadClientCertificate()
	if err != nil {
		return nil, err
	}

	config := &tls.Config{
		ServerName:         serverName,
		RootCAs:            rootCAs,
		Certificates:       certificates,
		InsecureSkipVerify: o.mode != tlsVerifyFull,
	}

	// crypto/tls has no option to verify the chain but not the host name.
	if o.mode == tlsVerifyCA {
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return verifyChain(state.PeerCertificates, rootCAs)
		}
	}

	verifyHostUnderSystemCAs(config, serverName)
	return config, nil
}

// verifyHostUnderSystemCAs turns verify-ca without a CA file into verify-full, because anyone can get a certificate from
// the system's CAs. It works on the finished configuration, which may be nil: PostgreSQL's driver also takes the mode
// and the file from the environment and the home folder.
func verifyHostUnderSystemCAs(config *tls.Config, host string) {
	if config == nil || config.RootCAs != nil {
		return
	}

	verifiesChain := config.VerifyPeerCertificate != nil || config.VerifyConnection != nil
	if verifiesChain {
		config.InsecureSkipVerify = false
		config.ServerName = host
	}
}

// loadRootCAs reads the CA file. Without a file it returns nil, which makes TLS use the system's CAs.
func (o *tlsOptions) loadRootCAs() (*x509.CertPool, error) {
	if o.ca == "" || o.ca == systemCAs {
		return nil, nil
	}

	pem, err := os.ReadFile(o.ca)
	if err != nil {
		return nil, fmt.Errorf("read sslrootcert: %w", err)
	}

	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("sslrootcert %s contains no PEM certificate", o.ca)
	}
	return pool, nil
}

// loadClientCertificate reads the client certificate and its key. It returns nil if the URL names neither.
func (o *tlsOptions) loadClientCertificate() ([]tls.Certificate, error) {
	if o.cert == "" && o.key == "" {
		return nil, nil
	}
	if o.cert == "" || o.key == "" {
		return nil, errors.New("a client certificate needs both sslcert and sslkey")
	}

	pair, err := tls.LoadX509KeyPair(o.cert, o.key)
	if err != nil {
		return nil, fmt.Errorf("read sslcert and sslkey: %w", err)
	}
	return []tls.Certificate{pair}, nil
}

// verifyChain checks that the server's certificate, which is the first of the chain, leads to one of the roots.
// It does not compare the host name.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, certificate := range chain[1:] {
		intermediates.AddCert(certificate)
	}

	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
	return err
}

// triesTLSFirst reports whether the mode is prefer or stricter.
func (m tlsMode) triesTLSFirst() bool { return m >= tlsPrefer }

// allowsPlaintext reports whether the mode accepts a connection without TLS.
func (m tlsMode) allowsPlaintext() bool { return m < tlsRequire }
