package command

import (
	"slices"
	"strings"
)

// withoutEmptyColumn removes the column with this title if no row has a value there. The first row has the titles, and
// tabs separate the cells.
func withoutEmptyColumn(rows []string, title string) []string {
	column := slices.Index(strings.Split(rows[0], "\t"), title)

	narrowed := make([]string, len(rows))
	for i, row := range rows {
		cells := strings.Split(row, "\t")
		if i > 0 && cells[column] != "" {
			return rows
		}
		narrowed[i] = strings.Join(slices.Delete(cells, column, column+1), "\t")
	}
	return narrowed
}
