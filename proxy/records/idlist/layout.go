package idlist

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	sampleSize    = 64 << 10
	maxHeadingRow = 20 // titles may stand above the headings

	// delimiters begins with the one that is least likely to be part of a cell.
	delimiters = "\t;,"

	// onlyCell stands for the column of a file in which each row has one value.
	onlyCell = -1
)

var (
	delimiterLine  = regexp.MustCompile(`^sep=([\t;,|])\n`) // tells Excel the delimiter
	quotedText     = regexp.MustCompile(`(?m)((?:^|[\t;,]) *)"(?:[^"]|"")*("|\z)`)
	wordSeparators = regexp.MustCompile(`[\s\p{Z}_-]`)
)

// target describes the column to read.
type target struct {
	column      string // its heading or number, or "" to find it
	content     string // such as "the IDs"
	headingRows int    // how many rows may have its heading
}

func chooseColumn(content string) string {
	return "give --column the heading or number of the one with " + content
}

// layout says where a file has its IDs.
type layout struct {
	delimiter  rune
	column     int    // from 0, or onlyCell
	width      int    // the number of headings; 0 if there are none
	linesAbove int    // titles and headings
	unquoted   bool   // a quote is text; only with tabs
	drawn      bool   // see drawn.go
	framed     bool   // with drawn: each row begins and ends with a bar
	chosen     bool   // see List.ChoseColumn
	content    string // see target
}

// findLayout examines the beginning of a file.
func findLayout(file *io.SectionReader, wanted target) (layout, error) {
	beginning, err := io.ReadAll(io.LimitReader(decode(file), sampleSize))
	if err != nil {
		return layout{}, err
	}

	sample := string(beginning)
	if strings.ContainsRune(sample, 0) {
		return layout{}, errors.New("this is a workbook, or text in an unknown encoding: save it as CSV UTF-8")
	}

	if drawn, found, err := findDrawnLayout(sample, wanted); found || err != nil {
		return drawn, err
	}

	plain := layoutWithoutHeadings(sample)
	if number, err := strconv.Atoi(wanted.column); err == nil && number > 0 {
		plain.column = number - 1
		if number > 1 && !strings.ContainsRune(sample, plain.delimiter) {
			plain.delimiter = '|' // as psql and sqlite3 print columns that they do not align
		}
		return plain, nil
	}

	for _, delimiter := range string(plain.delimiter) + delimiters + "|" {
		headed, found, err := findHeading(sample, delimiter, wanted)
		if found || err != nil {
			return headed, err
		}
	}

	if wanted.column != "" {
		return noSuchHeading(sample, wanted.column)
	}
	return plain, nil
}

// noSuchHeading returns the error for a wanted heading that is missing. For a query without rows, mysql prints nothing at all.
func noSuchHeading(sample, column string) (layout, error) {
	if strings.TrimFunc(sample, isPadding) == "" || strings.HasPrefix(sample, "Empty set") {
		return layout{}, ErrEmpty
	}
	return layout{}, fmt.Errorf("no column has the heading %q: give --column a heading, or a number from 1", column)
}

func layoutWithoutHeadings(sample string) layout {
	if match := delimiterLine.FindStringSubmatch(sample); match != nil {
		return layout{delimiter: rune(match[1][0]), column: onlyCell, linesAbove: 1}
	}

	// The delimiter is in every row, unlike a character of some cells.
	unquoted := quotedText.ReplaceAllString(sample, "$1")
	best := layout{delimiter: ',', column: onlyCell}
	mostRows := 0
	for _, delimiter := range delimiters {
		if rows := countLinesWith(unquoted, delimiter); rows > mostRows {
			best.delimiter = delimiter
			mostRows = rows
		}
	}
	return best
}

func countLinesWith(text string, char rune) (count int) {
	for line := range strings.Lines(text) {
		if strings.ContainsRune(line, char) {
			count++
		}
	}
	return count
}

// findHeading looks for the heading of the wanted column, or else for one of the usual headings.
func findHeading(sample string, delimiter rune, wanted target) (headed layout, found bool, err error) {
	nextRow := quotedRows(strings.NewReader(sample), delimiter)
	for range wanted.headingRows {
		row, readErr := nextRow()
		if readErr != nil { // the sample has ended, or has another delimiter
			break
		}

		cells, line := row.cells, row.line
		isAlone := len(filled(cells)) == 1
		matches := func(cell string) bool { return isHeading(cell, wanted.column, isAlone) }
		column := slices.IndexFunc(cells, matches)
		if column < 0 {
			continue
		}

		if slices.ContainsFunc(cells[column+1:], matches) {
			return layout{}, false, fmt.Errorf("line %d: several columns could hold %s: give --column the number of one", line, wanted.content)
		}
		return layout{delimiter: delimiter, column: column, width: len(cells), linesAbove: line}, true, nil
	}
	return layout{}, false, nil
}

// isHeading reports whether a cell names the IDs' column. Beside other columns, "id" may be a table's own counter.
func isHeading(cell, wanted string, isAlone bool) bool {
	name := normalize(cell)
	if wanted != "" {
		return name != "" && name == normalize(wanted)
	}
	return name == "messageid" || name == "idempotencykey" || name == "id" && isAlone
}

func normalize(heading string) string {
	return strings.ToLower(wordSeparators.ReplaceAllString(heading, ""))
}

func (l layout) rows(text io.Reader) rowReader {
	if l.drawn {
		return drawnRows(text, l)
	}
	if l.unquoted {
		return unquotedRows(text)
	}
	return quotedRows(text, l.delimiter)
}

// pick returns the ID in a row that is not empty, or "" if its cell is.
func (l layout) pick(cells []string) (string, error) {
	values := filled(cells)
	overflows := l.width > 0 && len(cells) > l.width && len(filled(cells[l.width:])) > 0

	switch {
	case l.column == onlyCell && len(values) > 1:
		return "", fmt.Errorf("there are several columns: %s. If %q is part of a value, put that value into double quotes",
			chooseColumn(l.content), l.delimiter)
	case l.column == onlyCell:
		return values[0], nil
	case overflows:
		return "", fmt.Errorf("there are more cells than headings: put a cell that contains %q into double quotes", l.delimiter)
	case l.column >= len(cells):
		return "", nil
	default:
		return cells[l.column], nil
	}
}
