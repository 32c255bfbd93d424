// Command rabbitonce is a sidecar between RabbitMQ and an HTTP service: one successful execution per message ID.
package main

import (
	"context"
	"os"
	"runtime/debug"
	"strings"

	"rabbitonce/proxy"
)

// version is set by the build: -ldflags "-X main.version=1.2.3".
var version = "dev"

func main() {
	exitCode := proxy.Execute(context.Background(), programVersion(), os.Args[1:], os.Environ(), os.Stdout, os.Stderr)
	os.Exit(exitCode)
}

// programVersion returns the version that the build has set. Without one, it falls back on what `go install` records:
// the tag, or the time and hash of the commit.
func programVersion() string {
	if version != "dev" {
		return version
	}

	info, ok := debug.ReadBuildInfo()
	if ok && strings.HasPrefix(info.Main.Version, "v") {
		return strings.TrimPrefix(info.Main.Version, "v")
	}
	return version
}
