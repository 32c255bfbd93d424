package database

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

const exampleURL = "postgres://user:password@host/database or mysql://user:password@host/database"

// ErrScheme is wrapped by the error of a URL that names no supported database.
var ErrScheme = errors.New("has an unsupported scheme: write " + exampleURL + " (also for MariaDB)")

var (
	errEmpty     = errors.New("is required: write " + exampleURL)
	errMalformed = errors.New("is malformed: write " + exampleURL +
		", and percent-encode @ / ? # % & in user and password")
	errSeparator  = errors.New("has ? or ; between two parameters: write &")
	errNoUser     = errors.New("names no user: write " + exampleURL + ", or add the parameters user and password")
	errNoDatabase = errors.New("names no database: write " + exampleURL)
	errSocket     = errors.New("names a socket by a relative path: write the path from /")
)

// A scheme may name a driver, as in postgresql+psycopg2, or a JDBC mode, as in jdbc:mariadb:sequential.
var (
	postgresScheme = regexp.MustCompile(`^(jdbc:)?(pdo[-_])?(postgres|postgresql|pgsql|postgis)(\+\w+)?$`)
	mysqlScheme    = regexp.MustCompile(`^(jdbc:)?(pdo[-_])?(mysql[2i]?|mysqlgis|mariadb|trilogy)(\+\w+)?` +
		`(:(sequential|replication|loadbalance|failover|aurora))?$`)

	// A suffix such as +srv or +ssl names no driver, and would change how to connect.
	transportSuffix = regexp.MustCompile(`\+(srv|ssl|tls|unix)`)

	// plainName matches the name of a host or a schema that needs no quoting.
	plainName = regexp.MustCompile(`^[\pL\pN._-]+$`)
)

// target is a parsed URL.
type target struct {
	scheme   string // in lower case
	dialect  Dialect
	user     string
	password string
	hosts    []host
	database string
	schema   string
	tls      tlsOptions
	libpq    []parameter // PostgreSQL: the other parameters, which go to the driver or the server

	cleartextPasswords bool // MySQL: the URL allows logins that send the password itself, such as PAM and IAM
}

// host is one server of a URL.
type host struct {
	name string // a host name, an IP address or the path of a socket; PostgreSQL takes the socket's directory
	port string // empty for the default
}

func (h host) isSocket() bool { return strings.HasPrefix(h.name, "/") }

// address returns host:port, with the dialect's default port if the URL has none. For a socket of MariaDB or MySQL it
// returns the path.
func (h host) address(dialect Dialect) string {
	const (
		postgresPort = "5432"
		mysqlPort    = "3306"
	)

	switch {
	case dialect == PostgreSQL:
		return net.JoinHostPort(h.name, cmp.Or(h.port, postgresPort))
	case h.isSocket():
		return h.name
	default:
		return net.JoinHostPort(h.name, cmp.Or(h.port, mysqlPort))
	}
}

// hasValidName reports whether the name is a socket, a host name or an IP address.
func (h host) hasValidName() bool {
	withoutZone, _, _ := strings.Cut(h.name, "%") // an IPv6 address may have a zone, as in fe80::1%eth0
	return h.isSocket() || plainName.MatchString(h.name) || net.ParseIP(withoutZone) != nil
}

// hasValidPort reports whether the port is empty or between 1 and 65535.
func (h host) hasValidPort() bool {
	if h.port == "" {
		return true
	}

	number, err := strconv.ParseUint(h.port, 10, 16)
	return err == nil && number != 0
}

// parseURL parses a database URL as libpq, JDBC and frameworks write it. net/url cannot do that: it refuses several
// hosts, and passwords with [ ] { } ^.
//
// Errors of a connection quote the host and the database. So parseURL refuses every URL in which part of a password
// could be taken for a host or a database.
func parseURL(text string) (target, error) {
	if text == "" {
		return target{}, errEmpty
	}

	parts := splitURL(text)
	dialect, err := dialectOf(parts.scheme)
	if err != nil {
		return target{}, err
	}
	parsed := target{scheme: parts.scheme, dialect: dialect}

	params, err := parseQuery(parts.query, parsed.isJDBC())

	// In user:pass?word@host, the apparent query is the rest of a password. errSeparator's advice would mislead there.
	queryMayBePassword := strings.Contains(parts.query, "@")
	if errors.Is(err, errSeparator) && !queryMayBePassword {
		return target{}, err
	}
	if err != nil || parts.mayHaveSplitPassword(params) {
		return target{}, errMalformed
	}

	if err := parsed.applyParts(parts); err != nil {
		return target{}, err
	}
	if err := parsed.applyParameters(params); err != nil {
		return target{}, err
	}

	return parsed, parsed.checkComplete()
}

