package console

import (
	"context"
	"errors"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestAnUnusedConsoleEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := New(nil, Options{}), time.Now()
		must.Succeed(t, c.tasks.start(&task{kind: actionTask}, func(context.Context) error { time.Sleep(2 * time.Hour); return nil }))
		c.container = nil // the machine's memory is not under test
		err := c.supervise(t.Context(), nil)
		if idle := time.Since(began) - 2*time.Hour; !errors.Is(err, ErrIdle) || (idle-IdleLimit).Abs() > time.Minute {
			t.Errorf("%v, %v after the action", err, idle)
		}
	})
}

func TestTheConsoleEndsBeforeItsContainerIsFull(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	for name, c := range map[string]struct {
		files fstest.MapFS
		want  error
	}{
		"no cgroup":  {fstest.MapFS{}, ErrIdle},
		"no limit":   {fstest.MapFS{"memory.max": file("max\n"), "memory.stat": file("anon 999999999\n")}, ErrIdle},
		"file cache": {fstest.MapFS{"memory.max": file("67108864\n"), "memory.stat": file("anon 30000000\nfile 37000000\ninactive_anon 60000000\n")}, ErrIdle},
		"full":       {fstest.MapFS{"memory.max": file("67108864\n"), "memory.stat": file("file 0\nanon 60000000\n")}, errLowMemory},
		"version 1":  {fstest.MapFS{"memory/memory.limit_in_bytes": file("67108864\n"), "memory/memory.stat": file("total_rss 60000000\n")}, errLowMemory},
	} {
		synctest.Test(t, func(t *testing.T) {
			console := &Console{container: findContainer(c.files)}
			time.AfterFunc(time.Second, func() { console.lastUsed.Store(0) })
			if err := console.supervise(t.Context(), nil); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
		})
	}
}
