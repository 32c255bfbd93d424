package advice

import (
	"slices"

	"rabbitonce/dedup/id"
)

// maxJoinedFields is how many fields of a message are joined with its kind. The rest of maxPlaces stays for others.
const maxJoinedFields = 8

// joinedField is a field joined with the routing key or the type, as in routing-key+json:/orderId.
type joinedField struct {
	place string
	value string
	base  string // the place of the field alone
}

// joinedFieldsOf joins the fields that are named like an ID with the routing key, and with the type.
func joinedFieldsOf(e *id.Envelope, fields []field) (joined []joinedField) {
	typeName, typePlace := id.TypeOf(e)
	kinds := []field{{place: id.PlaceRoutingKey, value: e.FirstRoutingKey}, {place: typePlace, value: typeName}}

	// A conversation can have several messages of one kind.
	isNoID := func(f field) bool { return !hasIDName(f.place) || f.place == "correlation-id" }
	bases := slices.DeleteFunc(slices.Clone(fields), isNoID)

	for _, base := range bases[:min(len(bases), maxJoinedFields)] {
		for _, kind := range kinds {
			if !id.IsMissing(kind.value) {
				joined = append(joined, joinedField{
					place: kind.place + "+" + base.place,
					value: kind.value + "\x00" + base.value,
					base:  base.place,
				})
			}
		}
	}
	return joined
}

// withoutNeedlessJoins keeps only the joined places that fit where their field alone is shared.
func withoutNeedlessJoins(facts []PlaceFacts) []PlaceFacts {
	shared := map[string]bool{}
	for _, place := range facts {
		shared[place.Place] = place.Verdict == PlaceShared
	}

	return slices.DeleteFunc(facts, func(place PlaceFacts) bool {
		helps := place.Verdict == PlaceFits && shared[place.base]
		return place.base != "" && !helps
	})
}
