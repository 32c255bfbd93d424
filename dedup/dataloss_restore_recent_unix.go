//go:build unix

package dedup

import (
	"runtime"
	"syscall"
	"unsafe"
)

// newRing returns an empty ring that lives as long as its owner. It lies outside Go's heap, which the garbage collector
// lets grow to a multiple of what it holds. There the ring would raise a replica's peak memory by up to 4 MB.
func newRing(owner *recentRecords) *recentRing {
	const size = int(unsafe.Sizeof(recentRing{}))

	memory, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return new(recentRing)
	}

	unmap := func(memory []byte) {
		_ = syscall.Munmap(memory) //nolint:errcheck // fails only for memory that is not mapped
	}
	runtime.AddCleanup(owner, unmap, memory)

	return (*recentRing)(unsafe.Pointer(&memory[0]))
}
