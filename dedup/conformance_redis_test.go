//go:build servers

package dedup

import "testing"

func init() { storeKinds = append(storeKinds, storeKind{"redis", redisBench}) }

// TestRedisAndMemoryAgree drives the script and the Go protocol with the same
// random operations, time jumps and late arrivals, and compares every answer
// and every stored byte. Redis keeps its own clock: after each operation the
// memory store runs the same one at the time that Redis answered with.
func TestRedisAndMemoryAgree(t *testing.T) { agreeWithMemory(redisBench(t)) }
