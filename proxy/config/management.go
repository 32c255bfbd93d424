package config

import (
	"errors"
	"fmt"

	"rabbitonce/proxy/config/management"
	"rabbitonce/proxy/output"
)

// StaysUntilPoliciesAreRead belongs to each warning whose remedy cannot be confirmed without the management API.
const StaysUntilPoliciesAreRead = "Even then, this warning stays until rabbitonce can read policies (" +
	output.ManualAddress + "docs/5-reference/policies.md#if-the-api-is-not-found)"

// checkManagement clears RABBITMQ_MANAGEMENT_URL if it is none or unusable, and warns of the latter. The process still
// starts, because it works without the management API, and the variable may be meant for another program in the pod.
func (c *Config) checkManagement(env *environment) {
	if c.ManagementURL == "" {
		return
	}
	if c.ManagementURL == "none" {
		c.ManagementURL = ""
		c.managementOff = errors.New("RABBITMQ_MANAGEMENT_URL is none")
		return
	}

	endpoints, err := ParseBrokerURL(c.RabbitMQURL.Reveal())
	if err != nil {
		return // BrokerConfig.Validate reports the error
	}

	if err := c.validateManagementURL(endpoints[0]); err != nil {
		env.warn("RABBITMQ_MANAGEMENT_URL", "%v. Until then, policies are unchecked", err)
		c.ManagementURL = ""
		c.managementOff = errors.New("RABBITMQ_MANAGEMENT_URL is unusable")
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

// ManagementCandidate is where a host of the broker may serve the management API.
type ManagementCandidate struct {
	Host    Endpoint
	Address management.Address
}

// ManagementCandidates returns where to look for the API if ManagementURL is empty, or why there is no such place.
// broker has the current settings of the broker.
func (c *Config) ManagementCandidates(broker BrokerConfig) (candidates []ManagementCandidate, err error) {
	if c.managementOff != nil {
		return nil, c.managementOff
	}

	endpoints, err := ParseBrokerURL(broker.RabbitMQURL.Reveal())
	if err != nil {
		return nil, fmt.Errorf("RABBITMQ_URL: %w", err)
	}

	login, err := broker.Login(endpoints[0])
	if err != nil {
		return nil, err
	}
	if login.External {
		return nil, errors.New("the broker's login is a certificate. Put the API's address into RABBITMQ_MANAGEMENT_URL, " +
			"with a login of its own")
	}

	for _, endpoint := range endpoints {
		if address, ok := management.Guess(endpoint.Host, endpoint.port, endpoint.TLS); ok {
			candidates = append(candidates, ManagementCandidate{Host: endpoint, Address: address})
		}
	}
	if len(candidates) == 0 {
		return nil, errors.New("the broker is not on its standard port. Put the API's address into RABBITMQ_MANAGEMENT_URL")
	}
	return candidates, nil
}

// SeeksManagement reports whether the management API has no configured address, and is looked for.
func (c *Config) SeeksManagement() bool {
	_, err := c.ManagementCandidates(c.BrokerConfig)
	return c.ManagementURL == "" && err == nil
}

// ManagementSearch returns the search that all users of this configuration share.
func (c *Config) ManagementSearch() *management.Search {
	return c.management
}

// warnIfUnchecked adds a warning that holds only without the management API.
func (c *Config) warnIfUnchecked(format string, args ...any) {
	warning := fmt.Sprintf(format, args...) + ". " + StaysUntilPoliciesAreRead

	switch {
	case c.SeeksManagement():
		c.UncheckedWarnings = append(c.UncheckedWarnings, warning)
	case c.ManagementURL == "":
		c.warnf("%s", warning)
	}
}
