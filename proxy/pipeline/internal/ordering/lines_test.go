package ordering

import (
	"testing"

	"pgregory.net/rapid"
)

// TestLines joins and leaves in any order: in each line the earliest ticket that has not left is at the head and no other
// is, and a line that all have left is gone.
func TestLines(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var l lines
		waiting := map[string][]*ticket{} // those that have not left, in order
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			name := rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "line")
			if line := waiting[name]; len(line) > 0 && rapid.Bool().Draw(t, "leave") {
				i := rapid.IntRange(0, len(line)-1).Draw(t, "place")
				line[i].Leave()
				if rapid.Bool().Draw(t, "twice") {
					line[i].Leave()
				}
				waiting[name] = append(line[:i:i], line[i+1:]...)
			} else {
				waiting[name] = append(line, l.join(name, false))
			}
			busy := 0
			for name, line := range waiting {
				if len(line) > 0 {
					busy++
				}
				for i, p := range line {
					if isAtHead(p) != (i == 0) {
						t.Fatalf("place %d of %d in line %q: at the head %t", i, len(line), name, isAtHead(p))
					}
				}
			}
			if len(l.all) != busy {
				t.Fatalf("%d lines are kept, %d are in use", len(l.all), busy)
			}
		}
	})
}

func isAtHead(p *ticket) bool {
	select {
	case <-p.atHead:
		return true
	default:
		return false
	}
}
