package testkit

import (
	"errors"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestBlockHasOneOwnerAndNoBusyPort(t *testing.T) {
	from := Ports(t, 8)
	pool := Pool{From: from, To: from + 8, BlockSize: 4}
	server, err := net.Listen("tcp", Loopback(from+3))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Close() }()

	for range 10 {
		first, release, err := pool.Claim()
		if err != nil || first != from+5 {
			t.Fatalf("got port %d, %v; want %d", first, err, from+5)
		}
		if second, _, err := pool.Claim(); err == nil {
			t.Fatalf("got port %d from an exhausted pool", second)
		}
		if err := release(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReservationsDoNotOverlap(t *testing.T) {
	taken := map[int]bool{}
	for _, n := range []int{1, 3, 3, 4, 31, 31, 32, 127} {
		first := Ports(t, n)
		for port := first; port < first+n; port++ {
			if taken[port] {
				t.Fatalf("port %d was reserved twice", port)
			}
			taken[port] = true
		}
	}
	if _, _, err := Claim(128); err == nil {
		t.Error("reserved more ports than a block has")
	}
}

func TestPollEndsWithSuccessOrTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		Until(t, "a second has passed", func() bool { return time.Since(start) >= time.Second })
		if took := time.Since(start); took < time.Second || took > 1100*time.Millisecond {
			t.Errorf("waited %v for an event after 1s", took)
		}
		cause := errors.New("no leader")
		if err := Poll(time.Minute, func() error { return cause }); !errors.Is(err, cause) {
			t.Errorf("got %v, want %v", err, cause)
		}
	})
}

func TestProcessPortsSurviveGarbageCollection(t *testing.T) {
	first := ProcessPorts(1)
	for range 5 {
		runtime.GC()
	}
	if canBind(first - 1) {
		t.Error("the block was released")
	}
}

type errorCounter struct {
	testing.TB
	errors int
}

func (c *errorCounter) Errorf(string, ...any) { c.errors++ }

func TestLimitCPUCountsWorkButNotWaiting(t *testing.T) {
	const limit = 50 * time.Millisecond
	LimitCPU(t, "sleeping", limit, func() { time.Sleep(2 * limit) })
	counter := &errorCounter{TB: t}
	LimitCPU(counter, "spinning", limit, func() {
		for end := threadCPUTime(t) + limit; threadCPUTime(t) <= end; {
		}
	})
	if counter.errors != 1 {
		t.Errorf("%d errors for work above the limit", counter.errors)
	}
}
