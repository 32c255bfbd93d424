package config

import (
	"errors"

	"rabbitonce/proxy/internal/base/management"
)

// checkManagement clears an unusable RABBITMQ_MANAGEMENT_URL and adds a warning. The process still starts, because it
// works without the management API, and the variable may be meant for another program in the pod.
func (c *Config) checkManagement(env *environment) {
	if c.ManagementURL == "" {
		return
	}

	endpoints, err := ParseBrokerURL(c.RabbitMQURL.Reveal())
	if err != nil {
		return // BrokerConfig.Validate reports the error
	}

	if err := c.validateManagementURL(endpoints[0]); err != nil {
		env.warn("RABBITMQ_MANAGEMENT_URL", "%v. Until then, policies are unchecked", err)
		c.ManagementURL = ""
	}
}

// validateManagementURL requires a valid URL that either has its own login or can safely use the broker's.
func (c *Config) validateManagementURL(broker Endpoint) error {
	address, err := management.ParseURL(c.ManagementURL.Reveal(), broker.Vhost)
	if err != nil {
		return err
	}
	if address.Username != "" {
		return nil
	}

	login, _ := c.Login(broker) // BrokerConfig.Validate reports the error
	if login.External {
		return errors.New("needs its own login, like https://user:password@rabbitmq:15671, " +
			"because that of the broker is a certificate")
	}
	if broker.TLS && !address.TLS {
		return errors.New("would send the broker's password without TLS: write https://, or give it its own login")
	}
	return nil
}
