package table

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"rabbitonce/dedup/database"
)

// layout is a parsed FORWARD_TABLE. Its names contain no quotes, so they are safe between quotes.
type layout struct {
	schema      string // may be empty
	table       string
	keyColumn   string
	queueColumn string // may be empty
}

// parseLayout parses schema.table(key_column, queue_column). The schema and the queue column are optional.
func parseLayout(text string) (layout, error) {
	const (
		name    = `([\pL\pN_$-]+)`
		table   = `(?:` + name + `\.)?` + name
		columns = name + ` *(?:, *` + name + ` *)?`
	)

	match := regexp.MustCompile(`^` + table + ` *\( *` + columns + `\)$`).FindStringSubmatch(text)
	if match == nil {
		return layout{}, layoutError(text)
	}

	parsed := layout{
		schema:      match[1],
		table:       match[2],
		keyColumn:   match[3],
		queueColumn: match[4],
	}
	if parsed.keyColumn == parsed.queueColumn {
		return layout{}, layoutError(text)
	}
	return parsed, nil
}

// layoutError returns the error for an invalid FORWARD_TABLE.
func layoutError(text string) error {
	if strings.ContainsAny(text, ":@=") { // the text may be the database's URL, with its password
		text = "***"
	}
	return fmt.Errorf("FORWARD_TABLE: %q is neither table(key_column, queue_column) nor table(key_column): "+
		"write the names without quotes, like billing.inbox(message_id, consumer_name)", text)
}

// columns returns the key column, followed by the queue column if there is one.
func (l layout) columns() []string {
	if l.queueColumn == "" {
		return []string{l.keyColumn}
	}
	return []string{l.keyColumn, l.queueColumn}
}

// printed returns the table's name and the list of its columns for the SQL of a remedy.
func (l layout) printed(location database.Location) (table, columns string) {
	table = quoteIfNeeded(location.Dialect, l.table)
	if schema := cmp.Or(l.schema, location.Schema); schema != "" {
		table = quoteIfNeeded(location.Dialect, schema) + "." + table
	}

	columns = quoteIfNeeded(location.Dialect, l.keyColumn)
	if l.queueColumn != "" {
		columns += ", " + quoteIfNeeded(location.Dialect, l.queueColumn)
	}
	return table, columns
}

// plainName matches common names that need no quotes. It matches no reserved word.
var plainName = regexp.MustCompile(`^([a-z]|id|public|[a-z][a-z0-9_]*_(id|key|name|messages?|events?))$`)

// quoteIfNeeded leaves common names unquoted, because SQL without quotes is easier to copy from a log.
func quoteIfNeeded(dialect database.Dialect, name string) string {
	if plainName.MatchString(name) {
		return name
	}
	return dialect.Quote(name)
}
