// Package idlist reads message IDs from a text file: one a line, or one column of a table as a spreadsheet or a database
// saves it. A wrong ID can repeat work, so a file that has more than one reading is refused.
//
// A table has commas, semicolons or tabs, or is drawn as psql and mysql print it. It is UTF-8 or UTF-16. Blanks
// around an ID are removed. An ID that is listed twice is read twice, so a dry run of forget counts it twice.
package idlist

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// roundedNumber matches what a spreadsheet makes of a long number, such as 1.23457E+17.
var roundedNumber = regexp.MustCompile(`^\d([.,]\d+)?E\+\d\d$`)

// ErrEmpty is the error for a file without rows, apart from headings.
var ErrEmpty = errors.New("the list has no IDs")

// List is a valid list of IDs. It keeps none of them in memory.
type List struct {
	Count     int // of IDs, with repeats
	FirstLine int // the line of the first ID
	WithoutID int // rows that have other cells, but no ID

	ChoseColumn bool // the file has several columns, and one has a usual heading of message IDs

	// JoinedLine is where the first row with tabs begins that spans lines, or 0. If its quotes are only text, it hides IDs.
	JoinedLine int

	file   *io.SectionReader
	layout layout
}

// Open checks a whole file. column is the heading or the number of the IDs' column, or "" to find it.
func Open(file *io.SectionReader, column string) (*List, error) {
	return open(file, target{column: column, content: "the IDs", headingRows: maxHeadingRow})
}

// OpenValues is Open for other values than message IDs, which errors call content. A value can look like a usual heading,
// so only the first row can be one, unless column names it.
func OpenValues(file *io.SectionReader, column, content string) (*List, error) {
	wanted := target{column: column, content: content, headingRows: maxHeadingRow}
	if column == "" {
		wanted.headingRows = 1
	}
	return open(file, wanted)
}

func open(file *io.SectionReader, wanted target) (*List, error) {
	layout, err := findLayout(file, wanted)
	if err != nil {
		return nil, err
	}

	layout.chosen = wanted.column == "" && layout.width > 1
	layout.content = wanted.content
	list, err := openAs(file, layout)

	// A spreadsheet always quotes correctly. A database's client prints tabs, and does not quote at all.
	isMisquoted := errors.Is(err, csv.ErrQuote) || errors.Is(err, csv.ErrBareQuote) || errors.Is(err, errLongRow)
	if isMisquoted && layout.delimiter == '\t' {
		layout.unquoted = true
		return openAs(file, layout)
	}
	return list, err
}

func openAs(file *io.SectionReader, layout layout) (*List, error) {
	list := &List{file: file, layout: layout, ChoseColumn: layout.chosen}
	if err := list.eachRow(list.countRow); err != nil {
		return nil, err
	}
	if list.Count == 0 && list.WithoutID > 0 {
		return nil, fmt.Errorf("the column is empty: %s", chooseColumn(layout.content))
	}
	if list.Count == 0 {
		return nil, ErrEmpty
	}
	return list, nil
}

// Warning says how the file may have been misread, or returns "".
func (l *List) Warning() string {
	if l.JoinedLine == 0 {
		return ""
	}
	return fmt.Sprintf("a quote in line %d joins several lines into one row. "+
		"If those lines have IDs of their own, they are left out: export only the column with the IDs", l.JoinedLine)
}

func (l *List) countRow(r row, id string) error {
	if r.spansLines && l.layout.delimiter == '\t' && l.JoinedLine == 0 {
		l.JoinedLine = r.line
	}

	if id == "" {
		l.WithoutID++
		return nil
	}

	if l.Count == 0 {
		l.FirstLine = r.line
	}
	l.Count++
	return nil
}

// Each calls visit for each ID, until it fails.
func (l *List) Each(visit func(id string) error) error {
	return l.eachRow(func(_ row, id string) error {
		if id == "" {
			return nil
		}
		return visit(id)
	})
}

// eachRow visits the rows below the heading, except empty ones.
func (l *List) eachRow(visit func(r row, id string) error) error {
	nextRow := l.layout.rows(decode(l.file))
	for {
		r, err := nextRow()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if invalid, ok := errors.AsType[*csv.ParseError](err); ok {
			return fmt.Errorf("line %d: %w: put a cell with quotes into quotes, and double those inside", invalid.StartLine, invalid.Err)
		}
		if err != nil {
			return err
		}

		if r.line <= l.layout.linesAbove || len(filled(r.cells)) == 0 {
			continue
		}

		id, err := l.layout.pick(r.cells)
		if l.layout.unquoted && strings.HasPrefix(id, `"`) {
			err = errMixedQuotes
		}
		if err == nil {
			err = checkID(id)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", r.line, err)
		}

		if err := visit(r, id); err != nil {
			return err
		}
	}
}

// checkID fails for an ID that was damaged on its way into the file.
func checkID(id string) error {
	switch {
	case strings.ContainsRune(id, utf8.RuneError) || strings.ContainsRune(id, 0):
		return errors.New("the text is not UTF-8 or UTF-16: save the file as CSV UTF-8")
	case strings.Contains(id, "\n"):
		return errors.New("the ID has a line break: put each ID into a row of its own")
	case roundedNumber.MatchString(id):
		return fmt.Errorf("a spreadsheet has rounded the ID to %s: import the IDs into a column of the type text", id)
	default:
		return nil
	}
}
