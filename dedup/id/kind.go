package id

import (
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
// first routing key, of which either may be unknown.
type Kind struct {
	typeName string
	key      string
}

// KindOf returns the kind of a message.
func KindOf(e *Envelope) Kind {
	var kind Kind
	kind.typeName, _ = TypeOf(e)
	if !e.Rerouted {
		kind.key = e.FirstRoutingKey
	}
	return kind
}

// String returns a text that is equal only for equal kinds, and "" if both parts are unknown.
func (k Kind) String() string {
	words := slices.DeleteFunc(strings.Split(k.key, "."), isNumberOrEmpty)
	if k.typeName == "" && len(words) == 0 {
		return ""
	}
	return strings.Join(words, ".") + "\x00" + k.typeName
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

// HasKey reports whether the first routing key of the message was known.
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

// Differs reports whether a recorded tag certainly belongs to another kind. It compares only the parts that the tag has.
// If k lacks one of those, the message may have lost it on its way, and does not differ.
func (k Kind) Differs(recorded KindTag, messageID ID) bool {
	if !recorded.HasType() {
		k.typeName = ""
	}
	if !recorded.HasKey() {
		k.key = ""
	}

	own := k.Tag(messageID)
	hasSameParts := own&^tagHash == recorded&^tagHash
	return hasSameParts && own != recorded
}
