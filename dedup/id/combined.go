package id

import (
	"regexp"
	"strings"
)

// placeStart matches what follows a + that separates places. Any other + is part of a name.
var placeStart = regexp.MustCompile(`^(?:json:/|header:.|(?:message|correlation)-id$)`)

// partEscaper keeps the parts of a combined ID apart: "a+b" and "c" differ from "a" and "b+c".
var partEscaper = strings.NewReplacer("~", "~0", "+", "~1")

// splitPlaces splits an entry of DEDUP_ID_FROM like json:/a+json:/b.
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

// parseSource parses an entry of DEDUP_ID_FROM. Names may contain any text, so an entry with several places can also be
// the name of one header or field. If a message has that, it wins.
func parseSource(entry string) (finder, error) {
	whole, wholeErr := parsePlace(entry)
	places := splitPlaces(entry)
	if len(places) == 1 {
		return whole, wholeErr
	}
	parts := make([]finder, len(places))
	for i, place := range places {
		var err error
		if parts[i], err = parsePlace(place); err != nil {
			return nil, err
		}
	}
	return func(e *Envelope) (string, bool) {
		if whole != nil {
			if value, ok := whole(e); ok {
				return value, true
			}
		}
		return combine(parts, e)
	}, nil
}

// combine joins the values of all parts. Some of them may be the number 0, which is the index of a first row.
func combine(parts []finder, e *Envelope) (combined string, found bool) {
	values := make([]string, len(parts))
	for i, find := range parts {
		value, ok := find(e)
		if IsMissing(value) {
			return value, false
		}
		values[i], found = partEscaper.Replace(value), found || ok
	}
	return strings.Join(values, "+"), found
}
