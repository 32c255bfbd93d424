package config

import (
	"regexp"
	"slices"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
)

// checkPlaces warns of a place that names one of the HTTP headers that rabbitonce adds, instead of a part of the message.
// It also warns of a name that has swallowed a misspelt place.
func (c *Config) checkPlaces(queue, variable string, sources id.Sources) {
	for _, place := range sources.Places() {
		if meant := placeBehindHTTPHeader(place); meant != "" {
			c.warnf("%s of queue %s has %s, which is a header of the HTTP request and not of the message: write %s instead",
				variable, queue, place, meant)
		}

		if correction := correctSwallowedPlace(place); correction != "" {
			c.warnf("%s of queue %s reads %q as the name of one field or header: %s", variable, queue, place, correction)
		}
	}
}

// swallowedPlace matches a piece of a name that was probably meant as a place. Its group is that place.
var swallowedPlace = regexp.MustCompile(`(?i)[+;]\s*\{?(routing.?key|message.?id|correlation.?id|type|exchange)\}?\s*(?:\+|$)`)

// correctSwallowedPlace says how to correct a place such as json:/id+routingKey. It returns "" for a plausible one.
func correctSwallowedPlace(place string) string {
	if strings.HasSuffix(place, "+") && !strings.HasSuffix(place, "++") {
		return "remove the +, or add a place after it"
	}

	match := swallowedPlace.FindStringSubmatch(place)
	if match == nil {
		return ""
	}

	for _, known := range []string{id.PlaceRoutingKey, id.PlaceType, "message-id", "correlation-id"} {
		firstWord, _, _ := strings.Cut(known, "-")
		if strings.HasPrefix(strings.ToLower(match[1]), firstWord) {
			return "to join two places, write +" + known
		}
	}
	return "the exchange is no place, so join routing-key, type, a header or a field"
}

// warnOfKeylessFallback warns if events that differ only in their routing key share an ID once they have lost that key.
func (c *Config) warnOfKeylessFallback(q *Queue) {
	sources := strings.Split(q.Dedup.IDFrom.String(), ",")
	if q.Dedup.OnMissingID == dedup.MissingHash {
		sources = append(sources, id.SourceHash)
	}

	var besideKey []string // the places that earlier sources join with the key, except the type, which names an event too
	isNew := func(place string) bool { return place != id.SourceHash && !slices.Contains(besideKey, place) }
	isType := func(place string) bool { return place == id.PlaceType }

	for _, source := range sources {
		places := id.ParseSources(source).Places()

		switch {
		case slices.Contains(places, id.PlaceRoutingKey):
			besideKey = append(besideKey, slices.DeleteFunc(places, isType)...)

		case len(besideKey) > 0 && !slices.ContainsFunc(places, isNew):
			c.warnf("DEDUP_ID_FROM of queue %s falls back to %s for a message that has lost its routing key, as in a shovel. "+
				"Different events with equal bodies are then skipped as duplicates: remove that fallback", q.Name, source)
			return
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
