package testkit

import "testing"

func TestReservedPortsDiffer(t *testing.T) {
	seen := map[int]bool{}
	for range 50 {
		p, err := reservePort()
		must(t, err)
		defer p.release()
		if seen[p.number] {
			t.Fatalf("port %d given twice", p.number)
		}
		seen[p.number] = true
	}
}
