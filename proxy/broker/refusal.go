package broker

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// Refusal is a permission that the broker reported as missing.
type Refusal struct {
	User   string
	Names  []string // of queues or exchanges; none if the whole vhost is refused
	vhost  string
	needed Access
}

var (
	refusedResource = regexp.MustCompile(
		`(?s)(?:(configure|write|read) )?access to (queue|exchange) '(.*)' in vhost '(.*)' refused for user '(.*)'`)
	refusedVhost = regexp.MustCompile(`(?s)access to vhost '(.*)' refused for user '(.*)'`)
)

// parseRefusal parses the text of a broker's reply, or returns nil if the format is unknown. needed is the permission
// that the operation requires on a queue, or "" if unknown.
func parseRefusal(text string, needed Access) *Refusal {
	if match := refusedResource.FindStringSubmatch(text); match != nil {
		named := Access(match[1])
		resourceType := match[2]
		resourceName := match[3]

		return &Refusal{
			needed: missingAccess(named, needed, resourceType),
			Names:  []string{resourceName},
			vhost:  match[4],
			User:   match[5],
		}
	}

	if match := refusedVhost.FindStringSubmatch(text); match != nil {
		return &Refusal{vhost: match[1], User: match[2]}
	}
	return nil
}

// missingAccess decides which permission to recommend. named is the permission in the broker's reply, which has one
// since RabbitMQ 3.12. needed is the permission that the operation requires. Either may be "".
func missingAccess(named, needed Access, resourceType string) Access {
	switch {
	case named == AccessConfigure && needed != "":
		// The broker checks configure first, so more may be missing. RabbitMQ 4.3 also names configure for a passive
		// declare, which any permission would allow.
		return needed
	case named != "":
		return named
	case resourceType == "exchange" && needed != AccessRead: // only a binding reads from an exchange
		return AccessWrite
	default:
		return needed
	}
}

// refusalOf returns the missing permission that err reports, or nil.
func refusalOf(err error) *Refusal {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Refused
	}
	return nil
}

// Remedy names the pattern to grant. r may be nil.
func (r *Refusal) Remedy() string {
	switch {
	case r == nil:
		return "grant the user the permission named here"
	case len(r.Names) == 0:
		return fmt.Sprintf("the user %s has no permissions in the vhost %s: grant them", r.User, r.vhost)
	}
	return fmt.Sprintf("grant the user %s in the vhost %s: %s %s", r.User, r.vhost, r.needed, Pattern(r.Names))
}

// Refusals collects the refusals of one user, grouped by permission.
type Refusals []Refusal

// Add records err if it refuses access to a queue or exchange, and reports whether err was recorded.
func (r *Refusals) Add(err error) bool {
	added := refusalOf(err)
	if added == nil || len(added.Names) == 0 { // without names, the whole vhost is refused
		return false
	}

	for i, known := range *r {
		if known.needed == added.needed {
			(*r)[i].Names = slices.Compact(slices.Concat(known.Names, added.Names))
			return true
		}
	}

	*r = append(*r, *added)
	return true
}
