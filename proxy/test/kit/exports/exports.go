// Package exports writes the result of a query as database clients, spreadsheets and people pass it on, whole or damaged.
package exports

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Export returns the text that an operator gets for the rows of a result.
type Export func(rows []string) string

// Psql is a sound export.
func Psql(rows []string) string {
	return " number \n--------\n" + each(func(row string) string { return " " + row })(rows) + fmt.Sprintf("(%d rows)\n\n", len(rows))
}

// Case is a set of orders with unknown outcomes, and the way in which the result of their query is damaged.
type Case struct {
	Name           string
	Numbers, Saved []string
	Export         Export
}

// Known returns damage that real tools do.
func Known() []Case {
	firstRows := func(rows []string) string { return "number\n" + each(strings.Clone)(rows[:min(len(rows), 25)]) }
	round := func(row string) string { return row[:15] + "0" }
	asDate := func(row string) string {
		month, err := time.Parse("2006-01", row)
		if err != nil {
			return row
		}
		return month.Format("Jan-06")
	}
	monthOrText := func(n int) string {
		if n < 12 {
			return fmt.Sprintf("2027-%02d", n+1)
		}
		return fmt.Sprint("2027-", n+1)
	}
	withSeparator := func(row string) string {
		if len(row) > 3 {
			row = row[:1] + "," + row[1:]
		}
		return strconv.Quote(row)
	}
	someWithSign := func(row string) string {
		if row < "48206" {
			return "#" + row
		}
		return row
	}

	return []Case{
		newCase("only the first 25 rows", 60, countFrom(1001), firstRows),
		newCase("the 16th digit is rounded", 30, countFrom(4000000000000001), each(round)), // some turn into an unsaved order's number
		newCase("a number becomes a date", 30, monthOrText, each(asDate)),
		newCase("a thousands separator", 8, countFrom(997), each(withSeparator)),
		newCase("a number sign", 10, countFrom(48201), each(someWithSign)),
		newCase("one line with commas", 10, countFrom(48201), func(rows []string) string { return strings.Join(rows, ", ") }),
		newCase("a frame without headings", 8, countFrom(1001), framed),
	}
}

// newCase has saved two thirds of its orders.
func newCase(name string, count int, number func(int) string, export Export) Case {
	c := Case{Name: name, Export: export}
	for n := range count {
		c.Numbers = append(c.Numbers, number(n))
		if n%3 != 0 {
			c.Saved = append(c.Saved, number(n))
		}
	}
	return c
}

func countFrom(first int64) func(int) string {
	return func(n int) string { return fmt.Sprint(first + int64(n)) }
}

func each(change func(string) string) Export {
	return func(rows []string) (text string) {
		for _, row := range rows {
			text += change(row) + "\n"
		}
		return text
	}
}

// framed is what mysql prints with --table and --skip-column-names.
func framed(rows []string) string {
	if len(rows) == 0 {
		return ""
	}
	return "+------+\n" + each(func(row string) string { return "| " + row + " |" })(rows) + "+------+\n"
}

// Random returns a case whose export cuts off, reformats and decorates each result anew, but leaves at least one of its rows.
// No value turns into another order's, because all have one length, and their digits are only dropped or added.
func Random(random *rand.Rand) Case {
	format := pick(random, "%d", "K-%d", "00%d", "2027-%d", "%d.50", "ab%dcd")
	c := newCase("random", 2+random.IntN(8), func(n int) string { return fmt.Sprintf(format, 1001+n) }, nil)

	c.Export = func(rows []string) string {
		if len(rows) == 0 {
			return pick(random, "", "\n", "number\n", Psql(nil), "Empty set (0.00 sec)\n")
		}

		change := pick(random, strings.Clone, pick(random, changes()...))
		var kept []string
		for i, row := range rows {
			switch {
			case i > 0 && random.IntN(3) == 0:
			case random.IntN(2) == 0:
				kept = append(kept, change(row))
			default:
				kept = append(kept, row)
			}
		}
		return pick(random, layouts()...)(kept)
	}
	return c
}

func changes() []func(string) string {
	around := func(before, after string) func(string) string {
		return func(row string) string { return before + row + after }
	}

	return []func(string) string{
		strings.ToLower, strings.ToUpper, strconv.Quote,
		around("#", ""), around("'", "'"), around("", ".0"), around("(", ",)"), around("(", " paid)"), around("- ", ""),
		around(`="`, `"`), around("", "|paid"), around("7\t", ""), around("<td>", "</td>"), around("\u200e", ""),
		func(row string) string { return strings.TrimLeft(row, "0") },
		func(row string) string { return row[:len(row)-2] + "…" },
		func(row string) string { return row[:1] + " " + row[1:] },
		func(string) string { return "####" },
	}
}

func layouts() []Export {
	lines := each(strings.Clone)
	cutInARow := func(rows []string) string { return lines(rows) + rows[0][:1] }

	return []Export{
		lines, lines, Psql, Psql, framed, cutInARow,
		func(rows []string) string { return "\ufeffnumber\r\n" + strings.Join(rows, "\r\n") },
		func(rows []string) string { return "Timing is on.\n" + Psql(rows) + "Time: 0.4 ms\n" },
		func(rows []string) string { return lines(rows) + "... 75 more rows\n" },
		func(rows []string) string { return lines(rows) + "------\n" },
		func(rows []string) string { return strings.Join(rows, " ") },
		func(rows []string) string { return `["` + strings.Join(rows, `","`) + `"]` },
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }
