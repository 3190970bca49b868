package main

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

// usage is elapsed time and CPU time: counters from readUsage, or the difference of two readings.
type usage struct {
	elapsed time.Duration
	brokers time.Duration
	clients time.Duration // this process
	idle    time.Duration // of all cores, including waits for I/O
	stolen  time.Duration // of all cores, by the hypervisor
}

// started is the origin of monotonic times.
var started = time.Now()

func readUsage(brokers []*process.Broker) usage {
	u := usage{elapsed: time.Since(started), brokers: cpuOf(brokers), clients: ownCPU()}
	text, _ := os.ReadFile("/proc/stat") // cpu user nice system idle iowait irq softirq steal
	if fields := strings.Fields(string(text)); len(fields) > 8 {
		ticks := func(i int) time.Duration {
			n, _ := strconv.ParseInt(fields[i], 10, 64)
			return time.Duration(n) * 10 * time.Millisecond
		}
		u.idle, u.stolen = ticks(4)+ticks(5), ticks(8)
	}
	return u
}

func (u usage) since(before usage) usage {
	return usage{u.elapsed - before.elapsed, u.brokers - before.brokers, u.clients - before.clients,
		u.idle - before.idle, u.stolen - before.stolen}
}

func (u usage) capacity() time.Duration { return u.elapsed * time.Duration(runtime.NumCPU()) }

// machine is the CPU time of everything but the clients. Unlike brokers, it includes the kernel's writeback threads.
// It is derived from idle time, which the kernel measures; busy time is only sampled.
func (u usage) machine() time.Duration { return max(0, u.capacity()-u.idle-u.stolen-u.clients) }

// cores converts CPU time to the average number of busy cores.
func (u usage) cores(cpu time.Duration) float64 { return cpu.Seconds() / u.elapsed.Seconds() }

// stolenPercent matters for tail latency: a hypervisor that enforces a CPU quota pauses the whole machine.
func (u usage) stolenPercent() float64 { return 100 * u.stolen.Seconds() / u.capacity().Seconds() }

func cpuOf(brokers []*process.Broker) (sum time.Duration) {
	for _, b := range brokers {
		sum += b.ExactCPU()
	}
	return sum
}

func compilerCPUOf(brokers []*process.Broker) (sum time.Duration) {
	for _, b := range brokers {
		sum += b.CompilerCPU()
	}
	return sum
}

func rssOf(brokers []*process.Broker) (sum int64) {
	for _, b := range brokers {
		sum += b.RSS()
	}
	return sum
}

// diskBusy is the time that block devices have had requests in flight, discards included.
func diskBusy() (sum time.Duration) {
	text, _ := os.ReadFile("/proc/diskstats")
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 12 {
			ms, _ := strconv.ParseInt(fields[12], 10, 64)
			sum += time.Duration(ms) * time.Millisecond
		}
	}
	return sum
}
