package outbox

import (
	"slices"
	"strings"

	"rabbitonce/dedup/database"
)

// tableSchema is what the database's catalogue says about the table.
type tableSchema struct {
	transactional bool
	hasPrimaryKey bool // read only on PostgreSQL
	columns       map[string]column
	triggers      []string // the names of the triggers and rules that our user can see
}

// column describes a column of the table. The zero value stands for a missing column.
type column struct {
	typeName string
	length   int // in characters; 0 if unlimited
	nullable bool
	counter  bool // the database numbers the rows in this column
	indexed  bool // an index begins with this column
	keyable  bool // the dialect's statements can find a row by this column
}

// parseColumns reads rows that hold a column's name, followed by the fields of [column].
func parseColumns(result [][]string) map[string]column {
	columns := map[string]column{}
	for _, cells := range result {
		var name string
		var c column
		database.Scan(cells, &name, &c.typeName, &c.length, &c.nullable, &c.counter, &c.indexed, &c.keyable)
		columns[name] = c
	}
	return columns
}

func (c column) exists() bool { return c.typeName != "" }

func (c column) isInteger() bool {
	return slices.Contains([]string{"smallint", "mediumint", "int", "integer", "bigint"}, c.typeName)
}

// isAbsoluteTime reports whether the column's values are independent of a session's time zone.
func (c column) isAbsoluteTime() bool {
	const inPostgres, inMySQL = "timestamp with time zone", "timestamp"
	return c.typeName == inPostgres || c.typeName == inMySQL
}

// keyColumn returns the column that numbers the rows: seq, or else an ORM's integer id.
func (s tableSchema) keyColumn() string {
	if !s.columns["seq"].exists() && s.columns["id"].isInteger() {
		return "id"
	}
	return "seq"
}

// errorLength returns how many characters may be written to the column error.
func (s tableSchema) errorLength() int {
	if length := s.columns["error"].length; length > 0 {
		return min(length, maxErrorLength)
	}
	return maxErrorLength
}

// dropOtherKey precedes a remedy that adds a primary key.
const dropOtherKey = "drop any other primary key; then, "

// checkSchema returns a [Problem] if the table cannot be used, or would publish wrongly.
func (n names) checkSchema(schema tableSchema) error {
	if !schema.transactional {
		return Problem{
			Cause:  "the table is not an InnoDB table, so a rollback may not remove its rows",
			Remedy: runAsOwner + "ALTER TABLE " + n.printedTable() + " ENGINE=InnoDB;",
		}
	}

	if err := n.checkKey(schema); err != nil {
		return err
	}
	if err := n.checkColumnsExist(schema); err != nil {
		return err
	}
	return n.checkDueAt(schema.columns["due_at"])
}

// checkKey returns a [Problem] unless the key column can identify a row.
func (n names) checkKey(schema tableSchema) error {
	const (
		mySQLAddSeq = "ADD seq bigint AUTO_INCREMENT PRIMARY KEY;"
		alter       = runAsOwner + "ALTER TABLE %s "
	)

	// Under logical replication, rows can be updated and deleted only in a table with a primary key.
	postgresAddSeq := "ADD seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY;"
	if schema.hasPrimaryKey {
		postgresAddSeq = "ADD seq bigint GENERATED ALWAYS AS IDENTITY UNIQUE;"
	}

	key := schema.columns[n.keyColumn]
	switch {
	case !key.exists():
		return Problem{
			Cause:  "the table has neither a column seq nor an integer id to number its rows",
			Remedy: n.forDialect(alter+postgresAddSeq, dropOtherKey+alter+mySQLAddSeq),
		}
	case key.nullable && n.keyColumn == "seq":
		return Problem{
			Cause:  "seq can be NULL, and such a row cannot be taken",
			Remedy: n.forDialect(alter+"DROP seq, "+postgresAddSeq, dropOtherKey+alter+"DROP seq, "+mySQLAddSeq),
		}
	case key.nullable || !key.keyable:
		return Problem{
			Cause:  n.keyColumn + " is not the primary key",
			Remedy: dropOtherKey + runAsOwner + "ALTER TABLE " + n.printedTable() + " ADD PRIMARY KEY (" + n.keyColumn + ");",
		}
	case n.keyColumn == n.idColumn:
		return Problem{
			Cause:  n.counterCause(),
			Remedy: "set PUBLISH_TABLE_ID_COLUMN=message_id, and let the service name each event in that column",
		}
	}
	return nil
}

