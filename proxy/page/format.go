package page

import (
	"fmt"
	"strconv"
	"time"
)

// formatNumber separates the thousands of a count: 1,234,567.
func formatNumber[N int | int64 | uint64](n N) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", formatNumber(n/1000), n%1000)
}

func plural[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return formatNumber(n) + " " + noun + "s"
}

// formatRate switches to a rate per minute below 1/s.
func formatRate(perSecond float64) string {
	perMinute := uint64(60*perSecond + .5)
	switch {
	case perSecond >= 99.5:
		return formatNumber(uint64(perSecond+.5)) + "/s"
	case perSecond >= 1:
		return strconv.FormatFloat(perSecond, 'f', 1, 64) + "/s"
	case perMinute > 0:
		return formatNumber(perMinute) + "/min"
	}
	return "0"
}

// formatDuration uses at most two units.
func formatDuration(d time.Duration) string {
	days, hours, minutes := int(d.Hours())/24, int(d.Hours()), int(d.Minutes())
	switch {
	case d < time.Second:
		return "a moment"
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < 10*time.Minute && int(d.Seconds())%60 > 0:
		return fmt.Sprintf("%d min %d s", minutes, int(d.Seconds())%60)
	case d < time.Hour:
		return fmt.Sprintf("%d min", minutes)
	case d < 24*time.Hour && minutes%60 == 0:
		return fmt.Sprintf("%d h", hours)
	case d < 24*time.Hour:
		return fmt.Sprintf("%d h %d min", hours, minutes%60)
	case hours%24 == 0 || days > 6:
		return fmt.Sprintf("%d d", days)
	}
	return fmt.Sprintf("%d d %d h", days, hours%24)
}
