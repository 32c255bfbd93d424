package republish

import (
	"strings"
	"time"
)

// FormatTime is a time as headers have it.
func FormatTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

func Shorten(s string) string { return shortenTo(s, 512) }

func shortenTo(s string, most int) string {
	if len(s) > most {
		s = s[:most]
	}
	return strings.ToValidUTF8(s, "?")
}
