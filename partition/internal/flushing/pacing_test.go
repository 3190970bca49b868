package flushing

import (
	"container/heap"
	"math/rand/v2"
	"testing"
	"time"
)

// timeline runs a Plan against a modelled disk, in virtual time.
type timeline struct {
	plan    Plan[*fakeFlush]
	rng     *rand.Rand
	now     time.Duration
	events  events
	latency time.Duration // of a frame or a sync, on average
	timer   bool

	frames, syncs, acked int
	onAck                func()
}

type event struct {
	at time.Duration
	do func()
}

type events []event

func (e events) Len() int           { return len(e) }
func (e events) Less(i, j int) bool { return e[i].at < e[j].at }
func (e events) Swap(i, j int)      { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)        { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

func newTimeline(interval, latency time.Duration) *timeline {
	l := &timeline{rng: rand.New(rand.NewPCG(1, 2)), latency: latency, onAck: func() {}}
	l.plan.Interval = interval
	l.plan.Use(&fakeJournal{room: 1 << 60})
	return l
}

// after runs do after about d.
func (l *timeline) after(d time.Duration, do func()) {
	heap.Push(&l.events, event{l.now + d/2 + time.Duration(l.rng.Int64N(int64(d))), do})
}

func (l *timeline) begin(w Work[*fakeFlush]) {
	if w.Way == Frame {
		l.frames++
	} else {
		l.syncs++
	}
	began := l.now
	l.after(l.latency, func() {
		for _, f := range w.Logs {
			f.framed = w.Way == Frame
		}
		l.plan.Ended(l.now, w, l.now-began, Done, func(*fakeFlush) { l.acked++; l.onAck() })
	})
}

// run resets the counts and lets time pass.
func (l *timeline) run(span time.Duration) *timeline {
	l.frames, l.syncs, l.acked = 0, 0, 0
	for end := l.now + span; len(l.events) > 0 && l.events[0].at < end; {
		e := heap.Pop(&l.events).(event)
		l.now = e.at
		e.do()
		l.plan.Next(l.now, l.begin)
		if at, held := l.plan.HeldUntil(); held && !l.timer {
			l.timer = true
			heap.Push(&l.events, event{at, func() { l.timer = false }})
		}
	}
	return l
}

// atRate adds flushes regardless of responses, while *gap is positive.
func (l *timeline) atRate(gap *time.Duration, kib int64) *timeline {
	if *gap > 0 {
		l.after(*gap, func() { l.plan.Add(&fakeFlush{kib: kib}); l.atRate(gap, kib) })
	}
	return l
}

// waiting adds producers that each wait for a response before they send again.
func (l *timeline) waiting(producers int) *timeline {
	l.onAck = func() { l.after(l.latency/3, func() { l.plan.Add(&fakeFlush{kib: 1}) }) }
	for range producers {
		l.onAck()
	}
	return l
}

var diskLatencies = []time.Duration{60 * time.Microsecond, 400 * time.Microsecond, 1200 * time.Microsecond}

func TestPacingSavesWritesOfProducersThatSendAtTheirOwnRate(t *testing.T) {
	for _, latency := range diskLatencies {
		gap := latency / 4
		off := newTimeline(0, latency).atRate(&gap, 1).run(5 * time.Second)
		on := newTimeline(-1, latency).atRate(&gap, 1).run(5 * time.Second)
		if 2*on.frames > off.frames || 100*on.acked < 99*off.acked {
			t.Errorf("latency %v: %d frames for %d flushes, and without pacing %d for %d",
				latency, on.frames, on.acked, off.frames, off.acked)
		}
	}
}

func TestPacingKeepsTheThroughputOfProducersThatWait(t *testing.T) {
	for _, latency := range diskLatencies {
		for _, producers := range []int{1, 2, 16} {
			off := newTimeline(0, latency).waiting(producers).run(10 * time.Second)
			on := newTimeline(-1, latency).waiting(producers).run(10 * time.Second)
			if 100*on.acked < 97*off.acked {
				t.Errorf("latency %v, %d producers: %d flushes, not %d", latency, producers, on.acked, off.acked)
			}
		}
	}
}

func TestPacingEndsWhenTheLoadChanges(t *testing.T) {
	const latency = 400 * time.Microsecond
	for name, change := range map[string]func(l *timeline, gap *time.Duration){
		"a light load":        func(_ *timeline, gap *time.Duration) { *gap = 10 * latency },
		"producers that wait": func(l *timeline, gap *time.Duration) { *gap = 0; l.waiting(4) },
	} {
		gap := latency / 4
		l := newTimeline(-1, latency).atRate(&gap, 1).run(8 * time.Second)
		if !l.plan.pacing.paced {
			t.Fatal("a busy journal is not paced")
		}
		change(l, &gap)
		if l.run(trialPauseMax + time.Second).plan.pacing.paced {
			t.Errorf("%s: still paced", name)
		}
	}
}

// A disk at its throughput limit must not get large commits twice, and a disk that has recovered must again.
func TestLargeCommitsAvoidASlowJournal(t *testing.T) {
	gap := 10 * time.Millisecond
	l := newTimeline(-1, 10*time.Millisecond).atRate(&gap, 100).run(time.Second)
	l.run(10 * time.Second)
	if 20*l.frames > l.syncs {
		t.Errorf("on a slow disk: %d frames and %d syncs", l.frames, l.syncs)
	}
	l.latency = time.Millisecond
	l.run(15 * time.Second).run(time.Second)
	if l.syncs > 0 || l.frames == 0 {
		t.Errorf("on a fast disk: %d frames and %d syncs", l.frames, l.syncs)
	}
}
