package idlist

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A database's client draws a table for people: a line of dashes follows the headings, bars stand between the columns,
// and a count may follow the rows. mysql and sqlite3 also draw a frame. A quote is text.

var (
	rule         = regexp.MustCompile(`^[-+|├┌└ :]*[-─═]{3}[-─═+|┼┬┴├┤┌┐└┘ :]*$`)
	blankBetween = regexp.MustCompile(`- +-`)
	rowCount     = regexp.MustCompile(`^(\(\d+ [^()]+\)|\d+ rows? (in set|selected).*|Time: .* ms.*)$`)
	recordTitle  = regexp.MustCompile(`^(-\[ RECORD 1 \]|\*+ 1\. row \*+)`)
)

// findDrawnLayout looks for the line below the headings of a drawn table.
func findDrawnLayout(sample string, wanted target) (drawn layout, found bool, err error) {
	lines := strings.SplitN(sample, "\n", maxHeadingRow+1)

	for i, line := range lines[:min(len(lines), maxHeadingRow)] {
		if recordTitle.MatchString(line) {
			return layout{}, false, fmt.Errorf("line %d: each row is printed as a record: print a table, or CSV", i+1)
		}

		// The top of a frame has no headings above it, or only a prompt.
		hasFrame := strings.HasPrefix(line, "+") || strings.HasPrefix(line, "┌")
		if i == 0 || !rule.MatchString(line) || hasFrame && !isFramed(lines[i-1]) {
			continue
		}

		headings := lines[i-1]
		if !hasBars(headings) && blankBetween.MatchString(line) {
			return layout{}, false, fmt.Errorf("line %d: only blanks separate the columns: select one column, or print CSV", i+1)
		}

		// A plain list or a CSV file can have a line of dashes too, with IDs above it.
		isFirstRow := strings.TrimFunc(strings.Join(lines[:i-1], ""), isPadding) == ""
		if !hasBars(headings) && (!isFirstRow || strings.ContainsAny(headings, delimiters)) {
			break
		}

		drawn = layout{drawn: true, framed: isFramed(headings), delimiter: '|', linesAbove: i + 1}
		cells := drawn.drawnCells(headings)
		drawn.width = len(cells)
		drawn.column, err = findColumn(cells, wanted)
		return drawn, true, err
	}
	return layout{}, false, nil
}

// findColumn returns the index of the wanted heading or number, or else of the only column, or of a usual heading.
func findColumn(headings []string, wanted target) (int, error) {
	if number, err := strconv.Atoi(wanted.column); err == nil && number > 0 {
		return number - 1, nil
	}
	if wanted.column == "" && len(headings) == 1 {
		return 0, nil
	}

	matches := func(heading string) bool { return isHeading(heading, wanted.column, false) }
	column := slices.IndexFunc(headings, matches)
	if column < 0 || slices.ContainsFunc(headings[column+1:], matches) {
		return 0, fmt.Errorf("the columns are %.200q: %s", headings, chooseColumn(wanted.content))
	}
	return column, nil
}

func hasBars(line string) bool { return strings.ContainsAny(line, "|│") }

func isFramed(line string) bool {
	return strings.HasPrefix(line, "|") || strings.HasPrefix(line, "│")
}

// drawnCells splits a line. In a table with one column, a bar is text.
func (l layout) drawnCells(line string) []string {
	line = strings.TrimFunc(strings.ReplaceAll(line, "│", "|"), isPadding)
	if l.framed {
		line = strings.TrimSuffix(strings.TrimPrefix(line, "|"), "|")
	}

	if l.width == 1 {
		return newRow([]string{line}, 0).cells
	}
	return newRow(strings.Split(line, "|"), 0).cells
}

// drawnRows reads a drawn table. Its lines and its count are empty rows.
func drawnRows(text io.Reader, table layout) rowReader {
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxRowSize)
	number := 0
	hasRows := false
	closingRule := 0 // the number of a line that is drawn below a row

	return func() (row, error) {
		found := lines.Scan()
		number++
		line := lines.Text()

		switch {
		case errors.Is(lines.Err(), bufio.ErrTooLong):
			return row{}, errLongRow
		case lines.Err() != nil:
			return row{}, lines.Err()
		case !found:
			return row{}, io.EOF
		case number <= table.linesAbove, strings.TrimFunc(line, isPadding) == "", rowCount.MatchString(line):
			return row{line: number}, nil
		case rule.MatchString(line):
			if hasRows {
				closingRule = number
			}
			return row{line: number}, nil
		case closingRule > 0:
			return row{}, fmt.Errorf("line %d: a line is drawn between the rows, so long values may be wrapped: "+
				"print one value a line, or CSV, as sqlite3 does with .mode csv", closingRule)
		}
		hasRows = true

		cells := table.drawnCells(line)
		if len(cells) != table.width {
			return row{}, fmt.Errorf("line %d: it has %d cells, but there are %d headings: select one column, or print CSV",
				number, len(cells), table.width)
		}
		return row{cells: cells, line: number}, nil
	}
}
