package forward

import (
	"errors"
	"slices"
)

// IsPlaceholder reports whether {name} stands for a value of the message, or for its queue.
func IsPlaceholder(name string) bool { return name == "queue" || isMessagePlaceholder(name) }

// HasQuery reports whether the search, which may be turned off, is a query in the service's database.
func (c *Config) HasQuery() bool { return len(c.QueryPlaceholders) > 0 }

// SearchSetting names the setting that makes the lookup a search.
func (c *Config) SearchSetting() string {
	if c.HasQuery() {
		return "FORWARD_LOOKUP_BODY"
	}
	return "FORWARD_LOOKUP_TEXT"
}

// checkQuery validates the settings that a search in SQL depends on.
func (c *Config) checkQuery() (problems []error) {
	if c.HealthPath == "" {
		problems = append(problems, errors.New("FORWARD_LOOKUP_BODY needs FORWARD_HEALTH_PATH: "+
			"set it to a page of the service, because the database cannot show whether the service answers"))
	}
	if slices.Contains(c.QueryPlaceholders, "mark") && !c.SendsMark() {
		problems = append(problems, errors.New("FORWARD_LOOKUP_BODY has {mark}, but no request has it: "+
			"add {mark} to FORWARD_BODY ($mark in jq), in a field that the service stores"))
	}
	return problems
}

// checkNoSearchRequest refuses the settings that only a search by HTTP can follow.
func (c *Config) checkNoSearchRequest() (problems []error) {
	if c.HealthPath == healthByLookup {
		problems = append(problems, errors.New("FORWARD_HEALTH_PATH is lookup, but the database cannot show whether the service answers: "+
			"set a path that starts with /"))
	}
	if c.LookupHeaders != "" {
		problems = append(problems, errors.New("FORWARD_LOOKUP_HEADERS does not apply to a search in SQL: unset it"))
	}
	return problems
}
