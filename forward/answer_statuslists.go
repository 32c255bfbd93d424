package forward

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Statuses is a list of HTTP statuses and ranges, such as 200-299,409.
type Statuses []statusRange

// statusRange includes both of its ends.
type statusRange struct {
	low  int
	high int
}

const (
	lowestStatus  = 200 // lower ones are interim answers (RFC 9110, 15.2)
	highestStatus = 599
	statusCount   = highestStatus - lowestStatus + 1
)

// EnvDecode sets the list from a text such as "204" or "200-299,409". Its name is the one that go-envconfig calls.
func (s *Statuses) EnvDecode(text string) error {
	*s = nil
	if text == "" { // not set
		return nil
	}

	for part := range strings.SplitSeq(text, ",") {
		parsed, err := parseStatusRange(strings.TrimSpace(part))
		if err != nil {
			return err
		}
		*s = append(*s, parsed)
	}
	return nil
}

// parseStatusRange parses a range like 200-299, or a single status.
func parseStatusRange(text string) (statusRange, error) {
	lowText, highText, isRange := strings.Cut(text, "-")
	if !isRange {
		highText = lowText
	}

	low, lowErr := strconv.Atoi(strings.TrimSpace(lowText))
	high, highErr := strconv.Atoi(strings.TrimSpace(highText))
	inBounds := lowestStatus <= low && low <= high && high <= highestStatus
	if lowErr != nil || highErr != nil || !inBounds {
		return statusRange{}, fmt.Errorf("%q is not a status or range from %d to %d, like 200-299,409",
			text, lowestStatus, highestStatus)
	}

	return statusRange{low: low, high: high}, nil
}

// String returns the list as it is written in a setting.
func (s Statuses) String() string {
	parts := make([]string, len(s))
	for i, r := range s {
		parts[i] = strconv.Itoa(r.low)
		if r.high != r.low {
			parts[i] += "-" + strconv.Itoa(r.high)
		}
	}
	return strings.Join(parts, ",")
}

// HasRedirect reports whether the list has a status with which a service may redirect to its login page.
func (s Statuses) HasRedirect() bool {
	redirects := []int{
		http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect,
	}
	return len(s) > 0 && slices.ContainsFunc(redirects, s.contains)
}

// Above2xx returns the part of the list from 300 on.
func (s Statuses) Above2xx() (above Statuses) {
	for _, r := range s {
		if r.high >= http.StatusMultipleChoices {
			above = append(above, statusRange{low: max(r.low, http.StatusMultipleChoices), high: r.high})
		}
	}
	return above
}

// HasAll2xx reports whether the list has every 2xx. It may lack 202, which can accept a job instead.
func (s Statuses) HasAll2xx() bool {
	for status := http.StatusOK; is2xx(status); status++ {
		if !s.contains(status) && status != http.StatusAccepted {
			return false
		}
	}
	return true
}

func (s Statuses) contains(status int) bool {
	return slices.ContainsFunc(s, func(r statusRange) bool { return r.low <= status && status <= r.high })
}

func (c *Config) statusLists() []statusList {
	return []statusList{
		{"FORWARD_STATUS_DONE", c.StatusDone, Done},
		{"FORWARD_STATUS_DEFER", c.StatusDefer, Defer},
		{"FORWARD_STATUS_FAIL", c.StatusFail, Fail},
		{"FORWARD_STATUS_REJECT", c.StatusReject, Reject},
		{"FORWARD_STATUS_UNKNOWN", c.StatusUnknown, Unknown},
		{"FORWARD_STATUS_ACCEPTED", c.StatusAccepted, Accepted},
	}
}

// statusList is one FORWARD_STATUS_* setting.
type statusList struct {
	variable string
	statuses Statuses
	outcome  Outcome
}

// decides reports whether a list gives a status its outcome. A doubtful rejection keeps the outcome of its other list.
func (c *Config) decides(list statusList, status int) bool {
	leftToSearch := list.outcome == Reject && c.sharesRejection(status)
	return list.statuses.contains(status) && !leftToSearch
}

// firstShared returns the lowest status that both lists decide.
func (c *Config) firstShared(a, b statusList) (int, bool) {
	for status := lowestStatus; status <= highestStatus; status++ {
		if c.decides(a, status) && c.decides(b, status) {
			return status, true
		}
	}
	return 0, false
}

// checkStatuses reports each pair of lists that overlap.
func (c *Config) checkStatuses() (problems []error) {
	lists := c.statusLists()
	for i, list := range lists {
		for _, other := range lists[i+1:] {
			if status, found := c.firstShared(list, other); found {
				problems = append(problems, fmt.Errorf("%s contains %d, and so does %s: remove it from one of them%s",
					list.variable, status, other.variable, sharingHint(list, other, status)))
			}
		}
	}
	return problems
}

// ListsStatus reports whether any FORWARD_STATUS_* setting lists status.
func (c *Config) ListsStatus(status int) bool { return c.listingOf(status).isListed }

// listing is what the FORWARD_STATUS_* settings say of a status.
type listing struct {
	isListed bool
	outcome  Outcome
}

func (c *Config) listingOf(status int) (found listing) {
	for _, list := range c.statusLists() {
		if c.decides(list, status) {
			found = listing{isListed: true, outcome: list.outcome}
		}
	}
	return found
}

func is2xx(status int) bool { return status/100 == 2 }

func is3xx(status int) bool { return status/100 == 3 }

func is4xx(status int) bool { return status/100 == 4 }

func is5xx(status int) bool { return status/100 == 5 }
