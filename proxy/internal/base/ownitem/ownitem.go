// Package ownitem recognises a lookup that reads the very item which the request deletes or changes. That item was there
// before the request, so finding it does not show that the work is done.
//
// rabbitonce itself guards only a DELETE or PATCH. If FORWARD_LOOKUP_URL is the URL of that request, a 2xx proves
// nothing: the message becomes an unknown-outcome dead letter, and rabbitonce warns at startup. After a 404 or a
// redrive, the request is sent again with Delivery-Outcome-Unknown.
package ownitem

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward"
)

// Problem completes a sentence about a queue or a message for which IsLookedUp holds.
const Problem = "FORWARD_LOOKUP_URL names the item that the request deletes or changes, so finding it proves nothing"

// login matches the credentials in a URL.
var login = regexp.MustCompile(`://[^/?]*@`)

// IsLookedUp reports whether a lookup by status has the URL of a DELETE or PATCH. idFrom is DEDUP_ID_FROM.
// A PUT or POST may create its item, so only the user knows whether the same holds for those.
func IsLookedUp(cfg *forward.Config, idFrom string) bool {
	needsItem := cfg.RequestMethod() == http.MethodDelete || cfg.RequestMethod() == http.MethodPatch
	return needsItem && HasRequestURL(cfg, idFrom)
}

// HasRequestURL reports whether a lookup by status has the URL of the request. A parameter that only the lookup has, as in
// ?state=deleted, makes it another question.
func HasRequestURL(cfg *forward.Config, idFrom string) bool {
	if cfg.OnUnknown != forward.UnknownLookup || cfg.Searches() {
		return false
	}

	item, parameters := split(strings.ReplaceAll(cfg.URL, "{"+idFrom+"}", "{id}"))
	lookupItem, lookupParameters := split(cfg.LookupURL)

	isExtra := func(parameter string) bool { return parameter != "" && !slices.Contains(parameters, parameter) }
	return item == lookupItem && !slices.ContainsFunc(lookupParameters, isExtra)
}

func split(url string) (item string, parameters []string) {
	item, query, _ := strings.Cut(url, "?")
	item = login.ReplaceAllString(item, "://")

	return strings.TrimSuffix(item, "/"), strings.Split(query, "&")
}
