package dedup

import (
	"testing"

	"rabbitonce/dedup/id"
)

func TestADoneRecordKeepsTheKindInItsSize(t *testing.T) {
	eachStore(t, func(b *bench) {
		kind := id.KindOf(&id.Envelope{FirstRoutingKey: "order.paid"}).Tag(id.ID{Value: "A-1"})
		b.claim(Claimed).Lease.Drop()

		first, err := b.store.SucceedAs(b.Context(), b.key, Success{Status: 204, Fingerprint: payload, Kind: kind}, keep)
		wantEqual(b, "error", nil, err)
		wantEqual(b, "status", 204, first.Status)
		wantEqual(b, "kind", kind, first.Kind)
		wantEqual(b, "the record of a duplicate", first, b.claim(Done).Record)

		stored, _ := b.raw(b.key)
		wantEqual(b, "size", doneSize, len(stored))

		second, err := b.store.SucceedAs(b.Context(), b.key, Success{Status: 200, Fingerprint: otherPayload}, keep)
		wantEqual(b, "error", nil, err)
		wantEqual(b, "the record after a second success", first, second)
	})
}

func TestAReportedSuccessKeepsTheKind(t *testing.T) {
	eachStore(t, func(b *bench) {
		job := b.accept()
		job.Kind = id.KindOf(&id.Envelope{FirstRoutingKey: "order.paid"}).Tag(id.ID{Value: "A-1"})
		b.report(job, "done", ReportRecorded)

		wantEqual(b, "kind", job.Kind, b.record().Kind)
		wantEqual(b, "status", 0, b.record().Status)
	})
}

func TestStatusAndKindShareOneField(t *testing.T) {
	const smallestTag, largestTag id.KindTag = 1 << 11, 1<<13 - 1

	for status := range maxHTTPStatus + 1 {
		wantEqual(t, "the field without a kind", uint16(status), Success{Status: status}.statusField())
	}

	for _, kind := range []id.KindTag{smallestTag, largestTag} {
		for status, want := range map[int]int{0: 0, 200: 200, 204: 204, 409: 409, 299: 0, -1: 0} {
			gotStatus, gotKind := splitStatusField(Success{Status: status, Kind: kind}.statusField())
			wantEqual(t, "status", want, gotStatus)
			wantEqual(t, "kind", kind, gotKind)
		}
	}
}
