// This file recognises a lookup that reads the very item which the request deletes or changes. That item was there
// before the request, so finding it does not show that the work is done.
//
// rabbitonce itself guards only a DELETE or PATCH. If FORWARD_LOOKUP_URL is the URL of that request, a 2xx proves
// nothing: the message becomes an unknown-outcome dead letter, and rabbitonce warns at startup. After a 404 or a
// redrive, the request is sent again with Delivery-Outcome-Unknown.

package forward

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// OwnItemProblem completes a sentence about a queue or a message for which IsLookedUp holds.
const OwnItemProblem = "FORWARD_LOOKUP_URL names the item that the request deletes or changes, so finding it proves nothing"

// urlLogin matches the credentials in a URL.
var urlLogin = regexp.MustCompile(`://[^/?]*@`)

// LooksUpOwnItem reports whether a lookup by status has the URL of a DELETE or PATCH. idFrom is DEDUP_ID_FROM.
// A PUT or POST may create its item, so only the user knows whether the same holds for those.
func LooksUpOwnItem(cfg *Config, idFrom string) bool {
	needsItem := cfg.RequestMethod() == http.MethodDelete || cfg.RequestMethod() == http.MethodPatch
	return needsItem && LookupHasRequestURL(cfg, idFrom)
}

// LookupHasRequestURL reports whether a lookup by status has the URL of the request. A parameter that only the lookup has, as in
// ?state=deleted, makes it another question.
func LookupHasRequestURL(cfg *Config, idFrom string) bool {
	if cfg.OnUnknown != UnknownLookup || cfg.Searches() {
		return false
	}

	item, parameters := splitItem(strings.ReplaceAll(cfg.URL, "{"+idFrom+"}", "{id}"))
	lookupItem, lookupParameters := splitItem(cfg.LookupURL)

	isExtra := func(parameter string) bool { return parameter != "" && !slices.Contains(parameters, parameter) }
	return item == lookupItem && !slices.ContainsFunc(lookupParameters, isExtra)
}

func splitItem(url string) (item string, parameters []string) {
	item, query, _ := strings.Cut(url, "?")
	item = urlLogin.ReplaceAllString(item, "://")

	return strings.TrimSuffix(item, "/"), strings.Split(query, "&")
}
