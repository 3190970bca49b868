package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/simulations/process"
)

// calls are the kernel's counts for brokers. Unlike CPU time, they hardly depend on the machine's speed.
type calls struct {
	reads, writes int64 // system calls, on sockets and files
	switches      int64 // context switches of the threads that still run
}

func callsOf(brokers []*process.Broker) (sum calls) {
	for _, b := range brokers {
		dir := fmt.Sprint("/proc/", b.PID())
		sum.reads += sumFields(dir+"/io", "syscr")
		sum.writes += sumFields(dir+"/io", "syscw")
		threads, _ := filepath.Glob(dir + "/task/*/status")
		for _, status := range threads {
			sum.switches += sumFields(status, "ctxt_switches")
		}
	}
	return sum
}

// sumFields adds the values of the "name: value" lines whose name has a suffix.
func sumFields(file, suffix string) (sum int64) {
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		if strings.HasSuffix(name, suffix) {
			n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			sum += n
		}
	}
	return sum
}

// perRecord returns the counts since an earlier reading.
func (c calls) perRecord(before calls, records float64) sample {
	return sample{
		"reads/record":    float64(c.reads-before.reads) / records,
		"writes/record":   float64(c.writes-before.writes) / records,
		"switches/record": float64(c.switches-before.switches) / records,
	}
}
