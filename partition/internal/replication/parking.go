package replication

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
)

// All followers of one leader node share a window of unsettled bytes. On a node with several log directories, those on
// a hung disk would fill it and starve the others. So the puller parks a follower that settles nothing: its bytes leave
// the window, and it gets no more until it has settled them.

const (
	// parkAfter is how long a follower may hold a part of a crowded window without settling any of it.
	parkAfter = 200 * time.Millisecond
	// parkedWindows bounds the bytes of parked followers, in windows. Beyond it the others wait.
	parkedWindows = 2
)

// parkingDue is the timer of a stream with a crowded window.
type parkingDue struct{ node protocol.NodeID }

// watchWindow sets the timer if the window has no room for lagging replicas.
func (p *puller) watchWindow(ctx *actors.Context, s *stream) {
	if p.SeveralDirs && !s.watched && s.window.Unsettled() >= window.BehindBytesMax {
		s.watched = true
		ctx.After(parkAfter, parkingDue{s.node})
	}
}

// parkIdle parks the followers that have had unsettled bytes since the previous call, and have settled none. It does so
// only if some follower waits for records, and so would gain.
func (p *puller) parkIdle(s *stream) {
	s.watched = false
	stuck, starved := map[protocol.TopicPartition]*followed{}, false
	for tp, f := range p.followed { // in no order
		if f.leader != s.node || f.paused {
			continue
		}
		starved = starved || len(f.unsettled) == 0
		if len(f.unsettled) > 0 && f.idle {
			stuck[tp] = f
		}
		f.idle = len(f.unsettled) > 0
	}
	for _, tp := range slices.SortedFunc(maps.Keys(stuck), protocol.TopicPartition.Compare) {
		if !starved || s.parkedBytes >= parkedWindows*s.window.UnsettledMax() {
			return
		}
		s.park(stuck[tp])
	}
}

func (s *stream) park(f *followed) {
	invariant.Sometimes("partition: a follower is parked", true)
	for _, b := range f.unsettled {
		f.parkedBytes += b.bytes
	}
	s.parkedBytes += f.parkedBytes
	s.settle(f, math.MaxInt64)
	f.paused = true
	s.news = append(s.news, protocol.PullPosition{Partition: f.at.Partition, Gone: true})
}

// forgetParking leaves a parked follower paused, so that only its next Follow resumes it.
func (s *stream) forgetParking(f *followed) {
	s.parkedBytes -= f.parkedBytes
	f.parkedBytes = 0
}

// resumeIfSettled has the leader continue where a parked follower ends.
func (s *stream) resumeIfSettled(f *followed, settled int64) {
	if f.parkedBytes == 0 || settled < f.at.End {
		return
	}
	s.forgetParking(f)
	f.paused, f.namedIn = false, s.window.Next()
	s.news = append(s.news, f.at)
}
