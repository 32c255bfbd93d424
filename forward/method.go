package forward

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
)

// RequestMethod returns the method of the requests that carry messages.
func (c *Config) RequestMethod() string { return cmp.Or(strings.ToUpper(c.Method), http.MethodPost) }

func (c *Config) checkMethod() []error {
	switch c.RequestMethod() {
	case http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete:
		return nil
	}
	return []error{fmt.Errorf("FORWARD_METHOD is %q: set POST, PUT, PATCH or DELETE", c.Method)}
}
