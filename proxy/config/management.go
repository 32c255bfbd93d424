package config

import (
	"errors"

	"rabbitonce/proxy/internal/management"
)

// checkManagement drops an unusable RABBITMQ_MANAGEMENT_URL with a warning. Messages do not depend on it, and other programs in the
// pod use that name too.
func (c *Config) checkManagement(env *environment) {
	endpoints, err := ParseBrokerURL(c.RabbitMQURL.Reveal())
	if c.ManagementURL == "" || err != nil {
		return
	}
	address, err := management.ParseURL(c.ManagementURL.Reveal(), endpoints[0].Vhost)
	switch login, _ := c.Login(endpoints[0]); {
	case err != nil, address.Username != "":
	case login.External:
		err = errors.New("needs its own login, like https://user:password@rabbitmq:15671, because that of the broker is a certificate")
	case endpoints[0].TLS && !address.TLS:
		err = errors.New("would send the broker's password without TLS: write https://, or give it its own login")
	}
	if err != nil {
		env.warn("RABBITMQ_MANAGEMENT_URL", "%v. Until then, policies are unchecked", err)
		c.ManagementURL = ""
	}
}
