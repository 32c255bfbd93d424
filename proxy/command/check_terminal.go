package command

import (
	"fmt"

	"rabbitonce/proxy/command/check"
	"rabbitonce/proxy/command/terminal"
	"rabbitonce/proxy/output"
)

// showCheckReport prints the findings on a terminal. It ends with their count, and with the failures and their remedies.
func showCheckReport(screen *terminal.Screen, report check.Report, envFile string) {
	subjectColumns := 0
	for _, finding := range report.Findings {
		subjectColumns = max(subjectColumns, terminal.Width(finding.Subject))
	}

	var failures []terminal.Row
	warnings := 0
	for _, finding := range report.Findings {
		row := finding.Row(envFile)
		switch row.Level {
		case "FAIL":
			failures = append(failures, row)
			row.Remedy = "" // follows at the end
		case "warn":
			warnings++
		}

		if row.Subject == check.SubjectRepeats { // it matters most, so it gets a paragraph of its own
			screen.Print(terminal.Plain, "", "")
		}
		screen.PrintRow(row, subjectColumns)
	}

	screen.Print(terminal.Plain, "", "")
	screen.Print(terminal.StyleOf(report.Worst.String()), "", checkVerdict(len(failures), warnings))
	for _, failure := range failures {
		screen.PrintRow(failure, terminal.Width(failure.Subject))
	}
}

func checkVerdict(failures, warnings int) string {
	switch {
	case failures > 0 && warnings > 0:
		return fmt.Sprintf("%s above, and %s failed:", output.Plural(warnings, "warning"), output.Plural(failures, "check"))
	case failures > 0:
		return output.Plural(failures, "check") + " failed:"
	case warnings > 0:
		return "No check failed, but see " + output.Plural(warnings, "warning") + " above."
	default:
		return "All checks passed."
	}
}
