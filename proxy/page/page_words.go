package page

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// number writes a count with its thousands apart: 1,234,567.
func number(n uint64) string {
	digits := strconv.FormatUint(n, 10)
	var b strings.Builder
	for i, d := range digits {
		if i > 0 && (len(digits)-i)%3 == 0 {
			b.WriteByte(',')
		}
		b.WriteRune(d)
	}
	return b.String()
}

// pace writes a rate: by the second, or by the minute where that is easier to grasp.
func pace(perSecond float64) string {
	perMinute := uint64(60*perSecond + .5)
	switch {
	case perSecond >= 99.5:
		return number(uint64(perSecond+.5)) + "/s"
	case perSecond >= 1:
		return strconv.FormatFloat(perSecond, 'f', 1, 64) + "/s"
	case perMinute > 0:
		return number(perMinute) + "/min"
	}
	return "0"
}

// span writes how long something has lasted, in one unit or two.
func span(d time.Duration) string {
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

// ofMessages counts messages.
func ofMessages(n int) string {
	if n == 1 {
		return "1 message"
	}
	return number(uint64(max(n, 0))) + " messages"
}
