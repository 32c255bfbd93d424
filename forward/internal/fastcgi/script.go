package fastcgi

import (
	"cmp"
	"errors"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// These texts follow the name of a variable that holds a URL.
var (
	errNoScript = errors.New("names no script: its path must start with a .php file as php-fpm sees it, " +
		"like fastcgi://127.0.0.1:9000/app/public/index.php/api/hook")
	errScriptPlaceholder = errors.New(
		"has a placeholder in its script, so a publisher could choose which file runs: move it behind .php")
	errScriptPath = errors.New(
		"has a script with . or .. or an invalid character in its path: write the full path, percent-encoded")
)

// Script is the file that php-fpm runs.
type Script struct {
	File   string // as php-fpm sees it
	Routed bool   // the URL has a request path, so the script is a router
	name   string // replaces the file's name as SCRIPT_NAME
}

var scriptInPath = regexp.MustCompile(`(?s)^(/.*?\.php)(/.*)?$`)

// SplitPath splits the escaped path of a URL after the first segment that ends in .php, into the script and the request
// path. If nothing follows the script, the request path is the script's name.
func SplitPath(escaped string) (script Script, requestPath string, err error) {
	match := scriptInPath.FindStringSubmatch(escaped)
	if match == nil {
		return Script{}, "", errNoScript
	}

	escapedFile := match[1]
	route := match[2]
	if strings.ContainsAny(escapedFile, "{}") {
		return Script{}, "", errScriptPlaceholder
	}

	file, err := url.PathUnescape(escapedFile)
	if err != nil || strings.Contains(escapedFile, "#") || !isPlainPath(file) {
		return Script{}, "", errScriptPath
	}

	if route != "" {
		return Script{File: file, Routed: true}, route, nil
	}
	return Script{File: file}, "/" + url.PathEscape(path.Base(file)), nil
}

// isPlainPath reports whether a path is free of control characters and of "." and ".." segments.
func isPlainPath(file string) bool {
	segments := strings.Split(file, "/")
	hasDotSegment := slices.Contains(segments, ".") || slices.Contains(segments, "..")
	return !hasDotSegment && !strings.ContainsFunc(file, unicode.IsControl)
}

// LacksRoute reports whether the script is probably a router, which answers with its start page if it gets no route.
func (s Script) LacksRoute() bool { return !s.Routed && path.Base(s.File) == "index.php" }

// scriptName returns the value of SCRIPT_NAME.
func (s Script) scriptName() string { return cmp.Or(s.name, "/"+path.Base(s.File)) }

// Serving returns the script that serves another request path, such as a health path. A router serves every path. Any
// other script would mistake the request for a message, so the path names a file in that script's directory instead.
func (s Script) Serving(requestPath string) Script {
	s.name = requestPath // sent as SCRIPT_NAME: php-fpm answers by itself if this is its ping.path
	if !s.Routed {
		s.File = path.Join(path.Dir(s.File), requestPath)
	}
	return s
}
