package proxyprobe

import (
	"strings"

	"rabbitonce/forward"
)

// splitTarget splits what [forward.Client.Target] returns. Both parts are empty for FastCGI.
func splitTarget(target string) (origin, path string) {
	scheme, rest, _ := strings.Cut(target, ":")
	switch scheme {
	case "unix":
		_, path, _ = strings.Cut(rest, ":")
	case "http", "https":
		if _, after, found := strings.Cut(strings.TrimPrefix(rest, "//"), "/"); found {
			path = "/" + after
		}
	default:
		return "", ""
	}
	return strings.TrimSuffix(target, path), path
}

// neighbour returns a missing path beside the handler's, so that a proxy is likely to route both alike. It is never below the
// handler: what follows a script is passed to that script, and a route with a placeholder matches any value.
func neighbour(path string) string {
	if fixed, _, found := strings.Cut(path, "{"); found {
		path = fixed[:strings.LastIndexByte(fixed, '/')+1]
	}
	suffix := ""
	if at := strings.Index(path+"/", ".php/"); at >= 0 {
		path, suffix = path[:at]+".php", ".php"
	}
	path = strings.TrimRight(path, "/")
	return path[:max(strings.LastIndexByte(path, '/'), 0)] + forward.MissingPath + suffix
}
