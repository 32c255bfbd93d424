package console

import (
	"context"
	"crypto/rand"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/tools/deadletters"
)

const (
	// keptTasks is how many tasks keep their results for later requests.
	keptTasks = 8

	// A read that took longer than slowRead is shown again for reuseFor, so that the browser's back button is quick.
	slowRead = 2 * time.Second
	reuseFor = 5 * time.Minute
)

// taskKind decides what happens if another task is started while a task runs.
type taskKind uint8

const (
	readTask     taskKind = iota // is cancelled by any later task
	downloadTask                 // later tasks are refused while it runs
	actionTask                   // like downloadTask, and it also makes the results of earlier reads stale
)

// task is a read, a download or an action that runs in the background.
type task struct {
	kind  taskKind
	url   string // of the page that shows the task
	title string // such as "Reading orders.dead"

	// Set by taskRunner.start.
	id     string
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{}

	mu       sync.Mutex // guards progress
	progress deadletters.Progress

	// Set by the task's goroutine before it closes done.
	ended  time.Time
	err    error
	view   view          // only for a readTask
	result *actionResult // only for an actionTask
}

// execute waits until the previous task, if any, has ended. It then calls run and marks t as done.
func (t *task) execute(ctx context.Context, previous *task, run func(context.Context) error) {
	defer close(t.done)
	defer t.cancel()

	if previous != nil {
		<-previous.done
	}

	t.err = run(ctx)
	t.ended = time.Now()

	if t.wasSlow() {
		debug.FreeOSMemory() // return what a long task has used: the sidecar may share the memory limit
	}
}

// isReadOf reports whether t reads the page at url. A download has the URL of a page too, but nothing to show there.
func (t *task) isReadOf(url string) bool { return t.kind == readTask && t.url == url }

// wasSlow reports whether a task that has ended took longer than slowRead.
func (t *task) wasSlow() bool { return t.ended.Sub(t.began) > slowRead }

// hasReusableResult reports whether t has recently succeeded, and was too slow to be simply repeated.
func (t *task) hasReusableResult() bool {
	if !t.isDone() || t.err != nil {
		return false
	}

	return t.wasSlow() && time.Since(t.ended) < reuseFor
}

// setProgress is the task's deadletters.ProgressFunc.
func (t *task) setProgress(progress deadletters.Progress) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.progress = progress
}

func (t *task) lastProgress() deadletters.Progress {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.progress
}

func (t *task) isDone() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// await waits until the task ends, ctx ends or the timeout passes. It reports whether the task has ended.
func (t *task) await(ctx context.Context, timeout time.Duration) bool {
	select {
	case <-t.done:
	case <-ctx.Done():
	case <-time.After(timeout):
	}

	return t.isDone()
}

// resultURL returns the address that shows the progress of this task, and then its result.
func (t *task) resultURL() string { return withQuery(t.url, "task", t.id) }

// busyError says that a task was not started, because the running task must not be interrupted.
type busyError struct{ running *task }

func (e busyError) Error() string { return "the console is busy: " + e.running.title }

// taskRunner runs one task at a time, and remembers the latest tasks. It is safe for concurrent use.
type taskRunner struct {
	mu     sync.Mutex
	recent []*task // oldest first; each ends after the one before it
	closed bool
}

// start runs t in the background. A running read is cancelled for t. A running download or action must not be
// interrupted, so the result is then a busyError.
func (r *taskRunner) start(t *task, run func(context.Context) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.closed {
		return answer.RefusedError{Text: "the console is ending"}
	}

	previous := r.runningLocked()
	if previous != nil {
		if previous.kind != readTask {
			return busyError{running: previous}
		}
		previous.cancel()
	}

	ctx, cancel := context.WithCancel(context.Background())
	t.id = rand.Text()[:10]
	t.began = time.Now()
	t.cancel = cancel
	t.done = make(chan struct{})
	r.recent = appendBounded(r.recent, t, keptTasks)

	go t.execute(ctx, previous, run)
	return nil
}

// running returns the latest task if it has not ended, or nil.
func (r *taskRunner) running() *task {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.runningLocked()
}

func (r *taskRunner) runningLocked() *task {
	if len(r.recent) == 0 {
		return nil
	}

	latest := r.recent[len(r.recent)-1]
	if latest.isDone() {
		return nil
	}

	return latest
}

// byID returns the task with this ID, or nil if it is no longer kept.
func (r *taskRunner) byID(id string) *task {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, t := range r.recent {
		if t.id == id {
			return t
		}
	}

	return nil
}

// reusable returns the latest read of a URL if it is still running or has a reusable result. Otherwise it returns nil.
func (r *taskRunner) reusable(url string) *task {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, t := range slices.Backward(r.recent) {
		if t.kind == actionTask { // an action changes the queue, so all earlier reads are stale
			return nil
		}
		if !t.isReadOf(url) {
			continue
		}

		if t == r.runningLocked() || t.hasReusableResult() {
			return t
		}
		return nil
	}

	return nil
}

// close refuses further tasks, cancels the running task and waits for it.
func (r *taskRunner) close() {
	r.mu.Lock()
	r.closed = true
	running := r.runningLocked()
	r.mu.Unlock()

	if running != nil {
		running.cancel()
		<-running.done
	}
}

// appendBounded appends item to a list of at most limit items. If the list is full, it drops the oldest item.
func appendBounded[T any](list []T, item T, limit int) []T {
	if len(list) >= limit {
		list = slices.Delete(list, 0, 1)
	}

	return append(list, item)
}
