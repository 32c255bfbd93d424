package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"rabbitonce/dedup/secure"
	"rabbitonce/proxy/config/management"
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

	endpoint := endpoints[0] // all endpoints have the same scheme and credentials
	if !endpoint.TLS {
		for _, name := range c.TLSFiles().SetVariables() {
			problems.addf("%s: has no use without TLS; write amqps:// in RABBITMQ_URL", name)
		}
	}
	if _, err := c.Login(endpoint); err != nil {
		problems = append(problems, err)
	}
	return problems
}

func (c *BrokerConfig) warnings() []string {
	if strings.Contains(c.RabbitMQURL.Reveal(), "?") {
		return []string{"RABBITMQ_URL: the query after the ? is ignored; " +
			"configure TLS with RABBITMQ_TLS_CA_FILE and related variables"}
	}
	return nil
}

// Vhost returns the virtual host, which all endpoints share, or "/" if RABBITMQ_URL is invalid.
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
		Variables:  "RABBITMQ_TLS",
		CA:         c.RabbitMQTLSCAFile,
		Cert:       c.RabbitMQTLSCertFile,
		Key:        c.RabbitMQTLSKeyFile,
		ServerName: c.RabbitMQTLSServerName,
	}
}

// Login holds the credentials for the broker.
type Login struct {
	External bool // log in with the TLS certificate (https://www.rabbitmq.com/docs/access-control#mechanisms)
	Username string
	Password string
}

// Padded reports whether the user name or password begins or ends with an invisible character.
func (l Login) Padded() bool { return l.Username != trim(l.Username) || l.Password != trim(l.Password) }

// Login returns the credentials for an endpoint. RABBITMQ_USERNAME and RABBITMQ_PASSWORD override those in the URL.
// Without a password, the client certificate is the login. The default user is guest.
func (c *BrokerConfig) Login(endpoint Endpoint) (Login, error) {
	username := cmp.Or(c.RabbitMQUsername, endpoint.username)
	password := cmp.Or(c.RabbitMQPassword.Reveal(), endpoint.password)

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

// ReloadBroker reads the broker's settings again, to pick up changed secret files. It ignores all other settings, so
// that their problems do not prevent a connection.
func (c *Config) ReloadBroker() (cfg BrokerConfig, err error) {
	if c.environ == nil { // c did not come from Load, so there is nothing to read again
		return c.BrokerConfig, nil
	}

	if problems := loadPart(c.environ(), &cfg); len(problems) > 0 {
		return BrokerConfig{}, errors.New(strings.Join(problems, "; "))
	}
	return cfg, nil
}

// Dialer opens a connection to a broker.
type Dialer func(ctx context.Context, address string, timeout time.Duration) (net.Conn, error)

// SetBrokerDialer replaces TCP, for example with a simulated network.
func (c *Config) SetBrokerDialer(d Dialer) {
	c.dialer = d
	c.demoted = new(DemotedHosts) // the hosts of another network
	c.management = management.NewSearch()
}

// BrokerDialer returns the replacement for TCP, or nil.
func (c *Config) BrokerDialer() Dialer { return c.dialer }

// DemotedHosts returns the broker's hosts that all connections with this configuration try last.
func (c *Config) DemotedHosts() *DemotedHosts {
	return c.demoted
}
