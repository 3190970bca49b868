package window

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	near = 200 * time.Microsecond
	far  = 40 * time.Millisecond
)

func TestFaultsNeverCauseAGapAStallOrExcessMemory(t *testing.T) {
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, seed, 0)
			oneOf := func(values ...int) int { return values[m.rng.IntN(len(values))] }
			for range 4 {
				m.roundTrip = near * time.Duration(oneOf(1, 10, 200, 1000))
				m.linkRate = oneOf(1e7, 1e8, 2e9)
				m.diskRate = oneOf(0, 1e7, 1e9)
				m.produceRate = oneOf(0, 1e5, 1e7, 1e9)
				m.lagging = oneOf(0, 1) == 1
				m.faults = float64(oneOf(0, 1, 10)) / 1000
				m.run(3 * time.Second)
			}
			m.faults, m.produceRate, m.linkRate, m.diskRate = 0, 0, 1e9, 1e9
			m.produced = min(m.produced, max(m.sent, m.received)+1e7)
			for end := m.now + 2*RequestWait; m.stored < m.produced; m.run(time.Second) {
				if m.now > end {
					t.Fatalf("stalled at %d of %d bytes", m.stored, m.produced)
				}
			}
		})
	}
}

func TestABurstOfSmallBatchesNeverWaitsForARequest(t *testing.T) {
	for _, roundTrip := range []time.Duration{2 * time.Millisecond, far, 5 * far} {
		m := newModel(t, 1, roundTrip)
		m.produceRate = 1e5
		m.run(3 * time.Second)
		m.produceRate = 0
		m.run(time.Second)
		m.produceRate = 1e6
		if got := m.run(time.Second); got.longestWait > intervalMin+roundTrip/32 {
			t.Errorf("round trip %v: %+v", roundTrip, got)
		}
	}
}

func TestTheWindowFillsTheLinkWithoutALongQueue(t *testing.T) {
	for _, lagging := range []bool{false, true} {
		for _, rate := range []int{1e7, 1e8, 4e8} {
			m := newModel(t, 1, far)
			m.linkRate, m.lagging, m.produceRate = rate, lagging, 2*rate
			m.run(20 * time.Second)
			allowance := 2 * ResponseBytesMax
			if lagging {
				allowance = windowBytesMin
			}
			queueMax := 3*far + time.Duration(allowance)*time.Second/time.Duration(rate)
			if got := m.run(10 * time.Second); got.bytes < 9*rate || got.longestQueue > queueMax {
				t.Errorf("%d bytes/s, lagging %t: %+v", rate, lagging, got)
			}
		}
	}
}

func TestASaturatedSlowLinkKeepsItsSession(t *testing.T) {
	m := newModel(t, 1, far)
	m.linkRate, m.produceRate = 3e5, 1e5
	m.run(time.Second)
	m.produceRate = 1e7
	if got := m.run(3 * time.Minute); m.session != 1 || got.mostOutstanding == 1 {
		t.Errorf("session %d: %+v", m.session, got)
	}
}

func TestALaggingReplicaKeepsItsDiskBusyWithAShortQueue(t *testing.T) {
	m := newModel(t, 1, far)
	m.lagging, m.produceRate, m.diskRate = true, 1e9, 2e8
	m.run(3 * time.Second)
	if got := m.run(10 * time.Second); got.bytes < 9*m.diskRate || got.mostUnsettled > 2*BehindBytesMax {
		t.Errorf("%+v", got)
	}
}

func TestReplicationResumesAtOnceAfterAStalledDisk(t *testing.T) {
	for _, lagging := range []bool{false, true} {
		m := newModel(t, 1, far)
		m.lagging, m.produceRate = lagging, 1e8
		m.run(time.Second)
		m.diskRate = 0
		m.run(2 * time.Second)
		m.diskRate = 1e9
		if got := m.run(2 * far); got.bytes == 0 {
			t.Errorf("lagging %t: %+v", lagging, got)
		}
	}
}

func TestTheDepthFollowsTheRoundTripTime(t *testing.T) {
	m := newModel(t, 1, near)
	m.produceRate = 1e6
	for _, roundTrip := range []time.Duration{near, far, near} {
		m.roundTrip = roundTrip
		m.run(3 * periodMin)
		if got := m.run(time.Second); (got.mostOutstanding == 1) != (roundTrip == near) {
			t.Errorf("round trip %v: %+v", roundTrip, got)
		}
	}
	m.produceRate = 0
	if got := m.run(20 * RequestWait); got.requestsSent > 25 {
		t.Errorf("idle: %+v", got)
	}
}

func TestAnIdleLeaderAlwaysHasARequest(t *testing.T) {
	m := newModel(t, 1, far)
	m.produceRate = 1e6
	m.run(time.Second)
	m.produceRate = 0
	m.run(time.Second)
	if got := m.run(6 * RequestWait); got.starved > 0 || got.requestsSent > 7*depthMax {
		t.Errorf("%+v", got)
	}
}

func TestALeaderThatIgnoresCreditsGetsOneRequestAtATime(t *testing.T) {
	m := newModel(t, 1, far)
	m.noCredits, m.produceRate = true, 1e6
	if got := m.run(5 * time.Second); got.mostOutstanding != 1 || got.bytes == 0 {
		t.Errorf("%+v", got)
	}
}

func TestAnInvalidCreditLeavesTheRequestsBounded(t *testing.T) {
	for _, n := range []int{math.MinInt, -1, math.MaxInt} {
		var l Leader
		credit := protocol.PullCredit{Depth: n, Interval: time.Duration(n), Outstanding: n, Bytes: n}
		for range 2 * depthMax {
			l.Requested(1, &protocol.PullRecords{MaxBytes: n, Credit: credit})
			for l.Surplus() {
				l.Respond(1, Load{})
			}
		}
		if l.Waiting() < 1 || l.Waiting() > depthMax {
			t.Errorf("%+v: %d requests wait", credit, l.Waiting())
		}
	}
}
