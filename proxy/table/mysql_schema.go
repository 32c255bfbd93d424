package table

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	mysqlOfTable = ` WHERE table_schema = ? AND table_name = ?`
	mysqlEngine  = `SELECT coalesce(engine, table_type) FROM information_schema.tables` + mysqlOfTable
	mysqlIndexes = `
SELECT index_name, column_name, 0, sub_part, index_type
FROM information_schema.statistics` + mysqlOfTable + ` AND non_unique = 0 ORDER BY index_name, seq_in_index`
	// MariaDB spells a default of NULL as text.
	mysqlColumns = `
SELECT column_name, column_type,
 CASE WHEN data_type = 'uuid' THEN 'uuid' WHEN data_type LIKE '%char' OR data_type LIKE '%text' THEN 'text' END,
 right(collation_name, 3) = '_ci', character_maximum_length,
 character_set_name, character_octet_length DIV character_maximum_length, is_nullable,
 data_type LIKE '%char' AND coalesce(column_default, 'NULL') = 'NULL' AND extra = '' AND column_comment = ''
FROM information_schema.columns` + mysqlOfTable
)

// The places in column.rest.
const (
	restCharset  = iota
	restWidth    // bytes a character
	restNullable // YES or NO
	restPlain    // 1 if type, collation and nullability are its whole definition
)

// mysqlIndexBytes is the limit of InnoDB. MariaDB silently turns a longer unique index into a hash.
const mysqlIndexBytes = 3072

func (m mySQL) describe(ctx context.Context, l layout) (*form, error) {
	schema := cmp.Or(l.schema, m.Database)
	engines, engineErr := m.Query(ctx, mysqlEngine, schema, l.table)
	columns, columnsErr := m.Query(ctx, mysqlColumns, schema, l.table)
	indexes, indexesErr := m.Query(ctx, mysqlIndexes, schema, l.table)
	if err := cmp.Or(engineErr, columnsErr, indexesErr); err != nil {
		return nil, err
	}
	if engine := strings.Join(slices.Concat(engines...), ", "); engine != "InnoDB" {
		table, _ := l.printed(m.Location)
		if engine == "VIEW" {
			return nil, notATable(table, "view")
		}
		return nil, Problem{
			fmt.Sprintf("the engine of %s is %s, so a key can stay although its work was rolled back", table, engine),
			"convert it: ALTER TABLE " + table + " ENGINE=InnoDB",
		}
	}
	table := m.Table(l.schema, l.table)
	f := newForm(m.Location, l, columns, indexes, strings.EqualFold)
	f.flaws = mysqlFlaws(l, indexes)
	f.redefine = func(c column, length int) string { return mysqlRedefine(table, f.columns, c, length) }
	if !f.stopsRepeats(l) { // MariaDB lists an index only to a user with rights on all its columns
		_, err := m.Query(ctx, "SELECT * FROM "+table+" LIMIT 0")
		f.hidden = err != nil
	}
	return f, nil
}

// mysqlFlaws takes the rows of mysqlIndexes.
func mysqlFlaws(l layout, indexes []row) (flaws []Problem) {
	remedy := fmt.Sprintf("give the key the type varchar(%d) and the queue varchar(%d), both COLLATE ascii_bin, "+
		"and replace the index by an ordinary unique index of the same columns, whole", keyLength, queueLength)
	for _, r := range indexes {
		name, column, prefix, kind := r[0], r[1], r[3], r[4]
		length, _ := strconv.Atoi(prefix)
		isKey, isQueue := strings.EqualFold(column, l.key), l.queue != "" && strings.EqualFold(column, l.queue)
		switch {
		case length > 0 && (isKey && length < keyLength || isQueue && length < queueLength):
			flaws = append(flaws, Problem{fmt.Sprintf("the index %s compares only the beginning of %s (%d characters), "+
				"so the service takes a value with the same beginning for a duplicate", name, column, length), remedy})
		case kind == "HASH" && isKey:
			flaws = append(flaws, Problem{fmt.Sprintf("the index %s is a hash, which MariaDB cannot search, "+
				"so each look reads the whole table and can time out", name), remedy})
		}
	}
	return flaws
}

// mysqlRedefine keeps the character set, so no stored value changes. MODIFY drops what it does not repeat, such as a default.
func mysqlRedefine(table string, all []column, c column, length int) string {
	bytes := 0 // of an index of all columns, once each is long enough
	for i, other := range all {
		width, _ := strconv.Atoi(other.rest[restWidth])
		bytes += width * max(other.length, []int{keyLength, queueLength}[i])
	}
	if c.rest[restPlain] != "1" || bytes > mysqlIndexBytes {
		return ""
	}
	statement := fmt.Sprintf("ALTER TABLE %s MODIFY `%s` varchar(%d) COLLATE %s_bin", table, c.name, length, c.rest[restCharset])
	if c.rest[restNullable] == "NO" {
		statement += " NOT NULL"
	}
	return statement
}
