package database

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func isTestPlaceholder(name string) bool { return name == "id" || name == "mark" || name == "json:/a*" }

var testValues = map[string]string{"id": "1' OR '{mark}", "mark": `m\`, "json:/a*": "j"}

const fromOrders = "SELECT n FROM orders WHERE "

var parsedConditions = []struct {
	dialect        Dialect
	text, sql, arg string
}{
	{PostgreSQL, "n={id}; -- done\n", "n= $1", "1' OR '{mark}"},
	{PostgreSQL, "n LIKE '%{mark}%' AND m = {json:/a*}", "n LIKE  $1  AND m =  $2", `%m\%|j`},
	{PostgreSQL, "n = 'it''s {mark} {other}'", "n =  $1", `it's m\ {other}`},
	{PostgreSQL, `n = $q$'{mark}$$$q$ AND a$1$ = $$;$$`, `n =  $1  AND a$1$ = $$;$$`, `'m\$$`},
	{PostgreSQL, `a = '\' AND n = {mark}`, `a = '\' AND n =  $1`, `m\`},
	{PostgreSQL, `a = E'\'' AND n = {mark}`, `a = E'\'' AND n =  $1`, `m\`},
	{PostgreSQL, "/* ' /* {id} */ ; */ d ? 'k' AND d #>> '{a,b}' = {mark}", "  d ? 'k' AND d #>> '{a,b}' =  $1", `m\`},
	{PostgreSQL, `"a'b" = {mark} -- {id}`, `"a'b" =  $1`, `m\`},
	{MySQL, `a = '\'?' AND n = "%{mark}%" # {id}'`, `a = '\'?' AND n =  ?`, `%m\%`},
	{MySQL, "`a'b` = 1--{mark} /* /* */", "`a'b` = 1- - ?", `m\`},
}

func TestPlaceholdersBecomeParameters(t *testing.T) {
	for _, c := range parsedConditions {
		query, err := ParseSelect(c.dialect, fromOrders+c.text, isTestPlaceholder)

		var args []string
		for _, arg := range query.Args(testValues) {
			args = append(args, fmt.Sprint(arg))
		}
		if err != nil || query.SQL != fromOrders+c.sql || strings.Join(args, "|") != c.arg {
			t.Errorf("%s: got %q with %q and %v, want %q with %q", c.text, query.SQL, args, err, c.sql, c.arg)
		}
	}
}

func TestAQueryThatCouldMisleadIsRefused(t *testing.T) {
	for _, c := range []struct {
		dialect    Dialect
		text, want string
	}{
		{PostgreSQL, "SELECT 1 FROM orders WHERE n = {id}", "select the column"},
		{PostgreSQL, "select\n COUNT(*) as n from orders where n = {id}", "select the column"},
		{PostgreSQL, "SELECT EXISTS (SELECT n FROM orders WHERE n = {id})", "select the column"},
		{MySQL, "SELECT {id} FROM orders WHERE n = {id}", "selects a placeholder"},
		{MySQL, "SELECT concat('{id}') FROM orders WHERE n = {id}", "selects a placeholder"},
		{PostgreSQL, "/* */ DELETE FROM orders WHERE n = {id}", "begin with SELECT"},
		{PostgreSQL, fromOrders + "n = {id}; DELETE FROM orders", "one statement"},
		{PostgreSQL, fromOrders + "n = {id}) AS q, (SELECT 1", "parenthesis"},
		{PostgreSQL, fromOrders + "(n = {id}", "parenthesis"},
		{PostgreSQL, fromOrders + "n = 'hunter2{id}", "does not end"},
		{PostgreSQL, fromOrders + "n = $$hunter2{id}", "does not end"},
		{PostgreSQL, fromOrders + "n = {id} /* /* */", "does not end"},
		{PostgreSQL, fromOrders + `n = "{id}"`, "quotes of a name"},
		{PostgreSQL, fromOrders + "n = {ID}", `found "{ID}"`},
		{PostgreSQL, fromOrders + "n = {id} AND m = $1", "parameter $1"},
		{PostgreSQL, fromOrders + `n = E'hunter2\n{id}'`, "backslash"},
		{MySQL, fromOrders + `n = 'hunter2\n{id}'`, "backslash"},
		{MySQL, fromOrders + "n = ?", "parameter ?"},
		{MySQL, fromOrders + "n = {id} /*! AND paid */", "would run"},
	} {
		_, err := ParseSelect(c.dialect, c.text, isTestPlaceholder)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s, want %q and no literal", c.text, got, c.want)
		}
	}
}

func TestOnlyAPlainQueryNamesItsTableAndColumn(t *testing.T) {
	for text, want := range map[string]string{
		"SELECT n FROM orders WHERE n={id}":                                 "orders n false",
		`SELECT "N" FROM shop."Orders" AS o WHERE paid AND o."N" = '{id}'`:  `shop."Orders" "N" false`,
		"SELECT note FROM orders WHERE note ILIKE '%{id}%'":                 "orders note true",
		"SELECT n FROM orders WHERE lower(n) = {id}":                        "orders  false",
		"SELECT n FROM orders JOIN lines USING (id) WHERE n = {id}":         " n false",
		"WITH o AS (SELECT n FROM orders) SELECT n FROM o WHERE n = {id}":   " n false",
		"SELECT (SELECT max(n) FROM orders WHERE n = {id}) FROM orders, io": " n false",
	} {
		query, err := ParseSelect(PostgreSQL, text, isTestPlaceholder)
		if got := fmt.Sprintf("%s %s %t", query.Table(), query.Column("id"), query.HasPattern("id")); err != nil || got != want {
			t.Errorf("%s: %q and %v, want %q", text, got, err, want)
		}
	}
}

// FuzzParseSelect reads an accepted statement again. Each parameter must stand outside quotes and comments, in its order.
func FuzzParseSelect(f *testing.F) {
	for _, c := range parsedConditions {
		f.Add(fromOrders+c.text, c.dialect == MySQL)
	}

	f.Fuzz(func(t *testing.T, text string, isMySQL bool) {
		dialect := PostgreSQL
		if isMySQL {
			dialect = MySQL
		}

		query, err := ParseSelect(dialect, text, isTestPlaceholder)
		if err != nil {
			return
		}

		var want, got []string
		for i := range query.Args(testValues) {
			want = append(want, map[bool]string{true: "?", false: "$" + strconv.Itoa(i+1)}[isMySQL])
		}

		tokens, err := dialect.tokenize("(" + query.SQL + ")")
		for _, next := range tokens {
			if isMySQL && next.text == "?" || !isMySQL && ownParameter.MatchString(next.text) {
				got = append(got, next.text)
			}
			if isComment := next.kind == tokenSpace && strings.TrimSpace(next.text) != ""; isComment || next.text == ";" {
				t.Errorf("%q became %q, which has %q", text, query.SQL, next.text)
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%q became %q, with the parameters %q and the error %v; want %q", text, query.SQL, got, err, want)
		}
	})
}
