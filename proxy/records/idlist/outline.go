package idlist

import (
	"bufio"
	"io"
	"regexp"
	"strings"
	"unicode"
)

const maxOutlineLines = 10

var (
	zeroCount    = regexp.MustCompile(`^(\(0 [^()\d]+\)|0 rows? (in set|selected).*|Empty set( \([\d.,]+ sec\))?)$`)
	plainHeading = regexp.MustCompile(`^["'?_\pL]\D*$`) // not a spreadsheet's #### or #NAME?
)

// Outline is the first few lines of a file that are not blank. It shows whether a query had rows, whatever a List makes
// of them: the rows of a table without headings can pass for headings.
type Outline []string

// ReadOutline reads the beginning of a file.
func ReadOutline(file *io.SectionReader) (Outline, error) {
	lines := bufio.NewScanner(decode(file))
	lines.Buffer(nil, int(2*file.Size())+bufio.MaxScanTokenSize) // decoding UTF-16 can lengthen the text

	var outline Outline
	for len(outline) < maxOutlineLines && lines.Scan() {
		if line := strings.TrimFunc(lines.Text(), isPadding); line != "" {
			outline = append(outline, line)
		}
	}
	return outline, lines.Err()
}

// HasNoRows reports whether the file has at most a heading, a line below it, and the count 0. Unless the count proves it, the
// first line is a heading only if it has the name of the column, which may be "", or if it has no digit and every row would.
func (o Outline) HasNoRows(column string, rowsHaveDigits bool) bool {
	if len(o) == 3 && rule.MatchString(o[1]) && zeroCount.MatchString(o[2]) {
		return true
	}

	for i, line := range o {
		isNamed := strings.ContainsFunc(column, unicode.IsLetter) && isHeading(strings.Trim(line, `"`), column, true)
		isFirstHeading := i == 0 && (isNamed || rowsHaveDigits && plainHeading.MatchString(line))
		isUnderline := i == 1 && rule.MatchString(line)
		isLastCount := i == len(o)-1 && zeroCount.MatchString(line)

		if !isFirstHeading && !isUnderline && !isLastCount {
			return false
		}
	}
	return true
}

// IsRowCount reports whether a line is a client's count of the rows, such as "(2 rows)".
func IsRowCount(line string) bool { return rowCount.MatchString(line) }
