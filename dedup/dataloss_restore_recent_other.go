//go:build !unix

package dedup

// newRing returns an empty ring.
func newRing(*recentRecords) *recentRing { return new(recentRing) }
