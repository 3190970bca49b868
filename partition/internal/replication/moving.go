package replication

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// What goes at once to replicas that move is a piece of a second's bytes, and no less than MovePiece: what producers wait for comes behind it, on the link and on the disk.
const (
	MovePiece           = 256 << 10
	movePiecesPerSecond = 32
)

// moveDue says that the next piece may go.
type moveDue struct{ session *feedSession }

// Unhurried are the replicas that are to take the place of others, in a partition where all those are in sync: nothing is at risk while they copy.
func Unhurried(p *protocol.HostedPartition) []protocol.NodeID {
	lags := func(n protocol.NodeID) bool { return !slices.Contains(p.ISR, n) && !slices.Contains(p.Adding, n) }
	if len(p.Adding) > len(p.Removing) || slices.ContainsFunc(p.Replicas, lags) {
		return nil
	}
	return p.Adding
}

// setMovesAside has those of the followers that are behind go at replica.move.rate that need not hurry, unless a throttle of KIP-73 names them. As much as
// producers write meanwhile does not wait, so a move ends whatever the rate is.
func (f *feeder) setMovesAside(s *feedSession) {
	_, throttles := f.throttle.On()
	s.behind.waiting = slices.DeleteFunc(s.behind.waiting, func(p *fed) bool {
		h := f.table.Get(p.at.Partition)
		moves := h != nil && slices.Contains(h.View().Unhurried, s.node) && f.credit(p) < behindBytesMax &&
			!(throttles && f.throttle.names(p.at.Partition, leaderThrottled, f.node))
		if moves {
			s.moving.waiting = append(s.moving.waiting, p)
		}
		return moves
	})
}

// credit is how many bytes more producers have written than a follower was sent, since it began to follow.
func (f *feeder) credit(p *fed) int64 {
	if h := f.table.Get(p.at.Partition); h != nil {
		return max(0, h.Traffic().BytesIn.Load()-p.written)
	}
	return 0
}

// readMoves reads the next piece, if it is due.
func (f *feeder) readMoves(ctx *actors.Context, s *feedSession) {
	if !s.moveRests && len(s.moving.waiting) > 0 {
		piece := min(max(MovePiece, f.moveRate()/movePiecesPerSecond), behindBytesMax)
		f.read(ctx, s, &s.moving, min(s.window.BehindRoom(), int(piece)))
	}
}

// paceMoves takes what was read for followers that are behind off their credit. After a piece the next waits for as long as the rest takes at the rate.
func (f *feeder) paceMoves(ctx *actors.Context, read *readOut) {
	s, bytes := read.session, int64(0)
	for i := range read.parts {
		p, n := read.of[i], int64(len(read.parts[i].Batches))
		free := min(n, f.credit(p))
		p.written += free
		bytes += n - free
	}
	if read.queue == &s.moving && bytes > 0 {
		s.moveRests = true
		ctx.After(time.Duration(bytes*int64(time.Second)/f.moveRate()), moveDue{s})
	}
}

// resumeMoves ends the pause. Who waited is looked at again: it may have to hurry by now.
func (s *feedSession) resumeMoves() {
	s.behind.waiting, s.moving.waiting, s.moveRests = append(s.moving.waiting, s.behind.waiting...), nil, false
}
