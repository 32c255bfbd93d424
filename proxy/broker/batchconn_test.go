package broker

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
)

// batchPipe returns a batchConn and its other end, where each Read gets at most one write to the socket.
func batchPipe(t interface{ Cleanup(func()) }) (*batchConn, net.Conn) {
	near, far := net.Pipe()
	conn := newBatchConn(near)
	t.Cleanup(func() { _ = conn.Close() })
	_ = far.SetDeadline(time.Now().Add(10 * time.Second))
	return conn, far
}

func TestBatchConnSendsEveryByteInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var writes [][]byte
		random := rand.NewChaCha8([32]byte{})
		for _, size := range rapid.SliceOf(rapid.IntRange(0, 3*batchBytes)).Draw(t, "sizes") {
			p := make([]byte, size)
			_, _ = random.Read(p)
			writes = append(writes, p)
		}
		conn, far := batchPipe(t)
		go func() {
			for _, p := range writes {
				_, _ = conn.Write(p)
				for range len(p) % 4 { // meet the flusher at different points
					runtime.Gosched()
				}
			}
		}()
		want := bytes.Join(writes, nil)
		got := make([]byte, len(want))
		if n, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("other bytes arrived than were written: %d of %d (%v)", n, len(want), err)
		}
	})
}

func TestBatchConnJoinsWritesThatAreReady(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const writers = 200
	conn, far := batchPipe(t)
	for range writers {
		go func() { _, _ = conn.Write([]byte{1}) }()
	}
	batches := 0
	for missing := writers; missing > 0; batches++ {
		n, err := far.Read(make([]byte, missing))
		if err != nil {
			t.Fatal(err)
		}
		missing -= n
	}
	if batches > writers/4 {
		t.Errorf("%d writes went out in %d batches", writers, batches)
	}
}

func TestBatchConnDoesNotDelayALoneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, far := batchPipe(t)
		began := time.Now()
		_, _ = conn.Write([]byte{1})
		if _, err := far.Read(make([]byte, 1)); err != nil || time.Since(began) != 0 {
			t.Errorf("the read returned after %v (%v)", time.Since(began), err)
		}
	})
}

func TestBatchConnReportsAFailedBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, far := batchPipe(t)
		_ = far.Close()
		_, _ = conn.Write([]byte{1})
		synctest.Wait()
		if _, err := conn.Write([]byte{2}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("the next write returned %v", err)
		}
	})
}

func TestBatchConnSendsTheLastWriteBeforeItCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 20 {
			conn, far := batchPipe(t)
			go func() {
				_, _ = conn.Write([]byte("close-ok"))
				_ = conn.Close()
			}()
			if got, err := io.ReadAll(far); string(got) != "close-ok" {
				t.Fatalf("%q arrived (%v)", got, err)
			}
		}
	})
}

func TestBatchConnStallsWithItsSocketUntilClosed(t *testing.T) {
	conn, far := batchPipe(t)
	_, _ = conn.Write([]byte{1, 2})
	if _, err := far.Read(make([]byte, 1)); err != nil { // leaves the flusher in the middle of its write
		t.Fatal(err)
	}
	result := make(chan error)
	go func() {
		_, err := conn.Write([]byte{3})
		result <- err
	}()
	_ = conn.Close()
	if err := <-result; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the stalled write returned %v", err)
	}
}
