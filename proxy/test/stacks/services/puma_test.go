//go:build stacks

package services

import "strconv"

// startPuma starts Debian's Puma in one process.
func startPuma(h *host) {
	h.run("puma", "/usr/bin/puma", h.addr, nil,
		"--bind", "tcp://"+h.addr, "--threads", strconv.Itoa(workers), "--environment", "production", h.copy("service.ru"))
}
