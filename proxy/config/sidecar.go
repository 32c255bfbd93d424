package config

import (
	"net"
	"net/url"
	"strconv"
	"strings"
)

// SidecarConfig configures the listener that the service calls.
type SidecarConfig struct {
	// SidecarAddr is where the service reports and publishes. It opens only with FORWARD_WORK_MAX or PUBLISH_TO.
	SidecarAddr string `env:"SIDECAR_ADDR, default=127.0.0.1:8087"`
	// SidecarURL is how the service reaches SIDECAR_ADDR, if not as http://SIDECAR_ADDR.
	SidecarURL string `env:"SIDECAR_URL"`
}

// NeedsSidecar reports whether the process listens on SIDECAR_ADDR, for publish requests or for reports of jobs.
func (c *Config) NeedsSidecar() bool {
	outboxOnly := c.Publish.Outbox.Enabled() && c.SidecarAddr == SidecarOff
	servesPublish := c.Publish.Enabled() && !outboxOnly
	return servesPublish || c.hasLongWork()
}

// validateSidecar returns the problems of SIDECAR_ADDR and SIDECAR_URL in a process that needs the listener.
func (c *Config) validateSidecar() (problems errorList) {
	host, port, splitErr := net.SplitHostPort(c.SidecarAddr)
	_, portErr := strconv.ParseUint(port, 10, 16)
	onAllInterfaces := host == "" || net.ParseIP(host).IsUnspecified()

	switch {
	case c.SidecarAddr == SidecarOff:
		problems.addf("SIDECAR_ADDR: none is only for a process with PUBLISH_TABLE_URL and without FORWARD_WORK_MAX: " +
			"write host:port, like 127.0.0.1:8087")
	case splitErr != nil || portErr != nil:
		problems.addf("SIDECAR_ADDR: %q is not an address: write host:port, like 127.0.0.1:8087", c.SidecarAddr)
	case c.hasLongWork() && c.SidecarURL == "" && onAllInterfaces:
		problems.addf("SIDECAR_URL: is required, because SIDECAR_ADDR=%s names no host that the service could call: "+
			"set a URL like http://rabbitonce:%s", c.SidecarAddr, port)
	}

	if c.SidecarURL != "" && !isBaseURL(c.SidecarURL) {
		problems.addf("SIDECAR_URL: is not a base URL: write http(s)://host:port, without credentials, query or blanks")
	}
	return problems
}

// isBaseURL reports whether text is an HTTP(S) URL in visible ASCII, without credentials, query or fragment.
func isBaseURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || !isHTTPScheme(u.Scheme) || u.Hostname() == "" || u.User != nil {
		return false
	}
	return isVisibleASCII(text) && !strings.ContainsAny(text, "?#")
}

func isHTTPScheme(scheme string) bool { return scheme == "http" || scheme == "https" }
