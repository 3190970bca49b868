package osenv

import (
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// shortTimer is the duration below which a delay of a millisecond matters.
const shortTimer = 1500 * time.Microsecond

// wakeTimer is a timerfd in the runtime's poller. Nothing reads it: its expiry only ends the poller's wait.
var wakeTimer = sync.OnceValues(func() (file *os.File, fd int) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, -1
	}
	return os.NewFile(uintptr(fd), "timerfd"), fd
})

// wakeAfter makes a short timer that was just set fire on time. An idle Go process waits in epoll for whole
// milliseconds. This is best effort: a later call replaces an earlier one, whose timer then has the usual precision.
func wakeAfter(d time.Duration) {
	if d <= 0 || d >= shortTimer {
		return
	}
	if file, fd := wakeTimer(); file != nil {
		_ = unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
	}
}
