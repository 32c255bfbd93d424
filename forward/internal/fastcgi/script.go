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
	errScriptPlaceholder = errors.New("has a placeholder in its script, so a publisher could choose which file runs: move it behind .php")
	errScriptPath        = errors.New("has a script with . or .. or an invalid character in its path: write the full path, percent-encoded")
)

// Script is the file that php-fpm runs.
type Script struct {
	File   string // as php-fpm sees it
	Routed bool   // the URL has a request path, so the script is a router
	name   string // replaces the file's name as SCRIPT_NAME
}

var scriptInPath = regexp.MustCompile(`(?s)^(/.*?\.php)(/.*)?$`)

// SplitPath splits the escaped path of a URL after the first segment that ends in .php. Without a rest, the request path is the script's name.
func SplitPath(escaped string) (s Script, requestPath string, err error) {
	parts := scriptInPath.FindStringSubmatch(escaped)
	if parts == nil {
		return s, "", errNoScript
	}
	if strings.ContainsAny(parts[1], "{}") {
		return s, "", errScriptPlaceholder
	}
	s.File, err = url.PathUnescape(parts[1])
	segments := strings.Split(s.File, "/")
	invalid := err != nil || strings.Contains(parts[1], "#") || strings.ContainsFunc(s.File, unicode.IsControl)
	if invalid || slices.Contains(segments, ".") || slices.Contains(segments, "..") {
		return s, "", errScriptPath
	}
	if s.Routed = parts[2] != ""; s.Routed {
		return s, parts[2], nil
	}
	return s, "/" + url.PathEscape(path.Base(s.File)), nil
}

// LacksRoute reports whether the script is probably a router, which answers with its start page if it gets no route.
func (s Script) LacksRoute() bool { return !s.Routed && path.Base(s.File) == "index.php" }

// scriptName returns the value of SCRIPT_NAME.
func (s Script) scriptName() string { return cmp.Or(s.name, "/"+path.Base(s.File)) }

// Serving returns what runs for another request path, such as a health path. php-fpm compares SCRIPT_NAME with its ping.path. If that
// differs, a router gets the request. Any other script would take it for a message, so the path names a file in its directory instead.
func (s Script) Serving(requestPath string) Script {
	if s.name = requestPath; !s.Routed {
		s.File = path.Join(path.Dir(s.File), requestPath)
	}
	return s
}
