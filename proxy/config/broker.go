package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"rabbitonce/dedup/secure"
)

// BrokerConfig says how to connect to RabbitMQ. It is reloaded for each connection, so that credentials can be rotated.
type BrokerConfig struct {
	// RabbitMQURL is amqp(s)://user:password@host:port/vhost; several hosts, comma-separated, are tried in turn. Required.
	RabbitMQURL secure.Secret `env:"RABBITMQ_URL"`
	// RabbitMQUsername is taken verbatim and overrides the URL's. Default: from the URL.
	RabbitMQUsername string `env:"RABBITMQ_USERNAME"`
	// RabbitMQPassword is taken verbatim and overrides the URL's. Default: from the URL.
	RabbitMQPassword secure.Secret `env:"RABBITMQ_PASSWORD"`
	// RabbitMQTLSCAFile holds the CA certificates (PEM) that verify the broker. Default: the system's.
	RabbitMQTLSCAFile string `env:"RABBITMQ_TLS_CA_FILE"`
	// RabbitMQTLSCertFile holds the client certificate (PEM). Without a password it is also the login. Default: none.
	RabbitMQTLSCertFile string `env:"RABBITMQ_TLS_CERT_FILE"`
	// RabbitMQTLSKeyFile holds its private key (PEM). Default: none.
	RabbitMQTLSKeyFile string `env:"RABBITMQ_TLS_KEY_FILE"`
	// RabbitMQTLSServerName is the name that the broker's certificate must be for. Default: the host that is dialed.
	RabbitMQTLSServerName string `env:"RABBITMQ_TLS_SERVER_NAME"`
	// RabbitMQDeclare declares source queues that are missing, as durable quorum queues.
	RabbitMQDeclare bool `env:"RABBITMQ_DECLARE, default=false"`
}

// Validate returns every problem. Each begins with a variable and contains no secret.
func (c *BrokerConfig) Validate() []error {
	problems := errorList(c.TLSFiles().Check())
	if c.RabbitMQURL == "" {
		return append(problems, errors.New("RABBITMQ_URL: is required, like amqp://user:password@rabbitmq:5672/vhost"))
	}
	endpoints, err := ParseBrokerURL(c.RabbitMQURL.Reveal())
	if err != nil {
		return append(problems, fmt.Errorf("RABBITMQ_URL: %w", err))
	}
	for _, name := range c.TLSFiles().SetVariables() {
		if !endpoints[0].TLS {
			problems.addf("%s: has no use without TLS; write amqps:// in RABBITMQ_URL", name)
		}
	}
	if _, err := c.Login(endpoints[0]); err != nil {
		problems = append(problems, err)
	}
	return problems
}

func (c *BrokerConfig) warnings() []string {
	if strings.Contains(c.RabbitMQURL.Reveal(), "?") {
		return []string{"RABBITMQ_URL: the query after the ? is ignored; configure TLS with RABBITMQ_TLS_CA_FILE and related variables"}
	}
	return nil
}

// Vhost returns the virtual host, which all endpoints share.
func (c *BrokerConfig) Vhost() string {
	endpoints, err := ParseBrokerURL(c.RabbitMQURL.Reveal())
	if err != nil {
		return "/"
	}
	return endpoints[0].Vhost
}

// TLSFiles returns the RABBITMQ_TLS_* settings.
func (c *BrokerConfig) TLSFiles() *secure.TLSFiles {
	return &secure.TLSFiles{
		Variables: "RABBITMQ_TLS",
		CA:        c.RabbitMQTLSCAFile, Cert: c.RabbitMQTLSCertFile, Key: c.RabbitMQTLSKeyFile, ServerName: c.RabbitMQTLSServerName,
	}
}

// Login holds the credentials for the broker.
type Login struct {
	External           bool // by the TLS certificate (https://www.rabbitmq.com/docs/access-control#mechanisms)
	Username, Password string
}

// Padded reports whether the user name or password begins or ends with an invisible character.
func (l Login) Padded() bool { return l.Username != trim(l.Username) || l.Password != trim(l.Password) }

