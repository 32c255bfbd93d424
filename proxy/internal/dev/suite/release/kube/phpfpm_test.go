//go:build kube

package kube

import (
	"fmt"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// nginxAndPHP are the values of a service whose two containers both cut their requests off at SIGTERM.
const nginxAndPHP = `
service:
  image: {repository: localhost/nginx}
  args: [-e, stderr, -c, /app/nginx.conf]
  volumeMounts: [{name: app, mountPath: /app}]
extraContainers:
  - name: php-fpm
    image: localhost/php-fpm:dev
    imagePullPolicy: Never
    args: [--nodaemonize, --force-stderr, --no-php-ini, --fpm-config, /app/fpm.conf]
    env: [{name: COLLECTOR, value: "http://%s"}]
    volumeMounts: [{name: app, mountPath: /app}]
    ` + confined + `
volumes: [{name: app, configMap: {name: app}}]
rabbitonce: {forwardStatusDone: 204, forwardHealthPath: /health}
`

// Catches: a container behind the first that stops while it has requests, which are then sent again.
func TestPodWithNginxAndPHPIsDeleted(t *testing.T) {
	s := newNamespaceTest(t, func(testkit.Received) testkit.Action { return testkit.Action{Delay: time.Second} })
	way, err := startRelay(s.service.Addr)
	s.Must(err)
	t.Cleanup(func() { _ = way.Close() })

	s.kubectl("create", "configmap", "app", "--from-file", "testdata/php")
	s.install(fmt.Sprintf(nginxAndPHP, way.Addr))

	l := s.startLoad()
	for _, p := range s.pods(2) {
		s.kubectl("delete", "pod", p.Metadata.Name)
		s.Must(s.service.Journal.WaitAnswered(s.Ctx, s.service.Journal.Count()+lead))
	}

	l.finish()
	l.eachOnce()
}
