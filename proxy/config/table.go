package config

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"rabbitonce/dedup/database"
	"rabbitonce/dedup/secure"
)

// Table names the table of one queue.
type Table struct {
	// URL is the primary of the service's database: postgres:// or mysql://. FORWARD_ON_UNKNOWN=table requires it.
	URL secure.Secret `env:"FORWARD_TABLE_URL"`
	// URLFile, if set, is the file that URL came from. It is read again for each look.
	URLFile string
	// Layout is the table, its column of Idempotency-Key and, if there is one, its column of RabbitMQ-Queue.
	Layout string `env:"FORWARD_TABLE, default=processed_messages(message_id, consumer_name)"`
	// SharedWith, if set, is another queue of this process that reads the same table.
	SharedWith string
	// Dial, if set, opens the connections to the database instead of the driver's dialer.
	Dial database.Dialer `json:"-"`
}

// Validate returns every problem. Each starts with the name of its variable and never quotes the URL.
func (c Table) Validate() (problems []error) {
	if _, err := c.Database().Locate(); err != nil {
		if errors.Is(err, database.ErrScheme) {
			err = fmt.Errorf("%w. Other databases need FORWARD_ON_UNKNOWN=lookup", err)
		}
		problems = append(problems, err)
	}

	if _, err := ParseTableLayout(c.Layout); err != nil {
		problems = append(problems, err)
	}
	return problems
}

// SameTable reports whether c and other name the same table, as far as the settings show.
// Users, passwords and columns may differ.
func (c Table) SameTable(other Table) bool {
	layout, _ := ParseTableLayout(c.Layout) // Validate reports the errors
	otherLayout, _ := ParseTableLayout(other.Layout)
	if layout.Table != otherLayout.Table {
		return false
	}

	// Try the cheap comparison first: locate reads certificate files.
	if c.URL == other.URL && layout.Schema == otherLayout.Schema {
		return true
	}

	return c.locate(layout) == other.locate(otherLayout)
}

// locate returns the server, database and schema of the table. A schema in the layout overrides that of the URL.
func (c Table) locate(layout TableLayout) database.Location {
	location, _ := c.Database().Locate() // Validate reports the error
	location.Schema = cmp.Or(layout.Schema, location.Schema)
	return location
}

func (c Table) Database() database.Config {
	return database.Config{
		Variable: "FORWARD_TABLE_URL",
		URL:      c.URL,
		URLFile:  c.URLFile,
		Timeout:  TableTimeout,
		Dial:     c.Dial,
	}
}

// TableTimeout limits a lookup or an examination, including the wait for a connection.
const TableTimeout = 10 * time.Second