// checkColumnsExist returns a [Problem] whose remedy adds the missing columns.
func (n names) checkColumnsExist(schema tableSchema) error {
	required := []struct{ name, postgresType, mySQLType string }{
		{n.idColumn, "text", "varchar(255)"},
		{"exchange", "text", "varchar(255)"},
		{"routing_key", "text", "varchar(255)"},
		{"headers", "text", "text"},
		{"payload", "text NOT NULL", "longblob NOT NULL"},
		{"due_at", "timestamptz NOT NULL DEFAULT clock_timestamp()", "timestamp(6) NOT NULL DEFAULT now(6)"},
		{"attempts", "int NOT NULL DEFAULT 0", "int NOT NULL DEFAULT 0"},
		{"error", "text", "text"},
	}

	var missing, additions []string
	for _, c := range required {
		if !schema.columns[c.name].exists() {
			missing = append(missing, c.name)
			additions = append(additions, "ADD "+n.printed(c.name)+" "+n.choose(c.postgresType, c.mySQLType))
		}
	}
	if len(missing) == 0 {
		return nil
	}

	remedy := runAsOwner + "ALTER TABLE " + n.printedTable() + " " + strings.Join(additions, ", ") + ";"
	remedy = "rename a column that has another name, or, " + remedy
	if slices.Contains(missing, n.idColumn) {
		remedy = "correct PUBLISH_TABLE_ID_COLUMN, " + remedy
	}
	return Problem{Cause: "the table needs these columns: " + strings.Join(missing, ", "), Remedy: remedy}
}

// checkDueAt returns a [Problem] if rows could be due at the wrong time, or never.
func (n names) checkDueAt(dueAt column) error {
	const (
		fill            = "UPDATE %[1]s SET due_at = now() WHERE due_at IS NULL; "
		postgresRequire = fill + "ALTER TABLE %[1]s ALTER due_at SET DEFAULT clock_timestamp(), ALTER due_at SET NOT NULL;"
		postgresConvert = "ALTER TABLE %s ALTER due_at TYPE timestamptz USING due_at AT TIME ZONE 'UTC', " +
			"ALTER due_at SET DEFAULT clock_timestamp();"
		mySQLRedefine = fill + "ALTER TABLE %[1]s MODIFY due_at timestamp(6) NOT NULL DEFAULT now(6);"
		mySQLConvert  = "SET time_zone = '+00:00'; " + mySQLRedefine
	)

	switch {
	case !dueAt.isAbsoluteTime():
		return Problem{
			Cause: "the type of due_at depends on the writer's time zone",
			Remedy: "let the database fill due_at; if the stored times are not UTC, put their zone into this SQL; " +
				runAsOwner + n.forDialect(postgresConvert, mySQLConvert),
		}
	case dueAt.nullable:
		return Problem{
			Cause:  "due_at can be NULL, and such a row is never due",
			Remedy: runAsOwner + n.forDialect(postgresRequire, mySQLRedefine),
		}
	}
	return nil
}

// counterCause says why a row's number is no good message ID.
func (n names) counterCause() string {
	return "the message IDs come from the counter " + n.idColumn +
		", which can repeat after a TRUNCATE or a restore, so receivers can drop new events as duplicates"
}

// schemaWarnings returns the weaknesses of a table that can be used.
func (n names) schemaWarnings(schema tableSchema) (warnings []Problem) {
	const (
		uuidBytes      = 16
		changeIDColumn = "let the service name each event in a text column message_id, and set " +
			"PUBLISH_TABLE_ID_COLUMN=message_id; stop all replicas for that change, or a row can be published under two IDs"
	)

	id := schema.columns[n.idColumn]
	if id.counter {
		warnings = append(warnings, Problem{Cause: n.counterCause(), Remedy: changeIDColumn})
	}
	if strings.HasSuffix(id.typeName, "binary") && id.length == uuidBytes {
		warnings = append(warnings, Problem{
			Cause:  "the message IDs are the raw bytes of " + n.idColumn + ", which an operator cannot read or type",
			Remedy: changeIDColumn,
		})
	}

	if schema.columns["payload"].nullable {
		warnings = append(warnings, Problem{
			Cause:  "payload can be NULL, and such a row is published as an empty message",
			Remedy: "make the column NOT NULL",
		})
	}
	if !schema.columns["due_at"].indexed {
		warnings = append(warnings, Problem{
			Cause:  "due_at has no index, so every poll reads the whole table",
			Remedy: runAsOwner + n.forDialect("CREATE INDEX ON %s (due_at);", "ALTER TABLE %s ADD INDEX (due_at);"),
		})
	}
	return warnings
}
