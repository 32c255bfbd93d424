package config

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// Endpoint is one host of RABBITMQ_URL, with the URL's vhost and credentials.
type Endpoint struct {
	Host     string
	port     int
	TLS      bool
	Vhost    string
	username string
	password string
}

// Address returns host:port.
func (e Endpoint) Address() string { return net.JoinHostPort(e.Host, strconv.Itoa(e.port)) }

// defaultPorts holds the port for each supported URL scheme.
var defaultPorts = map[string]string{"amqp": "5672", "amqps": "5671"}

// errURL replaces the errors of url.Parse, which quote the password.
var errURL = errors.New("is not a valid URL like amqp://user:password@host:5672/vhost: " +
	"percent-encode special characters in the user name, password and vhost, " +
	"or use RABBITMQ_USERNAME and RABBITMQ_PASSWORD, which are taken as they are")

// nextURL matches where a second URL begins, in a list as other clients take it.
var nextURL = regexp.MustCompile(`[,;\s]amqps?://`)

// ParseBrokerURL parses an AMQP URL (https://www.rabbitmq.com/docs/uri-spec) that may list several hosts,
// comma-separated.
func ParseBrokerURL(raw string) ([]Endpoint, error) {
	scheme, rest, ok := strings.Cut(raw, "://")
	if !ok || defaultPorts[scheme] == "" {
		return nil, errors.New("must begin with amqp:// or amqps://")
	}

	if nextURL.MatchString(rest) {
		return nil, errors.New("lists several URLs: write one URL with several hosts, " +
			"like amqp://user:password@one:5672,two:5672/vhost")
	}

	authority, path := splitAuthority(rest)
	if strings.Contains(path, "@") || strings.Contains(rest, "://") {
		return nil, errURL // the password has an unescaped / or ?, so the apparent host is a part of the password
	}

	hostsStart := strings.LastIndexByte(authority, '@') + 1 // 0 without credentials
	userInfo := authority[:hostsStart]
	hosts := authority[hostsStart:]
	repeatsUser := strings.Count(userInfo, "@") > 1 && strings.Contains(userInfo, ",") // as in user@one,user@two
	if repeatsUser {
		return nil, errors.New("gives the user more than once: write user and password once, before the first host, " +
			"like amqp://user:password@one:5672,two:5672/vhost (a comma or @ in them is percent-encoded)")
	}

	var endpoints []Endpoint
	for host := range strings.SplitSeq(hosts, ",") {
		endpoint, err := parseEndpoint(scheme, userInfo+strings.TrimSpace(host), path)
		if err != nil {
			return nil, err
		}
		endpoints = append(endpoints, endpoint)
	}
	return endpoints, nil
}

// splitAuthority splits the part of a URL after "://" where its path or query begins.
func splitAuthority(text string) (authority, path string) {
	if i := strings.IndexAny(text, "/?"); i >= 0 {
		return text[:i], text[i:]
	}
	return text, ""
}

// parseEndpoint parses the parts of an AMQP URL with a single host, and fills in the default host, port and vhost.
func parseEndpoint(scheme, authority, path string) (Endpoint, error) {
	// A fragment is refused, because an unescaped # would silently cut off the rest of the URL.
	u, err := url.Parse(scheme + "://" + authority + path)
	if err != nil || u.Fragment != "" || strings.Contains(path, " ") {
		return Endpoint{}, errURL
	}

	portText := cmp.Or(u.Port(), defaultPorts[scheme])
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return Endpoint{}, errURL
	}

	vhost := strings.TrimPrefix(u.Path, "/")
	password, _ := u.User.Password()
	return Endpoint{
		Host:     cmp.Or(u.Hostname(), "localhost"),
		port:     int(port),
		TLS:      scheme == "amqps",
		Vhost:    cmp.Or(vhost, "/"),
		username: u.User.Username(),
		password: password,
	}, nil
}
