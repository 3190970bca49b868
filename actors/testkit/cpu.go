package testkit

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// LimitCPU runs f, and fails the test if the calling goroutine used more CPU time than limit. Time spent waiting for a
// CPU does not count. It tells linear from quadratic work where no operation can be counted.
func LimitCPU(t testing.TB, what string, limit time.Duration, f func()) {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := threadCPUTime(t)
	f()
	if used := threadCPUTime(t) - before; used > limit {
		t.Errorf("%s used %v of CPU time, want at most %v", what, used, limit)
	}
}

func threadCPUTime(t testing.TB) time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now); err != nil {
		t.Fatal(err)
	}
	return time.Duration(now.Nano())
}
