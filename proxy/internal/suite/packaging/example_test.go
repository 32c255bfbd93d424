package packaging

import (
	"fmt"
	"net/url"
	"strconv"
	"testing"

	"rabbitonce/proxy/internal/kit/doctest"
)

func TestDeploymentExample(t *testing.T) {
	example := doctest.Read(t, "docs/examples/deployment.yaml")
	decoded := decodeYAML[deployment](t, example)
	sidecar := sidecarOf(t, decoded)
	documented := documentedSettings()

	variables := sidecar.env(t)
	for name := range variables {
		documented.checkName(t, "deployment.yaml", name)
	}
	for _, name := range []string{"QUEUES", "FORWARD_URL"} {
		if variables[name].Value == "" {
			t.Errorf("deployment.yaml sets no %s", name)
		}
	}
	if len(sidecar.EnvFrom) != 1 || sidecar.EnvFrom[0]["secretRef"] == nil {
		t.Errorf("the URLs come from %v, want one Secret", sidecar.EnvFrom)
	}
	if port := ":" + strconv.Itoa(sidecar.Ports[0].ContainerPort); port != documented["HEALTH_ADDR"] {
		t.Errorf("health port is %s, the default is %s", port, documented["HEALTH_ADDR"])
	}
	checkForwardPort(t, variables["FORWARD_URL"].Value, decoded.Spec.Template.Spec.Containers[0].Ports)
	if hook := fmt.Sprint(decoded.Spec.Template.Spec.Containers[0].Lifecycle); hook != "map[preStop:map[httpGet:map[path:/drain port:8085]]]" || variables["HEALTH_DRAIN"].Value != "true" {
		t.Errorf("the hook is %s, with HEALTH_DRAIN %q", hook, variables["HEALTH_DRAIN"].Value)
	}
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
