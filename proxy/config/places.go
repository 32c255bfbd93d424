package config

import (
	"strings"

	"rabbitonce/dedup/id"
)

// checkPlaces warns of a place that names one of the HTTP headers that rabbitonce adds, instead of a part of the message.
func (c *Config) checkPlaces(queue, variable string, sources id.Sources) {
	for _, place := range sources.Places() {
		if meant := placeBehindHTTPHeader(place); meant != "" {
			c.warnf("%s of queue %s has %s, which is a header of the HTTP request and not of the message: write %s instead",
				variable, queue, place, meant)
		}
	}
}

// placeBehindHTTPHeader returns routing-key for header:RabbitMQ-Routing-Key and so on, and "" for any other place.
func placeBehindHTTPHeader(place string) string {
	if name, found := strings.CutPrefix(place, "header:RabbitMQ-Header-"); found {
		return "header:" + name
	}

	name, found := strings.CutPrefix(strings.ToLower(place), "header:rabbitmq-")
	isProperty := name == id.PlaceRoutingKey || name == id.PlaceType || name == "message-id" || name == "correlation-id"
	if found && isProperty {
		return name
	}
	return ""
}
