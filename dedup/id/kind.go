package id

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// typePlaces are the headers in which frameworks name the type of a message.
var typePlaces = [...]string{
	"header:__TypeId__",                       // Spring
	"header:task",                             // Celery
	"header:type",                             // Symfony
	"header:cloudEvents:type",                 // CloudEvents
	"header:cloudEvents_type",                 // CloudEvents
	"header:ce-type",                          // CloudEvents, in its SDK for Python
	"header:cap-msg-name",                     // CAP
	"header:rbs2-msg-type",                    // Rebus
	"header:NServiceBus.EnclosedMessageTypes", // NServiceBus
}

// TypeOf returns the type of a message, and the place that holds it: the property, or else a framework's header.
// Both are "" if the message has no type.
func TypeOf(e *Envelope) (name, place string) {
	if !IsMissing(e.Type) {
		return e.Type, PlaceType
	}
	if len(e.Headers) == 0 {
		return "", ""
	}

	for _, place := range &typePlaces {
		name, _ := HeaderText(e.Headers[strings.TrimPrefix(place, "header:")])
		if !IsMissing(name) {
			return name, place
		}
	}
	return "", ""
}

// Kind tells events apart that have the same ID and body, such as "paid" and "shipped". It consists of the type and the
// routing key, of which either may be unknown.
//
// A second event with the first one's ID and body still passes for a duplicate if it has copied the first one's
// headers x-rabbitonce-*, and by chance once in 2,048 cases. It also does if the first was long work that reported its
// success to another replica, after a restart, or after it had fallen silent.
type Kind struct {
	typeName string
	key      string
}

// KindOf returns the kind of a message.
func KindOf(e *Envelope) Kind {
	typeName, _ := TypeOf(e)
	return Kind{typeName: typeName, key: keyOfKind(e)}
}

// keyOfKind returns the key with which a message was delivered. An empty key counts as the exchange's name.
//
// A first key that differs is put before it, because neither is enough alone. A new event can have copied the first key
// with the headers of its cause, and a retry loop brings different events back under one key.
func keyOfKind(e *Envelope) string {
	exchange, key := e.Exchange, e.RoutingKey
	if exchange == "" {
		exchange, key = e.FormerExchange, e.FormerRoutingKey
	}
	delivered, first := cmp.Or(key, exchange), e.FirstRoutingKey

	switch {
	case first == "" || delivered == "":
		return cmp.Or(first, delivered)
	case first == delivered || wordsOf(first) == wordsOf(delivered):
		return first
	default:
		return first + "." + delivered
	}
}

// String returns a text that is equal only for equal kinds, and "" if both parts are unknown.
func (k Kind) String() string {
	words := wordsOf(k.key)
	if k.typeName == "" && words == "" {
		return ""
	}
	return words + "\x00" + k.typeName
}

// wordsOf returns a routing key without the segments that say nothing about the kind.
func wordsOf(key string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(key, "."), isNumberOrEmpty), ".")
}

// isNumberOrEmpty reports whether a segment of a routing key says nothing about the kind. Numbers and UUIDs name shards,
// delays or entities, and can differ between duplicates.
func isNumberOrEmpty(segment string) bool {
	hasDigit := strings.ContainsAny(segment, "0123456789")
	return segment == "" || hasDigit && strings.Trim(segment, "0123456789abcdefABCDEF-") == ""
}

// KindTag is a Kind in 13 bits: two say which parts were known, and eleven are their hash. It is 0 if none was known.
// Records store it, so a change in its derivation would turn duplicates into conflicts.
type KindTag uint16

const (
	tagHasType KindTag = 1 << 12
	tagHasKey  KindTag = 1 << 11
	tagHash            = tagHasKey - 1
)

// HasType reports whether the message had a type.
func (t KindTag) HasType() bool { return t&tagHasType != 0 }

// HasKey reports whether the routing key of the message was known.
func (t KindTag) HasKey() bool { return t&tagHasKey != 0 }

// Tag returns the tag of the kind. The ID salts the hash, so that no two kinds collide for every message.
func (k Kind) Tag(messageID ID) KindTag {
	if k == (Kind{}) {
		return 0
	}

	var hash xxhash.Digest
	hash.Reset()
	write := func(text string) {
		_, _ = hash.WriteString(text)
		_, _ = hash.WriteString("\x00")
	}
	write(messageID.Value)
	write(k.typeName)

	var parts KindTag
	if k.typeName != "" {
		parts = tagHasType
	}
	for rest := k.key; rest != ""; {
		var segment string
		segment, rest, _ = strings.Cut(rest, ".")
		if !isNumberOrEmpty(segment) {
			parts |= tagHasKey
			write(segment)
		}
	}

	if parts == 0 {
		return 0
	}
	return parts | KindTag(hash.Sum64())&tagHash
}

// Differs reports whether a recorded tag belongs to another kind. It compares only the parts that the tag has.
//
// If k lacks all of those, or the type, the message may have lost them on its way, and does not differ. If it lacks only
// the key, it does: the tag has one hash for both parts, so nothing shows that the types are equal.
func (k Kind) Differs(recorded KindTag, messageID ID) bool {
	if !recorded.HasType() {
		k.typeName = ""
	}
	if !recorded.HasKey() {
		k.key = ""
	}

	own := k.Tag(messageID)
	hasLostParts := own == 0 || own.HasType() != recorded.HasType()
	return !hasLostParts && own != recorded
}
