package broker

import (
	"strings"

	"rabbitonce/proxy/config"
)

// origin tells the replicas apart in the broker's lists, where a load balancer gives them all one address.
type origin struct {
	host    string // "" if unknown
	replica string // "" in a command
}

func originOf(cfg *config.Config) origin {
	const maxHost = 63 // that of a pod; every delivery repeats the consumer tag

	host := cfg.Hostname[:min(len(cfg.Hostname), maxHost)]
	return origin{host: strings.ToValidUTF8(host, ""), replica: cfg.Replica}
}

// connectionName returns a name such as "rabbitonce consumer on web-1, replica 3f2a9c01".
func (o origin) connectionName(purpose Purpose) string {
	name := "rabbitonce " + string(purpose)
	if o.host != "" {
		name += " on " + o.host
	}
	if o.replica != "" {
		name += ", replica " + o.replica
	}
	return name
}

// tagSuffix returns what follows a queue's prefix in its consumer tags, such as "-web-1-3f2a9c01".
func (o origin) tagSuffix() string {
	switch {
	case o.replica == "":
		return ""
	case o.host == "":
		return "-" + o.replica
	default:
		return "-" + o.host + "-" + o.replica
	}
}
