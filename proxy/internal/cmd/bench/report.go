package main

import (
	"fmt"
	"io"
)

// printOutcome says what the rounds of a scenario came to.
func printOutcome(out io.Writer, sc scenario, o outcome) {
	for _, st := range o.Steps {
		for _, p := range st.Programs {
			if len(p.Figures) > 0 {
				_, _ = fmt.Fprintf(out, "  median %-10s %-3s %s\n", p.Program, st.Label, p.Figures.line(sc.columns))
			}
		}
	}
	for _, v := range o.Verdicts {
		_, _ = fmt.Fprintln(out, "  "+v.line())
	}
}

func (v verdict) line() string {
	word := "met"
	if !v.Met {
		word = "MISSED"
	}
	return fmt.Sprintf("%-36s %12s   bound %-8s %s", v.What, v.Got, v.Bound, word)
}

// printSummary repeats the verdicts of all scenarios in one place.
func printSummary(out io.Writer, all []outcome) {
	for _, o := range all {
		if o.failures > 0 {
			_, _ = fmt.Fprintf(out, "\n%s: %d run(s) FAILED\n", o.Name, o.failures)
		}
	}
	_, _ = fmt.Fprintln(out, "\nbounds:")
	bounds, missed := 0, 0
	for _, o := range all {
		for _, v := range o.Verdicts {
			_, _ = fmt.Fprintf(out, "  %-15s %s\n", o.Name, v.line())
		}
		bounds += len(o.Verdicts)
		missed += len(o.missed())
	}
	_, _ = fmt.Fprintf(out, "%d of %d met\n", bounds-missed, bounds)
}
