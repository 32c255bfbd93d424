//go:build stacks

package services

import (
	"strconv"
	"syscall"
)

// startNode starts Node's HTTP server in a cluster of two processes.
func startNode(h *host) {
	server := runNode(h, h.addr, env{"LISTEN": h.addr})
	h.reload = func() error { return h.signal(server, syscall.SIGHUP, "new workers are at work") }
}

// startClosingNode starts Node's HTTP server in one process, which calls server.close at SIGTERM or SIGINT.
// When that has ended, it adds a line to the file "closed".
func startClosingNode(h *host) {
	h.run("node", "node", h.addr, env{"LISTEN": h.addr, "KEEP_ALIVE_MS": "5000"}, h.copy("service.js"))
}

// runNode returns when the server answers at readyAt.
func runNode(h *host, readyAt string, settings env) *keeper {
	h.t.Helper()
	settings["WORKERS"] = "2"
	settings["KEEP_ALIVE_MS"] = strconv.FormatInt(h.keepAlive.Milliseconds(), 10)
	return h.run("node", "node", readyAt, settings, h.copy("service.js"))
}
