package dedup

import (
	"encoding/hex"
	"testing"
	"time"

	"rabbitonce/dedup/id"
)

// Version 0.11.0 has written these records to Redis, each for a message with the body below.
func TestRecordsOfTheLastReleaseFitTheirDuplicates(t *testing.T) {
	const uuid = "5b1c9f0e-8d6a-4a57-9d0e-0c7b8e5f3a21"
	body := []byte(`{"orderId":"A-1"}`)

	for messageID, c := range map[string]struct {
		record                  string
		exchange, key, typeName string
		writtenAlike            bool // false where that version has recorded no key
	}{
		"key":            {"64a2e57db68a16fd4e82280ea2e57db68c5d2401", "shop", "order.paid", "", true},
		uuid:             {"64a2e57db68716fd4e82280ea2e57db68a476401", "shop", "order.paid", "", true},
		"typed":          {"64a2e57db68a16fd4e82280ea2e57db690f5e401", "shop", "order.paid", "Paid", true},
		"shard":          {"64a2e57db68a16fd4e82280ea2e57db68e70a401", "shop", "order.paid.7", "", true}, // written for order.paid.3
		"number":         {"64a2e57db68c16fd4e82280ea2e57db69000cc01", "shop", "48213", "", true},
		"retried":        {"64a2e57db68d16fd4e82280ea2e57dd20b5a8402", "shop", "order.paid", "", true},
		"fanout":         {"64a2e57db68a16fd4e82280ea2e57db68e00cc01", "paid", "", "", false},
		"typed-fanout":   {"64a2e57db68d16fd4e82280ea2e57db695a12401", "paid", "", "Paid", false},
		"retried-fanout": {"64a2e57db68d16fd4e82280ea2e57dd20b00cc02", "paid", "", "", false},
		"delayed":        {"64a2e57db68e16fd4e82280ea2e57db69300cc01", "shop", "later", "", false}, // had x-delay
	} {
		t.Run(messageID, func(t *testing.T) {
			data, err := hex.DecodeString(c.record)
			wantEqual(t, "error", nil, err)
			parsed, err := parseRecord(string(data), time.Now().UnixMilli())
			wantEqual(t, "error", nil, err)

			record := parsed.export()
			wantEqual(t, "state", StateDone, record.State)
			wantEqual(t, "status", 204, record.Status)
			wantEqual(t, "fingerprint", id.FingerprintOf(body), record.Fingerprint)

			kind := id.KindOf(&id.Envelope{Exchange: c.exchange, RoutingKey: c.key, FirstRoutingKey: c.key, Type: c.typeName})
			wantEqual(t, "the duplicate differs", false, kind.Differs(record.Kind, id.ID{Value: messageID}))
			wantEqual(t, "the tag is the same today", c.writtenAlike, kind.Tag(id.ID{Value: messageID}) == record.Kind)
		})
	}
}
