package forward

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
)

// RequestMethod returns the method of the requests that carry messages. Health checks and lookups do not use it.
// It is never GET, because proxies cache and repeat that.
func (c *Config) RequestMethod() string { return cmp.Or(strings.ToUpper(c.Method), http.MethodPost) }

func (c *Config) checkMethod() []error {
	switch c.RequestMethod() {
	case http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete:
		return nil
	}
	return []error{fmt.Errorf("FORWARD_METHOD is %q: set POST, PUT, PATCH or DELETE", c.Method)}
}

// checkQueryValues refuses a message that leaves a placeholder in the query empty, unless the method is POST. The other
// methods change what the query selects, and a service may take an empty filter for all items.
func (c *Client) checkQueryValues(r *Request) error {
	for _, part := range c.target.query {
		name := part.placeholder
		if name == "" || c.config.RequestMethod() == http.MethodPost || r.placeholderValue(name) != "" {
			continue
		}

		err := fmt.Errorf("%s: %w: it has no value for {%s}", c.target.variable, errNoURL, name)
		if hint := r.caseHint(name); hint != "" {
			return fmt.Errorf("%w; %s", err, hint)
		}
		return err
	}
	return nil
}
