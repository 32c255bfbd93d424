package config

import (
	"regexp"
	"time"

	"rabbitonce/dedup/database"
	"rabbitonce/dedup/secure"
)

// SidecarOff is the value of SIDECAR_ADDR for a process that publishes from its outbox only.
const SidecarOff = "none"

// Outbox configures publishing from the service's table.
type Outbox struct {
	// URL is the primary of the service's database: postgres:// or mysql://. Default: none, which turns the outbox off.
	URL secure.Secret `env:"PUBLISH_TABLE_URL"`
	// URLFile, if set, is the file that URL came from. It is read again for each connection.
	URLFile string
	// Table is the table's name, or schema.name.
	Table string `env:"PUBLISH_TABLE, default=outbox"`
	// IDColumn is the column that holds the message's ID. Empty means id.
	IDColumn string `env:"PUBLISH_TABLE_ID_COLUMN, default=id"`
	// Poll is the pause while no row is due.
	Poll time.Duration `env:"PUBLISH_TABLE_POLL, default=100ms"`
}

// Enabled reports whether rows are published.
func (o Outbox) Enabled() bool { return o.URL != "" }

// Database says how to reach the table.
func (o Outbox) Database() database.Config {
	return database.Config{Variable: "PUBLISH_TABLE_URL", URL: o.URL, URLFile: o.URLFile}
}

var outboxTable = regexp.MustCompile(`^(?:([\pL\pN_$-]+)\.)?([\pL\pN_$-]+)$`)

var outboxColumn = regexp.MustCompile(`^[\pL\pN_$-]*$`)

// Names splits Table. schema may be empty, and name is empty if Table is invalid.
func (o Outbox) Names() (schema, name string) {
	if m := outboxTable.FindStringSubmatch(o.Table); m != nil {
		return m[1], m[2]
	}
	return "", ""
}

// Validate returns every problem. Each begins with the name of its variable. None quotes URL or Table, which may hold
// the URL by mistake.
func (o Outbox) Validate() []error {
	const maxPoll = 30 * time.Second // a longer pause would look like lag

	var problems errorList
	if _, err := o.Database().Locate(); err != nil {
		problems = append(problems, err)
	}
	if _, name := o.Names(); name == "" {
		problems.addf("PUBLISH_TABLE: the value is not a table: " +
			"write its name without quotes, like outbox or shop.outbox; a URL belongs in PUBLISH_TABLE_URL")
	}
	if !outboxColumn.MatchString(o.IDColumn) {
		problems.addf("PUBLISH_TABLE_ID_COLUMN: the value is not a column: write its name without quotes, like message_id")
	}
	if o.Poll < time.Millisecond || o.Poll > maxPoll {
		problems.addf("PUBLISH_TABLE_POLL: %v is out of range: 1ms to 30s", o.Poll)
	}
	return problems
}

// checkOutbox validates the outbox's settings and remembers the file that its URL came from, if any.
// It warns of a table that is named without a URL.
func (c *Config) checkOutbox(env *environment) {
	if file, set := env.lookupFile("PUBLISH_TABLE_URL"); set {
		c.Publish.Outbox.URLFile = file
		env.report(c.Publish.Outbox.Validate()...)
		return
	}

	if _, set := env.Lookup("PUBLISH_TABLE"); set {
		c.warnf("PUBLISH_TABLE is set, but PUBLISH_TABLE_URL is not: no row is published")
	}
}

// refuseOutboxWithoutTargets reports a problem if an outbox is configured. Call it when PUBLISH_TO is unset:
// dropPublishVariables would otherwise turn the outbox off silently.
func (e *environment) refuseOutboxWithoutTargets() {
	if _, set := e.Lookup("PUBLISH_TABLE_URL"); set {
		e.problem("PUBLISH_TO", "is required with PUBLISH_TABLE_URL: list what the rows may publish, like shop/orders.*")
	}
}
