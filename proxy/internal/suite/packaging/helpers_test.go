package packaging

import (
	"net/url"
	"strconv"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/doctest"
	"rabbitonce/proxy/internal/kit/must"
)

// seconds reads a whole number of seconds from a duration.
func seconds(t *testing.T, duration string) int {
	t.Helper()
	parsed, err := time.ParseDuration(duration)
	if err != nil {
		t.Fatalf("parse duration: %v", err)
	}
	return int(parsed / time.Second)
}

// checkForwardPort fails the test when the sidecar forwards to a port that the service does not have.
func checkForwardPort(t *testing.T, forwardURL string, ports []containerPort) {
	t.Helper()
	parsed, err := url.Parse(forwardURL)
	if err != nil {
		t.Fatalf("parse FORWARD_URL: %v", err)
	}
	for _, port := range ports {
		if parsed.Port() == strconv.Itoa(port.ContainerPort) {
			return
		}
	}
	t.Errorf("FORWARD_URL is %s, the service listens on %v", forwardURL, ports)
}

// wantText fails the test for each fragment that a file of the repository lacks.
func wantText(t *testing.T, file string, fragments ...string) {
	t.Helper()
	text := doctest.Read(t, file)
	must.Contain(t, text, fragments...)
}