// Login prefers the variables to the URL. Without a password it uses the client certificate. The default user is guest.
func (c *BrokerConfig) Login(e Endpoint) (Login, error) {
	username, password := cmp.Or(c.RabbitMQUsername, e.username), cmp.Or(c.RabbitMQPassword.Reveal(), e.password)
	switch {
	case password != "":
		return Login{Username: cmp.Or(username, "guest"), Password: password}, nil
	case c.RabbitMQTLSCertFile != "":
		return Login{External: true}, nil
	case username == "":
		return Login{Username: "guest", Password: "guest"}, nil
	}
	return Login{}, errors.New("RABBITMQ_PASSWORD: is missing, and there is none in RABBITMQ_URL; " +
		"a user name needs one, unless RABBITMQ_TLS_CERT_FILE is the login")
}

// ReloadBroker is like Reload for the broker's settings alone: a problem with another setting does not prevent a connection.
func (c *Config) ReloadBroker() (cfg BrokerConfig, err error) {
	if c.environ == nil {
		return c.BrokerConfig, nil
	}
	env := newEnvironment(c.environ())
	env.decode(&cfg)
	if env.report(cfg.Validate()...); len(env.problems) > 0 {
		return BrokerConfig{}, errors.New(strings.Join(env.problems, "; "))
	}
	return cfg, nil
}

// Dialer opens a connection to a broker.
type Dialer func(ctx context.Context, address string, timeout time.Duration) (net.Conn, error)

// SetBrokerDialer replaces TCP, for example with a simulated network.
func (c *Config) SetBrokerDialer(d Dialer) { c.dialer = d }

// BrokerDialer returns the replacement for TCP, or nil.
func (c *Config) BrokerDialer() Dialer { return c.dialer }

// Endpoint is one host of RABBITMQ_URL, with the URL's vhost and credentials.
type Endpoint struct {
	Host               string
	port               int
	TLS                bool
	Vhost              string
	username, password string
}

// Address returns host:port.
func (e Endpoint) Address() string { return net.JoinHostPort(e.Host, strconv.Itoa(e.port)) }

// errURL replaces the errors of url.Parse, which quote the password.
var errURL = errors.New("is not a valid URL like amqp://user:password@host:5672/vhost: percent-encode special characters " +
	"in the user name, password and vhost, or use RABBITMQ_USERNAME and RABBITMQ_PASSWORD, which are taken as they are")

// ParseBrokerURL parses an AMQP URL (https://www.rabbitmq.com/docs/uri-spec) that may list several hosts, comma-separated.
func ParseBrokerURL(raw string) ([]Endpoint, error) {
	scheme, rest, ok := strings.Cut(raw, "://")
	defaultPort := map[string]string{"amqp": "5672", "amqps": "5671"}[scheme]
	if !ok || defaultPort == "" {
		return nil, errors.New("must begin with amqp:// or amqps://")
	}
	authority, path := rest, ""
	if i := strings.IndexAny(rest, "/?"); i >= 0 {
		authority, path = rest[:i], rest[i:]
	}
	if strings.Contains(path, "@") || strings.Contains(rest, "://") {
		return nil, errURL // an unescaped / or ? in the password: what looks like the host is a part of it
	}
	user, hosts := "", authority
	if i := strings.LastIndexByte(authority, '@'); i >= 0 {
		user, hosts = authority[:i+1], authority[i+1:]
	}
	if strings.Count(user, "@") > 1 && strings.Contains(user, ",") {
		return nil, errors.New("gives the user more than once: write user and password once, before the first host, " +
			"like amqp://user:password@one:5672,two:5672/vhost (a comma or @ in them is percent-encoded)")
	}
	var all []Endpoint
	for host := range strings.SplitSeq(hosts, ",") {
		u, err := url.Parse(scheme + "://" + user + strings.TrimSpace(host) + path)
		if err != nil || u.Fragment != "" || strings.Contains(path, " ") {
			return nil, errURL // an unescaped # would silently cut off the rest
		}
		port, err := strconv.ParseUint(cmp.Or(u.Port(), defaultPort), 10, 16)
		if err != nil {
			return nil, errURL
		}
		password, _ := u.User.Password()
		all = append(all, Endpoint{
			Host: cmp.Or(u.Hostname(), "localhost"), port: int(port), TLS: scheme == "amqps",
			Vhost: cmp.Or(strings.TrimPrefix(u.Path, "/"), "/"), username: u.User.Username(), password: password,
		})
	}
	return all, nil
}
