package status

import (
	"time"
)

// clock writes a time of the day, as logs have it.
func Clock(t time.Time) string { return t.UTC().Format("15:04:05") + " UTC" }
