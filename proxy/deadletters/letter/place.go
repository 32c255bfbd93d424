package letter

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
)

// The places that DEDUP_ID_FROM does not have.
const (
	PlaceID   = "id"   // the message's ID, by the queue's settings
	PlaceMark = "mark" // the value of {mark}
)

// Limits of Places, which an operator reads.
const (
	maxPlaces     = 60
	maxPlaceDepth = 4
)

// Place says where a message has the value by which an application knows it. The zero value is PlaceID.
type Place struct {
	name    string
	sources id.Sources // unless it is PlaceID or PlaceMark
}

// ParsePlace reads PlaceID, PlaceMark, or a place as DEDUP_ID_FROM writes it.
func ParsePlace(text string) (Place, error) {
	switch text {
	case PlaceID:
		return Place{}, nil
	case PlaceMark, "{mark}", "$mark":
		return Place{name: PlaceMark}, nil
	}

	sources := id.ParseSources(text)
	problems := sources.Problems()
	if len(problems) == 0 {
		return Place{name: sources.String(), sources: sources}, nil
	}

	if strings.Contains(text, ":") {
		return Place{}, errors.New(problems[0])
	}
	return Place{}, fmt.Errorf("%q is no place: use json:/NAME for a field of the body, header:NAME, correlation-id, mark or id", text)
}

// IsID reports whether the place is the message's ID.
func (p Place) IsID() bool { return p.name == "" }

// String returns the text that ParsePlace reads.
func (p Place) String() string {
	if p.IsID() {
		return PlaceID
	}
	return p.name
}

// ValueOf returns the value of a dead letter, or "" if it has none. markOf is called only for PlaceMark.
func (p Place) ValueOf(dead republish.DeadLetter, markOf func(republish.DeadLetter) string) string {
	switch p.name {
	case "":
		return dead.ID
	case PlaceMark:
		return markOf(dead)
	}

	found, _ := p.sources.Identify(unpackedEnvelope(dead))
	return found.Value
}

func unpackedEnvelope(dead republish.DeadLetter) id.Envelope {
	original := Original(dead)
	envelope := republish.Envelope(original)
	envelope.Body = unpack(original).Content
	return envelope
}

// Places returns the first few places at which a dead letter has a value, apart from PlaceID and PlaceMark. It leaves out
// the elements of arrays.
func Places(dead republish.DeadLetter) []Field {
	envelope := unpackedEnvelope(dead)

	names := jsonPlaces("json:", bytes.TrimPrefix(envelope.Body, []byte(ByteOrderMark)), maxPlaceDepth)
	names = append(names, "correlation-id")
	for _, header := range Headers(dead) {
		names = append(names, "header:"+header.Name)
	}

	var places []Field
	for _, name := range names[:min(len(names), maxPlaces)] {
		found, hasValue := id.ParseSources(name).Identify(envelope)
		if hasValue {
			places = append(places, Field{Name: name, Value: republish.Shorten(found.Value)})
		}
	}
	return places
}

// jsonPlaces returns the places of an object's members. Those of nested objects come last.
func jsonPlaces(parent string, object []byte, depth int) (names []string) {
	var members map[string]json.RawMessage
	if depth == 0 || json.Unmarshal(object, &members) != nil {
		return nil
	}

	var nested []string
	escaper := strings.NewReplacer("~", "~0", "/", "~1")
	for _, key := range slices.Sorted(maps.Keys(members)) {
		name := parent + "/" + escaper.Replace(key)
		if members[key][0] != '{' {
			names = append(names, name)
		} else if len(nested) < maxPlaces {
			nested = append(nested, jsonPlaces(name, members[key], depth-1)...)
		}
	}
	return append(names, nested...)
}
