//go:build stacks

package services

import (
	"net"
	"os"
	"slices"

	"rabbitonce/proxy/test/kit/must"
)

// behindDockersProxy publishes a server's port as Docker does. The proxy runs without an engine, and outlives the server.
func behindDockersProxy(start func(*host)) func(*host) {
	return func(h *host) {
		published := h.addr
		h.addr = h.reserve()
		start(h)

		serverIP, serverPort, err := net.SplitHostPort(h.addr)
		must.Succeed(h.t, err)
		h.addr = published
		hostIP, hostPort, err := net.SplitHostPort(published)
		must.Succeed(h.t, err)

		const withReportPipe = `exec "$0" "$@" 3>/dev/null` // it reports its start to the engine on descriptor 3
		h.run("docker-proxy", "/bin/sh", published, nil, "-c", withReportPipe, dockerProxyPath(h),
			"-proto", "tcp", "-host-ip", hostIP, "-host-port", hostPort, "-container-ip", serverIP, "-container-port", serverPort)
	}
}

func dockerProxyPath(h *host) string {
	paths := []string{"/usr/sbin/docker-proxy", "/usr/bin/docker-proxy", "/usr/libexec/docker/docker-proxy"}
	i := slices.IndexFunc(paths, func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	})
	if i < 0 {
		h.t.Fatal("docker-proxy is missing: run .ci/install services")
	}
	return paths[i]
}
