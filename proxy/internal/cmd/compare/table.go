package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// What can become of an order.
const (
	once   = "once"
	twice  = "**twice**"
	lost   = "**lost**"
	byHand = "by hand"
)

// table is the result: a row for each trouble, a cell for each contender.
type table [][]string

// markdown is the table as docs/comparison.md has it.
func (t table) markdown() string {
	var b strings.Builder
	b.WriteString("| |")
	for _, c := range contenders {
		b.WriteString(" " + c.name + " |")
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(contenders)) + "\n")
	for i, row := range t {
		fmt.Fprintf(&b, "| %s | %s |\n", troubles[i].name, strings.Join(row, " | "))
	}
	fmt.Fprintf(&b, "| lost / done twice / by hand | %s |\n", strings.Join(t.sums(), " | "))
	return b.String()
}

// sums are how many orders each contender lost, processed twice, and left for review.
func (t table) sums() []string {
	sums := make([]string, len(contenders))
	for column := range contenders {
		counts := map[string]int{}
		for _, row := range t {
			counts[row[column]]++
		}
		sums[column] = fmt.Sprintf("%d / %d / %d", counts[lost], counts[twice], counts[byHand])
	}
	return sums
}

// The table stands between these lines of the page.
const (
	pagePath  = "docs/comparison.md"
	pageBegin = "<!-- make compare COMPARE_RECORD=1 writes this table -->\n"
	pageEnd   = "<!-- end of the table -->\n"
)

// splitPage returns the page around its table, and the table.
func splitPage(page string) (before, inside, after string, err error) {
	before, rest, begins := strings.Cut(page, pageBegin)
	inside, after, ends := strings.Cut(rest, pageEnd)
	if !begins || !ends {
		return "", "", "", errors.New(pagePath + " has no place for the table")
	}
	return before + pageBegin, inside, pageEnd + after, nil
}

// parse reads the results of a table as markdown writes it. Rows that it does not have are empty.
func parse(markdown string) table {
	results := make(table, len(troubles))
	for i, trouble := range troubles {
		for line := range strings.Lines(markdown) {
			if rest, found := strings.CutPrefix(line, "| "+trouble.name+" | "); found {
				results[i] = strings.Split(strings.TrimSuffix(strings.TrimSpace(rest), " |"), " | ")
			}
		}
	}
	return results
}

// complete takes the rows that were not run from an earlier table.
func (t table) complete(earlier table) error {
	for i := range t {
		if t[i] == nil {
			t[i] = earlier[i]
		}
		if len(t[i]) != len(contenders) {
			return fmt.Errorf("%q was not run, and %s does not have it", troubles[i].name, pagePath)
		}
	}
	return nil
}

// record writes the table into the page, or says that the page has another one. Rows that were not run stay as they are.
func (t table) record(path string, write bool) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, inside, after, err := splitPage(string(page))
	if err == nil {
		err = t.complete(parse(inside))
	}
	if err != nil {
		return err
	}
	fmt.Print("\n" + t.markdown())
	switch {
	case inside == t.markdown():
		return nil
	case !write:
		return errors.New("the table in " + pagePath + " is another one: make compare COMPARE_RECORD=1 writes it")
	}
	return os.WriteFile(path, []byte(before+t.markdown()+after), 0o644)
}
