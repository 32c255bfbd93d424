package request

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/testkit"
	"rabbitonce/proxy/test/kit/world"
)

const modulePrefix = "rabbitonce/"

// productAllocations counts the allocations so far whose innermost caller in this module is product code.
func productAllocations() (total int64) {
	runtime.GC()
	runtime.GC() // the profile may be two collections old
	n, _ := runtime.MemProfile(nil, true)
	records := make([]runtime.MemProfileRecord, n+1000)
	n, _ = runtime.MemProfile(records, true)
	for _, record := range records[:n] {
		frames := runtime.CallersFrames(record.Stack())
		frame, more := frames.Next()
		for more && !strings.HasPrefix(frame.Function, modulePrefix) {
			frame, more = frames.Next()
		}
		if strings.HasPrefix(frame.Function, modulePrefix) && !strings.Contains(frame.Function, "/proxy/test/") {
			total += record.AllocObjects
		}
	}
	return total
}

// Not parallel: the profile is that of the whole process.
func TestAllocationsOfAMessage(t *testing.T) {
	world.RunSerially(t, world.Options{}, func(t *testing.T, w *world.World) {
		const messages = 100
		most := int64(70)        // 65 are needed
		if testkit.RaceEnabled { // it makes pools drop what they are given, at random
			most = 90
		}
		r := w.Start("first", "FORWARD_CONCURRENCY=1")
		w.Publish(world.IDs("warm", 10)...)
		time.Sleep(time.Second)
		defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
		before := productAllocations()
		runtime.MemProfileRate = 1
		w.Publish(world.IDs("m", messages)...)
		time.Sleep(time.Second)
		runtime.MemProfileRate = 0
		w.WantSettled()
		if got := (productAllocations() - before) / messages; got == 0 || got > most {
			t.Errorf("%d allocations a message, want at most %d", got, most)
		}
		if got := testing.AllocsPerRun(20, r.History.Sample); got > 200 { // the garbage of an idle process
			t.Errorf("a sample of the history allocates %v times", got)
		}
	})
}
