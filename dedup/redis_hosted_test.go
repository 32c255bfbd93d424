package dedup

import (
	"crypto/x509"
	"io"
	"strings"
	"testing"
)

func TestErrorsOfAHostedRedisNameTheWayOut(t *testing.T) {
	fromPython := Config{RedisURL: "rediss://redis:6379/0?ssl_cert_reqs=none"}

	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"a self-signed certificate": {withRemedy(x509.UnknownAuthorityError{}), "?skip_verify=true"},
		"another client's option":   {fromPython.checkRedisURL(), "?skip_verify=true"},
		"a proxy that hangs up":     {withRemedy(io.EOF), "twemproxy"},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) {
			t.Errorf("%s: %v", name, c.err)
		}
	}
}
