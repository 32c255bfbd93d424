package table

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"

	"rabbitonce/dedup/secure"
)

// Config names the table of one queue.
type Config struct {
	// URL is the primary of the service's database: postgres:// or mysql://. FORWARD_ON_UNKNOWN=table requires it.
	URL secure.Secret `env:"FORWARD_TABLE_URL"`
	// URLFile, if set, is the file that URL came from. It is read again for each look.
	URLFile string
	// Layout is the table, its column of Idempotency-Key and, if there is one, its column of RabbitMQ-Queue.
	Layout string `env:"FORWARD_TABLE, default=processed_messages(message_id, consumer_name)"`
	// SharedWith, if set, is another queue of this process that reads the same table.
	SharedWith string
	// Dial, if set, opens the connections to the database instead of the driver's dialer.
	Dial netDialer `json:"-"`
}

// Validate returns every problem. Each starts with the name of its variable and never quotes the URL.
func (c Config) Validate() (problems []error) {
	if _, err := parseURL(c.URL, c.Dial); err != nil {
		problems = append(problems, err)
	}
	if _, err := parseLayout(c.Layout); err != nil {
		problems = append(problems, err)
	}
	return problems
}

// SameTable reports whether both name one table, as far as the settings show. Users, passwords and columns may differ.
func (c Config) SameTable(other Config) bool {
	place := func(c Config) [4]string {
		u, urlErr := url.Parse(c.URL.Reveal())
		l, layoutErr := parseLayout(c.Layout)
		if urlErr != nil || layoutErr != nil {
			return [4]string{}
		}
		return [4]string{u.Host + u.Query().Get("host"), u.Path, l.schema, l.table}
	}
	return place(c) == place(other)
}

// currentURL falls back on the URL of the start while the file is missing or empty, as it can be during a rotation.
func (c Config) currentURL() secure.Secret {
	if c.URLFile == "" {
		return c.URL
	}
	content, err := os.ReadFile(c.URLFile)
	if text := strings.Trim(string(content), " \t\r\n\ufeff"); err == nil && text != "" {
		return secure.Secret(text)
	}
	return c.URL
}

const exampleURL = "postgres://user:password@host/database or mysql://user:password@host/database"

// parseURL refuses every URL in which part of a password could be taken for a host or a database, because errors quote those.
func parseURL(secret secure.Secret, via netDialer) (dial dialer, err error) {
	text := secret.Reveal()
	scheme, _, _ := strings.Cut(text, "://")
	u, err := url.Parse(text)
	if err == nil {
		_, err = url.ParseQuery(u.RawQuery)
	}
	switch {
	case text == "":
		err = errors.New("is required with FORWARD_ON_UNKNOWN=table: write " + exampleURL)
	case scheme != "postgres" && scheme != "postgresql" && scheme != "mysql":
		err = errors.New("has an unsupported scheme: write " + exampleURL + " (also for MariaDB). Other databases need FORWARD_ON_UNKNOWN=lookup")
	case err != nil, strings.Count(text, "@") != 1, strings.Contains(text, "#"), u.User.Username() == "", len(u.Path) < 2,
		u.Hostname() == "" && !u.Query().Has("host"):
		err = errors.New("is malformed: write " + exampleURL + ", and percent-encode @ / ? # % in user and password")
	case scheme == "mysql":
		dial, err = mysqlDialer(u, via)
	default:
		dial, err = postgresDialer(text, via)
	}
	if err != nil {
		return nil, fmt.Errorf("FORWARD_TABLE_URL: %w", err)
	}
	return dial, nil
}

// layout is a parsed FORWARD_TABLE. Its names contain no quotes, so they are safe between quotes.
type layout struct {
	schema, table string // schema may be empty
	key, queue    string // columns; queue may be empty
}

func parseLayout(text string) (layout, error) {
	const name = `([\pL\pN_$-]+)`
	m := regexp.MustCompile(`^(?:` + name + `\.)?` + name + ` *\( *` + name + ` *(?:, *` + name + ` *)?\)$`).FindStringSubmatch(text)
	if m == nil || m[3] == m[4] {
		return layout{}, fmt.Errorf("FORWARD_TABLE: %q is neither table(key_column, queue_column) nor table(key_column): "+
			"write the names without quotes, like billing.inbox(message_id, consumer_name)", text)
	}
	return layout{schema: m[1], table: m[2], key: m[3], queue: m[4]}, nil
}

func (l layout) columns() []string {
	if l.queue == "" {
		return []string{l.key}
	}
	return []string{l.key, l.queue}
}

// quoted returns the table and the list of its columns for SQL.
func (l layout) quoted(quote string) (table, columns string) {
	table = quote + l.table + quote
	if l.schema != "" {
		table = quote + l.schema + quote + "." + table
	}
	return table, quote + strings.Join(l.columns(), quote+", "+quote) + quote
}
