package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// PID is the id of the process, for a profiler.
func (b *Broker) PID() int { return b.cmd.Process.Pid }

// ExactCPU is CPU with the scheduler's resolution instead of ticks of 10 ms. It is 0 once the process is gone.
func (b *Broker) ExactCPU() time.Duration {
	const schedulerClock = 2 // CPUCLOCK_SCHED; the clock id is that of clock_getcpuclockid(3) on Linux
	var used unix.Timespec
	if err := unix.ClockGettime(int32(^b.PID()<<3|schedulerClock), &used); err != nil {
		return 0
	}
	return time.Duration(used.Nano())
}

// CompilerCPU is the CPU time of a JVM's running JIT compiler threads. It is 0 for other processes.
func (b *Broker) CompilerCPU() (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", b.PID()))
	for _, thread := range threads {
		if name, _ := os.ReadFile(filepath.Join(thread, "comm")); !strings.Contains(string(name), "CompilerThre") {
			continue
		}
		stat, _ := os.ReadFile(filepath.Join(thread, "schedstat"))
		running, _, _ := strings.Cut(string(stat), " ")
		nanoseconds, _ := strconv.ParseInt(running, 10, 64)
		sum += time.Duration(nanoseconds)
	}
	return sum
}
