package main

import (
	"fmt"
	"slices"
	"strings"
)

// headlineMeasures are the figures that the page shows, by scenario. The charts and the JSON file keep the rest.
var headlineMeasures = map[string][]measure{
	"standard": {speed, cost, peak},
	"latency":  {medianLatency},
	"publish":  {speed},
}

// headlines is the generated part of the page: the figures, then their methods and hardware.
func headlines(all []outcome, scenarios []scenario) string {
	var rows [][]string
	var notes, lastMachine string
	for _, sc := range scenarios {
		i := slices.IndexFunc(all, func(o outcome) bool { return o.Name == sc.name })
		if i < 0 || headlineMeasures[sc.name] == nil {
			continue
		}
		o := all[i]
		by := o.Steps[0].by()
		for _, m := range headlineMeasures[sc.name] {
			rows = append(rows, []string{"`" + sc.name + "`", m.title(), m.format(by[programRabbitonce][m]), m.format(by[programBaseline][m])})
		}
		machine := o.Machine
		if machine == lastMachine {
			machine = "the same setup"
		}
		lastMachine = o.Machine
		notes += fmt.Sprintf("- `%s`: %s. Median of %d rounds on %s.\n", sc.name, sc.about, o.Rounds, machine)
	}
	return table([]string{"scenario", "figure", "rabbitonce", "baseline"}, rows) + "\n" + notes
}

// table renders a Markdown table.
func table(header []string, rows [][]string) string {
	var text strings.Builder
	line := func(cells []string) { text.WriteString("| " + strings.Join(cells, " | ") + " |\n") }
	line(header)
	text.WriteString(strings.Repeat("|---", len(header)) + "|\n")
	for _, row := range rows {
		line(row)
	}
	return text.String()
}
