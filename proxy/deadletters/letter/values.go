package letter

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/records/idlist"
)

// The limits of a list, which is kept in memory.
const (
	MaxListBytes  = 32 << 20
	MaxListValues = 500_000

	maxValueBytes = 512
)

// wrapWidth is where sqlite3 wraps a value in a table. Not every such table shows that by lines between its rows.
const wrapWidth = 60

// Values is a list of IDs, or of the values at a Place, as an application's database has answered. It never changes.
type Values struct {
	Warning string         // how the list may have been misread, or ""
	Outline idlist.Outline // its first lines

	column string
	all    []string // without repeats, in the list's order
	exact  map[string]bool
	plain  map[string]bool // by plainForm, of the values that differ from it
}

// ReadValues reads a list as package idlist does. column is the heading or the number of its column, or "" to find it.
// The list may be empty. The errors are UsageErrors.
func ReadValues(input io.Reader, column string, by Place) (*Values, error) {
	file, err := readWhole(input)
	if err != nil {
		return nil, output.Usagef("%v", err)
	}
	outline, err := idlist.ReadOutline(file)
	if err != nil {
		return nil, output.Usagef("%v", err)
	}

	values := &Values{Outline: outline, column: column, exact: map[string]bool{}, plain: map[string]bool{}}
	list, err := openList(file, column, by)
	if errors.Is(err, idlist.ErrEmpty) {
		return values, nil
	}
	if err != nil {
		return nil, output.Usagef("%v", err)
	}

	if list.Count > MaxListValues {
		return nil, output.Usagef("the list has more than %s values: %s", output.Number(MaxListValues), askForLess)
	}
	if list.ChoseColumn && !by.IsID() { // it has chosen the message IDs
		return nil, output.Usagef("there are several columns: give --column the heading or number of the one that has %s", by)
	}

	values.Warning = list.Warning()
	err = list.Each(values.add)
	return values, err
}

const askForLess = "ask only for the values of the dead letters"

func readWhole(input io.Reader) (*io.SectionReader, error) {
	content, err := io.ReadAll(io.LimitReader(input, MaxListBytes+1))
	if err != nil {
		return nil, err
	}
	if len(content) > MaxListBytes {
		return nil, fmt.Errorf("the list is larger than %d MiB: %s", MaxListBytes>>20, askForLess)
	}
	return io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), nil
}

func openList(file *io.SectionReader, column string, by Place) (*idlist.List, error) {
	if by.IsID() {
		return idlist.Open(file, column)
	}
	return idlist.OpenValues(file, column, "the values of "+by.String())
}

func (v *Values) add(value string) error {
	if v.exact[value] {
		return nil
	}

	value = strings.Clone(value) // frees the rest of its row
	v.all = append(v.all, value)
	v.exact[value] = true
	if plain := plainForm(value); plain != value {
		v.plain[plain] = true
	}
	return nil
}

// All returns the different values, in the list's order. The caller must not change them.
func (v *Values) All() []string { return v.all }

// Has reports whether the whole value is in the list.
func (v *Values) Has(value string) bool { return v.exact[value] }

// HasSimilar reports whether the list has the value in a spelling that a database may regard as equal, or wrapped.
func (v *Values) HasSimilar(value string) bool {
	if runes := []rune(value); len(runes) > wrapWidth && v.exact[strings.TrimSpace(string(runes[:wrapWidth]))] {
		return true
	}

	plain := plainForm(value)
	return v.exact[plain] || v.plain[plain]
}

// SaysNone reports whether the list is a result without rows, of a query that has asked for these values.
func (v *Values) SaysNone(asked []string) bool {
	return v.Outline.HasNoRows(v.column, !slices.ContainsFunc(asked, lacksDigits))
}

// Foreign returns the rows that are similar to none of these values, apart from a count, and lines without digits, such as headings.
func (v *Values) Foreign(values []string) (rows []string) {
	isKnown := map[string]bool{}
	for _, value := range values {
		isKnown[plainForm(value)] = true
	}

	for _, row := range v.all {
		isFrame := lacksDigits(row) || idlist.IsRowCount(row)
		if !isFrame && !isKnown[plainForm(row)] {
			rows = append(rows, row)
		}
	}
	return rows
}

func lacksDigits(text string) bool { return !strings.ContainsAny(text, "0123456789") }

var (
	wholeNumber = regexp.MustCompile(`^(?:\+|(-))?0*(\d+)(?:[.,]0+)?$`)
	decimal     = regexp.MustCompile(`^(?:\+|(-))?0*(\d+)[.,](\d*[1-9])0*$`)
	uuid        = regexp.MustCompile(`^\{?[0-9a-f]{8}(?:-?[0-9a-f]{4}){3}-?[0-9a-f]{12}\}?$`)
	uuidMarks   = strings.NewReplacer("-", "", "{", "", "}", "")
)

// plainForm removes what databases and spreadsheets change: single quotes, the case, the zeros around a number, and a UUID's dashes.
func plainForm(value string) string {
	plain := fold(strings.Trim(value, "'"))
	if uuid.MatchString(plain) {
		plain = uuidMarks.Replace(plain)
	}
	plain = decimal.ReplaceAllString(plain, "$1$2.$3")
	return wholeNumber.ReplaceAllString(plain, "$1$2")
}

// CanBeListed reports whether a value survives the way into a query and back through a list. For any other value, its
// absence from the answer proves nothing.
func CanBeListed(value string) bool {
	isUnsafe := func(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError || r == '\\' || r == '"' }
	losesItsEnds := strings.Trim(value, " ,;|") != value
	mayBeALine := strings.Trim(value, "-+|: ") == "" // of a drawn table
	isShownEscaped := output.Escape(value) != value

	return !mayBeALine && !isShownEscaped && len(value) <= maxValueBytes && !losesItsEnds && !strings.ContainsFunc(value, isUnsafe)
}

// SQLList returns values that CanBeListed as text for IN (...). Without any, that matches no row.
func SQLList(values []string) string {
	if len(values) == 0 {
		return "NULL"
	}

	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = "'" + strings.ReplaceAll(value, "'", "''") + "'"
	}
	return strings.Join(quoted, ",")
}
