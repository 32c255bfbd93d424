package forward

import (
	"fmt"
	"math"
	"net/http"
	"net/mail"
	"regexp"
	"strconv"
	"strings"
	"time"

	"rabbitonce/forward/proxies"
)

// maxRetryAfter keeps one wrong Retry-After from delaying a message for days.
const maxRetryAfter = time.Hour

// leadingSeconds matches a number, and also the first of a list, which a proxy makes of a repeated header.
var leadingSeconds = regexp.MustCompile(`^(\d+(?:\.\d+)?)(?:,|$)`)

// ParseRetryAfter parses Retry-After as seconds or a date (RFC 9110, 10.2.3), up to an hour. It also takes what servers
// send against that standard: a fraction, which it rounds up, a unit as in 1m30s, a Unix time, and the dates of RFC 3339
// and RFC 5322. An invalid value counts as 0.
func ParseRetryAfter(h http.Header, now time.Time) time.Duration {
	value := strings.TrimSpace(h.Get("Retry-After"))
	if value == "" {
		return 0
	}

	delay := parseDelay(value, now)
	return min(max(delay, 0), maxRetryAfter)
}

func parseDelay(value string, now time.Time) time.Duration {
	if match := leadingSeconds.FindStringSubmatch(value); match != nil {
		return parseSeconds(match[1], now)
	}
	if delay, err := time.ParseDuration(value); err == nil {
		return delay
	}

	if date, err := http.ParseTime(value); err == nil {
		return date.Sub(now)
	}
	if date, err := mail.ParseDate(value); err == nil {
		return date.Sub(now)
	}
	if date, err := time.Parse(time.RFC3339, value); err == nil {
		return date.Sub(now)
	}
	return 0
}

// parseSeconds reads a number that is not negative. One close to the current Unix time is a point in time.
func parseSeconds(number string, now time.Time) time.Duration {
	seconds, err := strconv.ParseFloat(number, 64)
	if err != nil { // the number is too large
		return maxRetryAfter
	}

	fromNow := seconds - float64(now.Unix())
	if math.Abs(fromNow) < maxRetryAfter.Seconds() {
		seconds = fromNow
	}

	seconds = min(math.Ceil(seconds), maxRetryAfter.Seconds())
	return time.Duration(seconds) * time.Second
}

// isRateLimited reports whether an answer comes from a rate limit. Some services, such as GitHub, use 403 for that.
func isRateLimited(answer proxies.Answer) bool {
	isTemporary403 := answer.Status == http.StatusForbidden && answer.Header.Get("Retry-After") != ""
	return answer.Status == http.StatusTooManyRequests || isTemporary403
}

// rateLimitError is the answer of a rate limit to a search.
type rateLimitError struct {
	status int
	delay  time.Duration
}

func newRateLimitError(answer proxies.Answer) error {
	return rateLimitError{status: answer.Status, delay: ParseRetryAfter(answer.Header, time.Now())}
}

func (e rateLimitError) Error() string { return fmt.Sprintf("status %d", e.status) }

// RetryAfter returns the delay that the service has requested, or 0.
func (e rateLimitError) RetryAfter() time.Duration { return e.delay }
