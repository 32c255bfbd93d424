package secure

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"slices"
)

// TLSFiles configures a TLS client. The files are read for each connection, so certificates can rotate without a restart.
type TLSFiles struct {
	Variables  string // prefix of the environment variables, such as REDIS_TLS, for error messages
	CA         string // path; empty for the system's CAs
	Cert, Key  string // paths; empty for no client certificate
	ServerName string // empty for the dialed host
	Unverified bool   // the server's certificate is not checked
}

// Load returns the configuration of one connection to a host:port.
func (f *TLSFiles) Load(address string) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: f.ServerName, InsecureSkipVerify: f.Unverified}
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	var err error
	if config.RootCAs, err = f.rootCAs(); err != nil {
		return nil, err
	}
	config.Certificates, err = f.certificates()
	return config, err
}

// IsZero reports whether no file and no name is set.
func (f *TLSFiles) IsZero() bool {
	return f.CA == "" && f.Cert == "" && f.Key == "" && f.ServerName == ""
}

// SetVariables returns the names of the variables that are set.
func (f *TLSFiles) SetVariables() (names []string) {
	for suffix, value := range map[string]string{"_CA_FILE": f.CA, "_CERT_FILE": f.Cert, "_KEY_FILE": f.Key, "_SERVER_NAME": f.ServerName} {
		if value != "" {
			names = append(names, f.Variables+suffix)
		}
	}
	slices.Sort(names)
	return names
}

// Check returns every problem of the files. Each text begins with a variable.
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

// rootCAs returns nil for the system's CAs.
func (f *TLSFiles) rootCAs() (*x509.CertPool, error) {
	if f.CA == "" {
		return nil, nil
	}
	text, err := os.ReadFile(f.CA)
	if err != nil {
		return nil, fmt.Errorf("%s_CA_FILE: %w", f.Variables, err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s_CA_FILE: holds no PEM certificate", f.Variables)
	}
	return pool, nil
}

func (f *TLSFiles) certificates() ([]tls.Certificate, error) {
	if f.Cert == "" {
		return nil, nil
	}
	pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
	if err != nil {
		return nil, fmt.Errorf("%s_CERT_FILE, %[1]s_KEY_FILE: %w", f.Variables, err)
	}
	return []tls.Certificate{pair}, nil
}
