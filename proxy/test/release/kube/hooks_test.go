//go:build kube

package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestOnlyThePodBeginsADrain lets another pod call GET /drain, and then replaces the pod, all under load.
//
// Catches: a queue that any pod of the cluster can stop; a sidecar whose own hook is missing, fails, or runs only after
// the service has stopped.
func TestOnlyThePodBeginsADrain(t *testing.T) {
	withValues := func(values string) func(*namespaceTest) {
		return func(s *namespaceTest) { s.install("replicas: 1\n" + values) }
	}

	for name, install := range map[string]func(*namespaceTest){
		"chart":    withValues(""),
		"no-admin": withValues("rabbitonce: {env: {ADMIN_ADDR: none}}"),
		"own-hook": withValues("service: {lifecycle: {preStop: {httpGet: {path: /drain, port: 8085}}}}"),
		"token": func(s *namespaceTest) {
			s.kubectl("create", "secret", "generic", "admin", "--from-literal", "ADMIN_TOKEN=0123456789abcdef-token")
			withValues("rabbitonce: {secrets: {ADMIN_TOKEN: {name: admin}}}")(s)
		},
		"kustomize": (*namespaceTest).installWithKustomize,
		"policy": func(s *namespaceTest) {
			s.installPolicy()
			s.apply(s.labelledDeployment(`{app: orders, rabbitonce/inject: "true"}`))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newNamespaceTest(t, brief)
			install(s)
			victim := s.pods(1)[0]
			l := s.startLoad()

			must.Contain(t, s.getFromAnotherPod("http://"+victim.Status.PodIP+":8085/drain"), "409", "no drain has begun")
			s.Must(s.service.Journal.WaitAnswered(s.Ctx, s.service.Journal.Count()+lead))
			log := s.kubectl("logs", victim.Metadata.Name, "--container", "rabbitonce")
			must.Contain(t, log, "FORWARD_ON_UNKNOWN=deadletter, the default")
			must.Omit(t, log, `"msg":"paused"`)

			s.kubectl("rollout", "restart", "deployment")
			s.rolledOut()
			s.kubectl("wait", "--for", "delete", "--timeout", "2m", "pod/"+victim.Metadata.Name)
			l.finish()
			l.eachOnce()
			must.Equal(t, "services that were stopped", 1, len(s.heard("stopping")))
			must.Equal(t, "failed hooks", "", s.kubectl("get", "events", "--field-selector", "reason=FailedPreStopHook", "--no-headers"))
		})
	}
}

// getFromAnotherPod returns the status and the body of the answer.
func (s *namespaceTest) getFromAnotherPod(url string) string {
	s.Helper()
	s.apply(fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: other}
spec:
  restartPolicy: Never
  containers: [{name: client, image: "localhost/service:dev", args: [get, %q], %s}]
`, url, confined))

	s.kubectl("wait", "--for", "jsonpath={.status.phase}=Succeeded", "--timeout", "2m", "pod/other")
	return s.kubectl("logs", "other")
}

// labelledDeployment returns an ordinary Deployment of the service, which asks for the sidecar only by its labels.
func (s *namespaceTest) labelledDeployment(podLabels string) string {
	s.Helper()
	return fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, labels: {rabbitonce/inject: "true"}}
spec:
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: %s}
    spec:
      containers:
        - name: service
          image: localhost/service:dev
          args: [serve]
          env: [{name: COLLECTOR, value: "http://%s"}]
          %s
`, podLabels, s.collectorAddress(), confined)
}

// installWithKustomize adds the sidecar with both components. The pods lack the label, which would call on the policy too.
func (s *namespaceTest) installWithKustomize() {
	s.Helper()
	kustomization := fmt.Sprintf(`
resources: [deployment.yaml]
components: [sidecar, drain]
configMapGenerator: [{name: rabbitonce, literals: [QUEUES=%s, "FORWARD_URL=http://127.0.0.1:8080/orders"]}]
secretGenerator: [{name: rabbitonce, literals: ["RABBITMQ_URL=amqp://guest:guest@%s/", "REDIS_URL=redis://%s/0"]}]
images: [{name: rabbitonce, newName: localhost/rabbitonce, newTag: dev}]
`, s.name, shared.brokerRelay.Addr, shared.redisWay.Addr)

	dir := s.TempDir()
	s.Must(os.CopyFS(dir, os.DirFS(testkit.RepositoryPath("charts/kustomize"))))
	s.Must(os.WriteFile(filepath.Join(dir, "deployment.yaml"), []byte(s.labelledDeployment("{app: orders}")), 0o600))
	s.Must(os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(kustomization), 0o600))
	s.apply(s.kubectl("kustomize", dir))
}
