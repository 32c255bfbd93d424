package forward

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Statuses is a list of HTTP statuses and ranges, such as 200-299,409.
type Statuses []statusRange

type statusRange struct{ low, high int }

const (
	lowestStatus  = 200 // lower ones are interim answers (RFC 9110, 15.2)
	highestStatus = 599
	statusCount   = highestStatus - lowestStatus + 1
)

// EnvDecode parses the list for go-envconfig.
func (s *Statuses) EnvDecode(text string) error {
	*s = nil
	if text == "" { // not set
		return nil
	}
	for part := range strings.SplitSeq(text, ",") {
		r, err := parseStatusRange(strings.TrimSpace(part))
		if err != nil {
			return err
		}
		*s = append(*s, r)
	}
	return nil
}

func parseStatusRange(text string) (statusRange, error) {
	low, high, isRange := strings.Cut(text, "-")
	if !isRange {
		high = low
	}
	first, err1 := strconv.Atoi(strings.TrimSpace(low))
	last, err2 := strconv.Atoi(strings.TrimSpace(high))
	if errors.Join(err1, err2) != nil || first < lowestStatus || last > highestStatus || first > last {
		return statusRange{}, fmt.Errorf("%q is not a status or range from %d to %d, like 200-299,409", text, lowestStatus, highestStatus)
	}
	return statusRange{first, last}, nil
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

// checkStatuses reports each pair of lists that overlap.
func (c *Config) checkStatuses() []error {
	var problems []error
	lists := c.statusLists()
	for i, list := range lists {
		for _, other := range lists[i+1:] {
			for status := lowestStatus; status <= highestStatus; status++ {
				if list.statuses.contains(status) && other.statuses.contains(status) {
					err := fmt.Errorf("%s contains %d, and so does %s: remove it from one of them", list.variable, status, other.variable)
					problems = append(problems, err)
					break
				}
			}
		}
	}
	return problems
}

// outcomes builds the status table. A configured list replaces the default list of its outcome and overrides the other defaults.
func (c *Config) outcomes() statusTable {
	var table [statusCount]Outcome
	replaced := map[Outcome]bool{}
	for _, list := range c.statusLists() {
		replaced[list.outcome] = len(list.statuses) > 0
	}
	if c.Batches() { // the list in the answer is the proof, and a 204 cannot carry one
		replaced[Done] = false
	}

	for i := range table {
		status := lowestStatus + i
		table[i] = defaultOutcome(status)
		if replaced[table[i]] {
			table[i] = unlistedOutcome(status)
		}
		for _, list := range c.statusLists() {
			if list.statuses.contains(status) {
				table[i] = list.outcome
			}
		}
	}
	listed := func(status int) bool {
		return slices.ContainsFunc(c.statusLists(), func(l statusList) bool { return l.statuses.contains(status) })
	}
	return statusTable{
		byStatus: table, defer413: !listed(http.StatusRequestEntityTooLarge) && !replaced[Defer], lists503: listed(http.StatusServiceUnavailable),
	}
}

// unlistedOutcome applies to a status that is in no list because its default list was replaced. After a 2xx the work was probably done,
// and with 499, 502 or 504 a gateway reports that it does not know. Any other status is retried and finally dead-lettered.
func unlistedOutcome(status int) Outcome {
	if status < 300 || status == statusClientClosed || status == http.StatusBadGateway || status == http.StatusGatewayTimeout {
		return Unknown
	}
	return Fail
}

// statusTable holds the outcome of each status from lowestStatus to highestStatus.
type statusTable struct {
	byStatus [statusCount]Outcome
	defer413 bool // Retry-After marks a 413 as temporary (RFC 9110, 15.5.14), unless the settings say otherwise
	lists503 bool // a list that the user has set names it
}

func (t *statusTable) outcome(status int) Outcome {
	if status < lowestStatus || status > highestStatus {
		return Unknown
	}
	return t.byStatus[status-lowestStatus]
}
