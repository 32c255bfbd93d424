package testdb

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"rabbitonce/dedup/database"
	"rabbitonce/proxy/output"
)

// Table is a table that the user may read. A partitioned table stands for its partitions.
type Table struct {
	Schema, Name  string
	InSearchPath  bool // its name needs no schema
	Constrained   bool // it has a foreign key or a check
	Transactional bool // false for MyISAM and the like
	HidesRows     bool // row-level security applies to this user

	number  int
	quoted  string
	columns []column
}

// String returns the name by which flags and reports know the table.
func (t *Table) String() string {
	if t.InSearchPath {
		return output.Escape(t.Name)
	}
	return output.Escape(t.Schema + "." + t.Name)
}

// ColumnName returns the name by which flags and reports know a column.
func (t *Table) ColumnName(name string) string { return t.String() + "." + output.Escape(name) }

// HasNumber reports whether one of the table's columns is numeric.
func (t *Table) HasNumber(name string) bool { return t.columns[t.columnIndex(name)].number }

// HasDate reports whether one of the table's columns is a date, with or without a time of day.
func (t *Table) HasDate(name string) bool { return t.columns[t.columnIndex(name)].date }

// IgnoreColumn leaves a column out of all measures. It reports whether the table has that column.
func (t *Table) IgnoreColumn(name string) bool {
	index := t.columnIndex(name)
	if index < 0 {
		return false
	}

	t.columns[index].ignored = true
	return true
}

// IgnoreAllColumns leaves only the number of rows to be measured.
func (t *Table) IgnoreAllColumns() {
	for i := range t.columns {
		t.columns[i].ignored = true
	}
}

func (t *Table) columnIndex(name string) int {
	return slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
}

type column struct {
	name, quoted string
	number       bool
	text         bool // also an enum or a boolean
	date         bool // with or without a time of day
	primary      bool
	key          bool // it identifies a row, here or in another table
	nullable     bool
	ignored      bool
}

// idName matches the names of columns that refer to rows, with or without a foreign key.
var idName = regexp.MustCompile(`(^id|_id|Id|ID)$`)

// Tables lists the tables of all schemas. On MariaDB and MySQL, it lists those of the one disposable database.
func (db *DB) Tables(ctx context.Context) ([]*Table, error) {
	rows, err := db.query(ctx, db.dialect.columnsQuery())
	if err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}

	var tables []*Table
	byName := map[string]*Table{}
	for _, row := range rows {
		var listed Table
		var c column
		database.Scan(row, &listed.Schema, &listed.Name, &listed.InSearchPath, &listed.Constrained, &listed.Transactional,
			&c.name, &c.number, &c.text, &c.primary, &c.key, &c.nullable, &listed.HidesRows, &c.date)

		listed.quoted = db.conn.Table(listed.Schema, listed.Name)
		table := byName[listed.quoted]
		if table == nil {
			table = &listed
			table.number = len(tables)
			byName[table.quoted] = table
			tables = append(tables, table)
		}

		c.quoted = db.conn.Dialect.Quote(c.name)
		c.key = c.key || idName.MatchString(c.name)
		table.columns = append(table.columns, c)
	}
	return tables, nil
}

// HasMoreRows reports whether a table has more rows than limit, without reading the rest.
func (db *DB) HasMoreRows(ctx context.Context, table *Table, limit int) (bool, error) {
	found, err := db.value(ctx, fmt.Sprintf("SELECT 1 FROM %s LIMIT 1 OFFSET %d", table.quoted, limit))
	return found != "", err
}

// CountRowsWith counts the rows in which any column contains a text.
func (db *DB) CountRowsWith(ctx context.Context, table *Table, text string) (int, error) {
	sql := db.dialect.expressions()
	condition := fmt.Sprintf(sql.contains, sql.join(table.columns), text)

	count, err := db.count(ctx, fmt.Sprintf("SELECT count(*) FROM %s WHERE %s", table.quoted, condition))
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", table, err)
	}
	return count, nil
}
