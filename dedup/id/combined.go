package id

import (
	"regexp"
	"strings"
)

// placeStart matches what follows a + that separates places. Any other + is part of a name.
var placeStart = regexp.MustCompile(`^(?:json:/|header:.|(?:message-id|correlation-id|routing-key|type)$)`)

// partEscaper keeps the parts of a combined ID apart: "a+b" and "c" differ from "a" and "b+c".
var partEscaper = strings.NewReplacer("~", "~0", "+", "~1")

// splitPlaces splits an entry of DEDUP_ID_FROM like json:/a+json:/b into its places. A + that is not followed by the
// start of a place belongs to a name.
func splitPlaces(entry string) (places []string) {
	for piece := range strings.SplitSeq(entry, "+") {
		if len(places) == 0 || placeStart.MatchString(strings.TrimSpace(piece)) {
			places = append(places, piece)
		} else {
			places[len(places)-1] += "+" + piece
		}
	}

	for i := range places {
		places[i] = strings.TrimSpace(places[i])
	}
	return places
}

// parseSource returns the finder for an entry of DEDUP_ID_FROM: one place, or several joined by +.
func parseSource(entry string) (finder, error) {
	places := splitPlaces(entry)
	if len(places) == 1 {
		return parsePlace(entry)
	}

	parts := make([]finder, len(places))
	for i, place := range places {
		find, err := parsePlace(place)
		if err != nil {
			return nil, err
		}
		parts[i] = find
	}

	// Names may contain any text, so the whole entry can also be the name of a single header or field.
	// If a message has a value under that name, the value takes precedence.
	findWhole, _ := parsePlace(entry) // nil if the entry is not valid as one place

	return func(e *Envelope) (string, bool) {
		if findWhole != nil {
			if value, ok := findWhole(e); ok {
				return value, true
			}
		}
		return combine(parts, e)
	}, nil
}

// combine joins the values of all parts with +. If a part is blank or a placeholder, it returns that value and false.
// A part may be the number 0, such as the index of a first row, but found is false if all parts are 0.
func combine(parts []finder, e *Envelope) (combined string, found bool) {
	values := make([]string, len(parts))
	for i, find := range parts {
		value, nonZero := find(e)
		if IsMissing(value) {
			return value, false
		}

		values[i] = partEscaper.Replace(value)
		if nonZero {
			found = true
		}
	}

	return strings.Join(values, "+"), found
}