// urlParts holds the parts of scheme://login@hosts/path?query, still percent-encoded.
type urlParts struct {
	scheme      string // in lower case
	login       string
	hasLogin    bool // the login may be present but empty
	hosts       string
	path        string
	query       string
	hasFragment bool // one of the parts contains a #
}

// splitURL cuts a URL into its parts. It checks nothing.
func splitURL(text string) urlParts {
	scheme, rest, _ := strings.Cut(text, "://")
	beforeQuery, query, _ := strings.Cut(rest, "?")
	authority, path, _ := strings.Cut(beforeQuery, "/")

	parts := urlParts{
		scheme:      strings.ToLower(scheme),
		hosts:       authority,
		path:        path,
		query:       query,
		hasFragment: strings.Contains(rest, "#"),
	}
	if login, hosts, found := strings.Cut(authority, "@"); found {
		parts.login = login
		parts.hasLogin = true
		parts.hosts = hosts
	}
	return parts
}

// mayHaveSplitPassword reports whether the URL may have been cut inside a password with an unescaped character.
// The signs are a #, or a later @ that could be the real end of the password.
func (p urlParts) mayHaveSplitPassword(params parameters) bool {
	if p.hasFragment || strings.Contains(p.hosts, "@") || strings.Contains(p.path, "@") {
		return true
	}

	// An @ in the query is harmless only if the login is given there.
	loginInQuery := !p.hasLogin && params.hasAny("user", "username")
	return strings.Contains(p.query, "@") && !loginInQuery
}

// IsURL reports whether text has the scheme of a supported database.
func IsURL(text string) bool {
	_, err := dialectOf(splitURL(text).scheme)
	return err == nil
}

// dialectOf returns the dialect that a lower-case scheme names, or ErrScheme.
func dialectOf(scheme string) (Dialect, error) {
	switch {
	case transportSuffix.MatchString(scheme):
		return "", ErrScheme
	case postgresScheme.MatchString(scheme):
		return PostgreSQL, nil
	case mysqlScheme.MatchString(scheme):
		return MySQL, nil
	default:
		return "", ErrScheme
	}
}

// applyParts sets the login, the hosts and the database from the parts before the query.
func (t *target) applyParts(parts urlParts) (err error) {
	rawUser, rawPassword, _ := strings.Cut(parts.login, ":")
	rawHosts := parts.hosts
	if inner, ok := strings.CutPrefix(rawHosts, "tcp("); ok { // as Go's MySQL driver writes it
		rawHosts = strings.TrimSuffix(inner, ")")
	}

	user, userOK := percentDecode(rawUser)
	password, passwordOK := percentDecode(rawPassword)
	database, databaseOK := percentDecode(strings.TrimSuffix(parts.path, "/"))
	hosts, hostsOK := percentDecode(rawHosts)
	if !userOK || !passwordOK || !databaseOK || !hostsOK {
		return errMalformed
	}

	t.user = user
	t.password = password
	t.database = database
	t.hosts, err = parseHosts(hosts)
	return err
}

func (t *target) isJDBC() bool { return strings.HasPrefix(t.scheme, "jdbc:") }

// checkComplete checks that the URL, with its parameters, names usable hosts, a database and a user.
func (t *target) checkComplete() error {
	for _, host := range t.hosts {
		if host.name == "" || !host.hasValidPort() {
			return errMalformed
		}
	}

	if t.database == "" {
		return errNoDatabase
	}
	if t.user == "" {
		return errNoUser
	}
	return nil
}

// percentDecode decodes one part of a URL. It returns false for an invalid escape, an unescaped control character, or
// an escaped NUL.
func percentDecode(text string) (decoded string, ok bool) {
	decoded, err := url.PathUnescape(text)
	if err != nil || strings.ContainsFunc(text, unicode.IsControl) || strings.Contains(decoded, "\x00") {
		return "", false
	}
	return decoded, true
}

// parseHosts parses a comma-separated list, and returns at least one host. A host's name may be empty, because a
// parameter can still supply it.
func parseHosts(list string) (hosts []host, err error) {
	for text := range strings.SplitSeq(list, ",") {
		host := splitHost(text)
		if host.name != "" && !host.hasValidName() {
			return nil, errMalformed
		}
		hosts = append(hosts, host)
	}

	return hosts, nil
}

// splitHost separates a host's name from its optional port, and removes the brackets of an IPv6 address.
func splitHost(text string) host {
	whole := host{name: text}

	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") { // an IPv6 address without a port
		return host{name: text[1 : len(text)-1]}
	}

	name, port, err := net.SplitHostPort(text)
	if err != nil {
		return whole // there is no port
	}

	portIsNumber := strings.Trim(port, "0123456789") == ""
	if whole.isSocket() && !portIsNumber {
		return whole // the colon is part of the path
	}
	return host{name: name, port: port}
}
