package config

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"rabbitonce/dedup/secure"
)

// AdminConfig is how the running process is told what to do.
type AdminConfig struct {
	// AdminAddr is where the commands that need the running process find it. Without AdminToken it must be a loopback
	// address; none: there is no such listener.
	AdminAddr string `env:"ADMIN_ADDR, default=127.0.0.1:8086"`
	// AdminToken is what each request has to bring along, as Authorization: Bearer. Default: none, which takes a loopback
	// address.
	AdminToken secure.Secret `env:"ADMIN_TOKEN"`
}

// DefaultAdminAddr is where nobody has asked for the listener: a process that cannot have it works all the same.
const DefaultAdminAddr = "127.0.0.1:8086"

// adminOff is the ADMIN_ADDR of a process that takes no orders.
const AdminOff = "none"

// shortToken is how long a token should be at least: what is shorter can be guessed.
const shortToken = 16

// Validate returns every problem.
func (c *AdminConfig) Validate() []error {
	var problems []error
	visible := func(r rune) bool { return r > ' ' && r < 0x7f }
	if strings.ContainsFunc(c.AdminToken.Reveal(), func(r rune) bool { return !visible(r) }) {
		problems = append(problems, errors.New("ADMIN_TOKEN: has characters that no HTTP header can carry: use letters, digits and punctuation, without spaces, as in what `openssl rand -hex 32` prints"))
	}
	if c.AdminAddr == AdminOff {
		return problems
	}
	host, port, err := net.SplitHostPort(c.AdminAddr)
	if err != nil {
		return append(problems, fmt.Errorf("ADMIN_ADDR: %q is no address: write host:port, like 127.0.0.1:8086, or none", c.AdminAddr))
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		problems = append(problems, fmt.Errorf("ADMIN_ADDR: %q is no port: a number up to 65535", port))
	}
	if c.AdminToken == "" && !IsLoopback(host) {
		problems = append(problems, fmt.Errorf("ADMIN_ADDR: %s can be reached from other machines: set ADMIN_TOKEN (or ADMIN_TOKEN_FILE), or keep to a loopback address such as 127.0.0.1:8086", c.AdminAddr))
	}
	return problems
}

// warnings are what a person should know about a configuration that can be used.
func (c *AdminConfig) warnings() []string {
	if n := len(c.AdminToken); n > 0 && n < shortToken {
		return []string{fmt.Sprintf("ADMIN_TOKEN is shorter than %d characters and could be guessed: use a longer one, such as what `openssl rand -hex 32` prints", shortToken)}
	}
	return nil
}

// isLoopback tells whether a host is this machine's own: the name localhost or an address.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}
