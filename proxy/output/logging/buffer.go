// Package logging keeps a log that nobody reads from holding up the process.
package logging

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"rabbitonce/proxy/wait"
)

const (
	// capacity is how many bytes of lines may wait. docs/5-reference/logs.md states it.
	capacity = 1 << 20
	// afterOverflow is how many of them are kept when there are more, so that a slow reader gets few gaps.
	afterOverflow = capacity * 3 / 4
	// lastBytes is how many of them are kept at exit, if the reader is too slow for all.
	lastBytes = 4 << 10

	// handOverTime is how long a line is waited for while the reader keeps up. So a crash does not lose the lines before it.
	handOverTime = time.Millisecond
	// flushTime is how long Flush waits for all lines, and then again for the last.
	flushTime = time.Second
)

// Buffer passes lines on to a writer that may block or fail. When it is full, it drops the oldest lines, and later
// logs their number in their place. It is safe for concurrent use.
//
// A goroutine runs only while lines wait. Nothing can interrupt its write, so it may outlast Flush.
type Buffer struct {
	out    io.Writer
	report slog.Handler

	mu      sync.Mutex
	lines   [][]byte      // oldest first
	size    int           // of lines, in bytes
	dropped int           // lines before the first of lines, not yet reported
	drained chan struct{} // closed when the goroutine ends; nil while none runs
}

// NewBuffer returns an empty Buffer. report must write straight to out. It gets the number of dropped lines, whatever its level.
func NewBuffer(out io.Writer, report slog.Handler) *Buffer { return &Buffer{out: out, report: report} }

// Write takes one whole line, and never fails.
func (b *Buffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	b.lines = append(b.lines, bytes.Clone(line))
	b.size += len(line)
	if b.size > capacity {
		b.dropDownToLocked(afterOverflow)
	}

	readerKeepsUp := b.drained == nil
	if readerKeepsUp {
		b.drained = make(chan struct{})
		go b.drain()
	}
	b.mu.Unlock()

	if readerKeepsUp {
		b.awaitDrained(handOverTime)
	}
	return len(line), nil
}

// Flush waits a limited time for the lines to be written. Call it before the process exits.
func (b *Buffer) Flush() {
	b.awaitDrained(flushTime)

	b.mu.Lock()
	b.dropDownToLocked(lastBytes)
	b.mu.Unlock()

	b.awaitDrained(flushTime)
}

func (b *Buffer) awaitDrained(limit time.Duration) {
	b.mu.Lock()
	drained := b.drained
	b.mu.Unlock()

	if drained == nil {
		return
	}

	wait.AtMost(limit, drained)
}

// drain writes lines until none is left. Each has a write of its own, so that other writers to a pipe do not split it.
func (b *Buffer) drain() {
	for {
		line, droppedBefore, found := b.next()
		if !found {
			return
		}

		if err := b.reportDropped(droppedBefore); err != nil {
			b.addDropped(droppedBefore)
		}
		if _, err := b.out.Write(line); err != nil {
			b.addDropped(1)
		}
	}
}

// next takes the oldest line. If there is none, the goroutine counts as ended.
func (b *Buffer) next() (line []byte, droppedBefore int, found bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if len(b.lines) == 0 {
		close(b.drained)
		b.drained = nil
		b.lines = nil
		return nil, 0, false
	}

	droppedBefore = b.dropped
	b.dropped = 0
	return b.popLocked(), droppedBefore, true
}

func (b *Buffer) reportDropped(lines int) error {
	if lines == 0 {
		return nil
	}

	record := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped", 0)
	record.Add("lines", lines, "hint", "standard error was blocked or closed: check the program that collects the log")
	return b.report.Handle(context.Background(), record)
}

func (b *Buffer) addDropped(lines int) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.dropped += lines
}

// dropDownToLocked drops the oldest lines until the rest fit into size. It always keeps the newest.
func (b *Buffer) dropDownToLocked(size int) {
	for b.size > size && len(b.lines) > 1 {
		b.popLocked()
		b.dropped++
	}
}

func (b *Buffer) popLocked() []byte {
	line := b.lines[0]
	b.lines[0] = nil // lets the garbage collector free it
	b.lines = b.lines[1:]
	b.size -= len(line)
	return line
}
