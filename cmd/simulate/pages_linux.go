package main

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// useHugePages has the kernel give the heap large pages where it does so only on request. A world is many small things all over its memory, and in a virtual
// machine each page that the processor has to look up is dear. The advice stays with the addresses when Go uses them again.
func useHugePages() {
	_ = unix.Madvise(make([]byte, 512<<20), unix.MADV_HUGEPAGE)
	runtime.GC()
}
