package page

import (
	"strconv"

	"rabbitonce/proxy/internal/format"
)

// formatRate formats a rate per second, or per minute if it is below 1/s. Rates from 1/s to 100/s have one decimal.
func formatRate(perSecond float64) string {
	perMinute := round(60 * perSecond)

	switch {
	case perSecond >= 99.5: // rounds to 100 or more
		return format.Number(round(perSecond)) + "/s"
	case perSecond >= 1:
		return strconv.FormatFloat(perSecond, 'f', 1, 64) + "/s"
	case perMinute > 0:
		return format.Number(perMinute) + "/min"
	default:
		return "0"
	}
}

// round returns the whole number that is nearest to x, which must not be negative.
func round(x float64) uint64 { return uint64(x + .5) }
