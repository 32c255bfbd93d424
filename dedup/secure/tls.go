package secure

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"slices"
)

// TLSFiles configures a TLS client. The files are read for each connection, so certificates can rotate without a
// restart.
type TLSFiles struct {
	Variables  string // prefix of the environment variables, such as REDIS_TLS, for error messages
	CA         string // path; empty for the system's CAs
	Cert       string // path; empty for no client certificate
	Key        string // path of the client certificate's private key
	ServerName string // empty for the dialed host
	Unverified bool   // the server's certificate is not checked
}

// Load reads the files, and returns the configuration for one connection to a host:port.
func (f *TLSFiles) Load(address string) (*tls.Config, error) {
	rootCAs, err := f.rootCAs()
	if err != nil {
		return nil, err
	}

	config := &tls.Config{
		MinVersion:         tls.VersionTLS12,
		ServerName:         f.ServerName,
		InsecureSkipVerify: f.Unverified,
		RootCAs:            rootCAs,
	}
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}

	config.Certificates, err = f.certificates()
	return config, err
}

// IsZero reports whether no file and no name is set.
func (f *TLSFiles) IsZero() bool {
	return f.CA == "" && f.Cert == "" && f.Key == "" && f.ServerName == ""
}

// SetVariables returns the sorted names of the environment variables that have a value. It changes nothing.
func (f *TLSFiles) SetVariables() (names []string) {
	valueBySuffix := map[string]string{
		"_CA_FILE":     f.CA,
		"_CERT_FILE":   f.Cert,
		"_KEY_FILE":    f.Key,
		"_SERVER_NAME": f.ServerName,
	}
	for suffix, value := range valueBySuffix {
		if value != "" {
			names = append(names, f.Variables+suffix)
		}
	}

	slices.Sort(names)
	return names
}

// Check returns every problem of the files. Each text begins with a variable's name.
func (f *TLSFiles) Check() []error {
	var problems []error
	if _, err := f.rootCAs(); err != nil {
		problems = append(problems, err)
	}

	switch {
	case f.Cert != "" && f.Key == "":
		problems = append(problems, fmt.Errorf("%s_CERT_FILE: needs %[1]s_KEY_FILE too", f.Variables))
	case f.Cert == "" && f.Key != "":
		problems = append(problems, fmt.Errorf("%s_KEY_FILE: needs %[1]s_CERT_FILE too", f.Variables))
	default:
		if _, err := f.certificates(); err != nil {
			problems = append(problems, err)
		}
	}

	return problems
}

// rootCAs reads the CA file. Without a file it returns nil, which makes TLS use the system's CAs.
func (f *TLSFiles) rootCAs() (*x509.CertPool, error) {
	if f.CA == "" {
		return nil, nil
	}

	pem, err := readPEM(f.CA)
	if err != nil {
		return nil, fmt.Errorf("%s_CA_FILE: %w", f.Variables, err)
	}

	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s_CA_FILE: holds no PEM certificate", f.Variables)
	}
	return pool, nil
}

// certificates reads the client certificate and its key. It returns nil if no certificate is configured.
func (f *TLSFiles) certificates() ([]tls.Certificate, error) {
	if f.Cert == "" {
		return nil, nil
	}

	pair, err := loadKeyPair(f.Cert, f.Key)
	if err != nil {
		return nil, fmt.Errorf("%s_CERT_FILE, %[1]s_KEY_FILE: %w", f.Variables, err)
	}
	return []tls.Certificate{pair}, nil
}

func loadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := readPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}

	key, err := readPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// readPEM drops a byte order mark, behind which the PEM decoder would miss the first block.
func readPEM(file string) ([]byte, error) {
	content, err := os.ReadFile(file)
	if bytes.HasPrefix(content, []byte("\xff\xfe")) || bytes.HasPrefix(content, []byte("\xfe\xff")) {
		return nil, fmt.Errorf("%s is UTF-16: save it as UTF-8", file)
	}
	return bytes.TrimPrefix(content, []byte("\ufeff")), err
}
