package config

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"rabbitonce/dedup/secure"
)

// AdminConfig configures the admin API.
type AdminConfig struct {
	// AdminAddr is the address of the admin API, or none. Without AdminToken it must be a loopback address.
	AdminAddr string `env:"ADMIN_ADDR, default=127.0.0.1:8086"`
	// AdminToken is the bearer token that every request must send. Default: none.
	AdminToken secure.Secret `env:"ADMIN_TOKEN"`
}

// Special values of ADMIN_ADDR.
const (
	DefaultAdminAddr = "127.0.0.1:8086" // if it is in use, the process runs without the admin API
	AdminOff         = "none"
)

// LoadAdmin reads only the settings of the admin API, for its client.
func LoadAdmin(environ []string) (cfg AdminConfig, err error) {
	if problems := loadPart(environ, &cfg); len(problems) > 0 {
		return cfg, Error{Problems: problems}
	}
	return cfg, nil
}

// HealthAddr reads HEALTH_ADDR and ignores the problems of other settings.
func HealthAddr(environ []string) string {
	var cfg Config
	newEnvironment(environ).decode(&cfg)
	return cfg.HealthAddr
}

// HealthDrain reads HEALTH_DRAIN and ignores the problems of other settings.
func HealthDrain(environ []string) bool {
	var cfg Config
	newEnvironment(environ).decode(&cfg)
	return cfg.HealthDrain
}

// Validate returns every problem.
func (c *AdminConfig) Validate() []error {
	const maxPort = 65535

	problems := validateToken("ADMIN_TOKEN", c.AdminToken)
	if c.AdminAddr == AdminOff {
		return problems
	}

	host, port, err := net.SplitHostPort(c.AdminAddr)
	if err != nil {
		problems.addf("ADMIN_ADDR: %q is not an address: write host:port, like 127.0.0.1:8086, or none", c.AdminAddr)
		return problems
	}

	portNumber, err := strconv.Atoi(port)
	if err != nil || portNumber < 0 || portNumber > maxPort {
		problems.addf("ADMIN_ADDR: %q is not a port: use a number up to 65535", port)
	}
	if c.AdminToken == "" && !IsLoopback(host) {
		problems.addf("ADMIN_ADDR: %s can be reached from other machines: "+
			"set ADMIN_TOKEN (or ADMIN_TOKEN_FILE), or use a loopback address such as 127.0.0.1:8086", c.AdminAddr)
	}
	return problems
}

// validateToken checks that a bearer token can be sent in an HTTP header.
func validateToken(variable string, token secure.Secret) (problems errorList) {
	const maxLength = 4096 // fits into the request headers that proxies accept

	if len(token) > maxLength {
		problems.addf("%s: has %d bytes; use at most %d", variable, len(token), maxLength)
	}
	if !isVisibleASCII(token.Reveal()) {
		problems.addf("%s: has characters that no HTTP header can carry: "+
			"use letters, digits and punctuation, without blanks or a line end, "+
			"such as the output of `openssl rand -hex 32`", variable)
	}
	return problems
}

// isVisibleASCII reports whether text has only ASCII letters, digits and punctuation.
func isVisibleASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}

// tokenWarnings returns a warning if a token is short enough to guess.
func tokenWarnings(variable string, token secure.Secret) []string {
	const minLength = 16

	if token != "" && len(token) < minLength {
		return []string{variable + " is shorter than 16 characters and could be guessed: " +
			"generate one with `openssl rand -hex 32`"}
	}
	return nil
}

// IsLoopback reports whether host is localhost or a loopback address.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// ReadyParts lists the dependencies that must be up for /readyz. It is empty by default: a sidecar's readiness is its
// pod's, and a broker outage must not stop the service's other traffic.
type ReadyParts []string

// The values of READY_REQUIRES.
const (
	ReadyBroker  = "broker"  // every queue is being consumed
	ReadyStore   = "store"   // the store answers
	ReadyService = "service" // the service of every queue answers
)

// EnvDecode parses "none" or a comma-separated list of dependencies. It implements envconfig's decoder.
func (r *ReadyParts) EnvDecode(value string) error {
	*r = nil
	if strings.TrimSpace(value) == "none" {
		return nil
	}

	for part := range strings.SplitSeq(value, ",") {
		part = strings.TrimSpace(part)
		if part != ReadyBroker && part != ReadyStore && part != ReadyService {
			return fmt.Errorf("%q is not one of broker, store, service; or none alone", part)
		}
		*r = appendOnce(*r, part)
	}
	return nil
}
