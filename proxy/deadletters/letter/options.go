package letter

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/output"
)

// Option is a condition of a Selector, as a flag or a query parameter.
type Option struct {
	Name string
	Help string // in the syntax of package flag
}

// Options lists the conditions that Selector.Set accepts.
func Options() []Option {
	return []Option{
		{"reason", "select only these `reasons`, comma-separated: " + strings.Join(republish.RedriveReasons(), ", ")},
		{"id", "select only these message `IDs`, comma-separated (\\, for a comma in an ID); repeatable"},
		{"id-contains", "select only IDs that contain this `text`"},
		{"routing-key", "select only these first routing `keys`, comma-separated"},
		{"type", "select only these message `types`, comma-separated (\\, for a comma in a type)"},
		{"status", "select only these HTTP `statuses`, comma-separated"},
		{"since", "select only dead letters from this `time` on: 2026-03-01T09:00:00Z, 2026-03-01 (UTC), or an age such as 90m or 7d"},
		{"until", "select only dead letters before this `time`; a date excludes that day"},
		{"text", "select only dead letters with this `text` in the ID, body, headers, properties or response, in any case"},
		{"group", "select only these `groups`, comma-separated"},
		{"name", "select only the dead letters with these `names`, comma-separated"},
	}
}

// groupKey matches a result of Kind.Key.
var groupKey = regexp.MustCompile(`^[0-9a-f]{8}$`)

// Set parses text as the value of one of Options, and adds that condition. An option that takes a list can be set
// repeatedly, which extends the list. The error does not name the option.
func (s *Selector) Set(option, text string) error {
	if text == "" { // an unset variable in a script must not select everything
		return errors.New("it is empty")
	}

	switch option {
	case "id-contains":
		return setText(&s.IDPart, text)
	case "text":
		return setText(&s.Text, text)
	case "since":
		return s.setTime(&s.Since, text)
	case "until":
		return s.setTime(&s.Until, text)
	default:
		return s.addList(option, text)
	}
}

// errRepeated refuses a second value. Dropping the first would select dead letters that the operator has excluded.
var errRepeated = errors.New("it is given more than once, but takes only one value")

// setText sets a condition that takes one text.
func setText(condition *string, text string) error {
	if *condition != "" && *condition != text {
		return errRepeated
	}

	*condition = text
	return nil
}

// setTime sets bound, which is s.Since or s.Until. It fails if no time lies between the two.
func (s *Selector) setTime(bound *time.Time, text string) error {
	parsed, err := output.ParseMoment(text, time.Now())
	if err != nil {
		return err
	}
	if !bound.IsZero() && !bound.Equal(parsed) {
		return errRepeated
	}
	*bound = parsed

	if !s.Until.IsZero() && !s.Since.Before(s.Until) {
		return errors.New("the range is empty: since must be earlier than until. " +
			"A date means the start of that day, and an age counts back from now")
	}
	return nil
}

// addList adds the entries of a comma-separated list to an option. It stops at the first invalid entry.
func (s *Selector) addList(option, list string) error {
	entries, err := SplitList(list)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		if err := s.addEntry(option, entry); err != nil {
			return err
		}
	}

	return nil
}

// addEntry adds one value to an option that takes a list. After an error, the selector may hold the invalid value.
func (s *Selector) addEntry(option, entry string) error {
	switch option {
	case "reason":
		s.Reasons = append(s.Reasons, entry)
		return CheckReason(entry)

	case "id":
		s.IDs = append(s.IDs, entry)
		return nil

	case "routing-key":
		s.Events.RoutingKeys = append(s.Events.RoutingKeys, entry)
		return nil

	case "type":
		s.Events.Types = append(s.Events.Types, entry)
		return nil

	case "status":
		status, err := strconv.Atoi(entry)
		if err != nil || status < 100 || status > 999 {
			return fmt.Errorf("%q is not an HTTP status, such as 422", entry)
		}
		s.Statuses = append(s.Statuses, status)
		return nil

	case "group":
		if !groupKey.MatchString(entry) {
			return fmt.Errorf("%q is not a group: use the 8 digits that the list of groups shows", entry)
		}
		s.Groups = append(s.Groups, entry)
		return nil

	case "name":
		if s.Names == nil {
			s.Names = Names{}
		}
		name, err := ParseName(entry)
		s.Names[name] = true
		return err

	default:
		return errors.New("there is no such option")
	}
}

// CheckReason fails for a reason that no dead letter can have.
func CheckReason(reason string) error {
	if known := republish.RedriveReasons(); !slices.Contains(known, reason) {
		return fmt.Errorf("there is no reason %q: %s", reason, strings.Join(known, ", "))
	}
	return nil
}

// blanksAtComma matches a comma between entries, as people type it.
var blanksAtComma = regexp.MustCompile(`\s*,\s*`)

// SplitList splits a comma-separated list, and drops the blanks around its commas. A comma within an entry is written \,.
func SplitList(text string) (entries []string, err error) {
	// Hide the escaped commas from the split, behind a byte that cannot occur in a command-line argument.
	const placeholder = "\x00"
	text = strings.ReplaceAll(text, `\,`, placeholder)

	for _, entry := range blanksAtComma.Split(text, -1) {
		if entry == "" {
			return nil, errors.New("an entry of the list is empty")
		}
		entries = append(entries, strings.ReplaceAll(entry, placeholder, ","))
	}

	return entries, nil
}

// JoinList is the inverse of SplitList, except for blanks next to the commas that it adds.
func JoinList(entries []string) string {
	escaped := make([]string, len(entries))
	for i, entry := range entries {
		escaped[i] = strings.ReplaceAll(entry, ",", `\,`)
	}
	return strings.Join(escaped, ",")
}
