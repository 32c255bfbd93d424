package fastcgi

import (
	"fmt"
	"io"
	"net"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Request is an HTTP request for a script.
type Request struct {
	Script        Script
	Method        string
	URI           string // path and query, escaped
	Host          string
	Header        []Field // without Host and Content-Length
	ContentLength int

	skipsPathCache bool // php-fpm must look for the script on disk
}

// Field is an HTTP header.
type Field struct {
	Name  string
	Value string
}

// AppendHead appends the records that come before the body. The parameters must fit into one record: php-fpm parses
// each record by itself, and drops the connection if a parameter is split.
func (r *Request) AppendHead(b []byte) ([]byte, error) {
	params := r.appendDerived(r.params())
	if len(params) > maxContent {
		return b, fmt.Errorf("its path and headers would have %d bytes, and FastCGI carries %d", len(params), maxContent)
	}

	b = appendBeginRecord(b)
	b = appendHeader(b, typeParams, len(params))
	b = append(b, params...)
	b = appendHeader(b, typeParams, 0) // an empty record ends the parameters
	return b, nil
}

// Size returns the bytes of the parameters, without those that appendDerived adds.
func (r *Request) Size() int { return len(r.params()) }

// params encodes the CGI parameters that describe the request.
func (r *Request) params() []byte {
	var encoded []byte
	add := func(name, value string) { encoded = appendPair(encoded, name, value) }

	for _, field := range r.Header {
		add(paramName(field.Name), field.Value)
	}

	if r.isSecure() { // frameworks ignore X-Forwarded-Proto unless they are told to trust a proxy
		add("HTTPS", "on")
		add("SERVER_PORT", "443")
	} else {
		add("SERVER_PORT", "80")
	}

	server := url.URL{Host: r.Host}
	add("HTTP_HOST", r.Host)
	add("SERVER_NAME", server.Hostname())
	add("SERVER_PROTOCOL", "HTTP/1.1")
	add("GATEWAY_INTERFACE", "CGI/1.1")
	add("REMOTE_ADDR", "127.0.0.1")

	add("SCRIPT_FILENAME", r.scriptFilename())
	add("DOCUMENT_ROOT", path.Dir(r.Script.File))
	add("SCRIPT_NAME", r.Script.scriptName())

	_, query, _ := strings.Cut(r.URI, "?")
	add("REQUEST_URI", r.URI)
	add("QUERY_STRING", query)
	add("CONTENT_LENGTH", strconv.Itoa(r.ContentLength))
	if r.Method != "" { // Transport.Find sends none
		add("REQUEST_METHOD", r.Method)
	}

	return encoded
}

// scriptFilename returns the value of SCRIPT_FILENAME.
//
// A worker remembers for realpath_cache_ttl that a file exists. Only for a name that ends in a slash does it always ask
// the file system: see init_request_info in sapi/fpm/fpm/fpm_main.c. The slash must not affect DOCUMENT_ROOT, by which
// the worker finds the .user.ini that it keeps for later requests.
func (r *Request) scriptFilename() string {
	if r.skipsPathCache {
		return r.Script.File + "/"
	}
	return r.Script.File
}

// paramName returns the CGI name of an HTTP header. Its prefix keeps any header from becoming PHP_VALUE, which changes
// the settings of the worker for all later requests.
func paramName(header string) string {
	name := strings.ToUpper(strings.ReplaceAll(header, "-", "_"))
	if name == "CONTENT_TYPE" {
		return name
	}
	return "HTTP_" + name
}

// appendDerived appends the parameters that are constant or follow from the others.
// Scripts expect them, because web servers send them.
func (r *Request) appendDerived(b []byte) []byte {
	scheme := "http"
	if r.isSecure() {
		scheme = "https"
	}
	b = appendPair(b, "REQUEST_SCHEME", scheme)
	b = appendPair(b, "SERVER_SOFTWARE", "rabbitonce")
	b = appendPair(b, "SERVER_ADDR", "127.0.0.1")
	b = appendPair(b, "REMOTE_PORT", "0")

	if !r.Script.Routed {
		return appendPair(b, "DOCUMENT_URI", r.Script.scriptName())
	}

	route := r.pathInfo()
	b = appendPair(b, r.pathInfoName(route), route)
	return appendPair(b, "DOCUMENT_URI", "/"+path.Base(r.Script.File)+route)
}

// pathInfoName returns the name of the parameter that carries route, normally PATH_INFO.
//
// With cgi.fix_pathinfo=0, php-fpm compares PATH_INFO with its ping.path and pm.status_path, and on a match would
// itself answer a message with 200. The usual values of these settings therefore travel as PATH.INFO. php-fpm ignores
// that name, and PHP turns it into PATH_INFO in $_SERVER.
func (r *Request) pathInfoName(route string) string {
	isHealthCheck := r.Script.name != "" // only Script.Serving sets the name
	if !isHealthCheck && (route == "/ping" || route == "/status") {
		return "PATH.INFO"
	}
	return "PATH_INFO"
}

// pathInfo returns the decoded request path (RFC 3875, 4.1.5). NUL stays encoded, because C code would end the route
// there.
func (r *Request) pathInfo() string {
	escaped, _, _ := strings.Cut(r.URI, "?")
	decoded, err := url.PathUnescape(escaped)
	if err != nil {
		return escaped
	}
	return strings.ReplaceAll(decoded, "\x00", "%00")
}

// isSecure reports whether the request has X-Forwarded-Proto: https.
func (r *Request) isSecure() bool {
	return slices.ContainsFunc(r.Header, func(f Field) bool {
		return strings.EqualFold(f.Name, "X-Forwarded-Proto") && strings.EqualFold(f.Value, "https")
	})
}

// AppendBody appends the records of a body.
func AppendBody(b, body []byte) []byte {
	for _, part := range bodyRecords(body) {
		b = append(b, part...)
	}
	return b
}

// WriteBody writes the records of a body without copying it.
func WriteBody(w io.Writer, body []byte) error {
	records := bodyRecords(body)
	_, err := records.WriteTo(w)
	return err
}

// bodyRecords splits a body into stdin records without copying it. An empty record ends the body.
func bodyRecords(body []byte) (records net.Buffers) {
	for content := range slices.Chunk(body, maxContent) {
		records = append(records, appendHeader(nil, typeStdin, len(content)), content)
	}
	return append(records, appendHeader(nil, typeStdin, 0))
}
