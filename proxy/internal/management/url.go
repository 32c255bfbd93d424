// Package management parses the address of RabbitMQ's management API.
package management

import (
	"errors"
	"net/url"
	"strings"
)

// Address is a parsed RABBITMQ_MANAGEMENT_URL.
type Address struct {
	API                string // ends in /api/, and has no login
	Hostname           string
	TLS                bool
	Username, Password string // empty: those of the broker
}

// errURL replaces the errors of url.Parse, which quote the password.
var errURL = errors.New("is not a valid URL like http://rabbitmq:15672 or https://user:password@rabbitmq:15671: " +
	"percent-encode special characters in the user name and password")

// ParseURL accepts the address of the management page as a browser shows it, that of its API, or the form that KEDA reads from a
// variable of the same name, which ends in the vhost.
func ParseURL(raw, vhost string) (Address, error) {
	u, err := url.Parse(raw)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return Address{}, errURL
	}
	if strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") { // an unescaped /, ? or # in the password: the host is a part of it
		return Address{}, errURL
	}
	if strings.Contains(u.Host, ",") {
		return Address{}, errors.New("takes one host: every node of a cluster has all policies, so name one or their load balancer")
	}
	a := Address{Hostname: u.Hostname(), TLS: u.Scheme == "https", Username: u.User.Username()}
	if a.Password, _ = u.User.Password(); (a.Username == "") != (a.Password == "") {
		return Address{}, errors.New("needs both a user and a password, or neither to use those of the broker")
	}
	prefix, isAPI := strings.CutSuffix(strings.TrimRight(u.EscapedPath(), "/"), "/api")
	if slash := strings.LastIndexByte(prefix, '/'); slash >= 0 && !isAPI {
		if last, _ := url.PathUnescape(prefix[slash+1:]); last == vhost {
			prefix = prefix[:slash]
		}
	}
	a.API = (&url.URL{Scheme: u.Scheme, Host: u.Host}).String() + prefix + "/api/"
	return a, nil
}
