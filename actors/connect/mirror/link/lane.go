package link

import (
	"context"
	"fmt"
)

// logPair is a partition on both clusters, with its offsets at one time.
type logPair struct {
	from, to log
	// Invariant: the target's were read first, so a concurrent copy never makes it seem ahead.
	source, target bounds
	err            error // why the offsets are unknown
}

// lane is one partition of a pair of topics.
type lane struct {
	pair *pair
	logPair
}

func logsOf(lanes []*lane) (out []*logPair) {
	for _, n := range lanes {
		out = append(out, &n.logPair)
	}
	return out
}

func (n *lane) item(state State, format string, args ...any) Item {
	return item(KindRecords, n.pair.name).with(state, "partition %d: "+format,
		append([]any{n.from.partition}, args...)...)
}

// problem is pending if the error is transient.
func (n *lane) problem(err error) Item {
	return item(KindRecords, n.pair.name).orFailed(fmt.Errorf("partition %d: %w", n.from.partition, err))
}

func stateOf(err error) State {
	if transient(err) {
		return Pending
	}
	return Failed
}

// lanes lists the offsets of every source partition. It reads the target first, so that a concurrent copy never makes
// the target seem ahead. A partition that the target lacks has no log there, and the offsets 0.
func (r route) lanes(ctx context.Context, pairs []*pair) (out []*lane) {
	targetBounds := r.target.bounds(ctx, targets(pairs))
	sourceBounds := r.source.bounds(ctx, sources(pairs))
	for _, p := range pairs {
		for i := range int32(len(p.source.leaders)) {
			n := &lane{pair: p}
			n.from = log{r.source, p.source, i}
			n.source = sourceBounds[n.from.key()]
			if p.target != nil && int(i) < len(p.target.leaders) {
				n.to = log{r.target, p.target, i}
				n.target = targetBounds[n.to.key()]
			}
			n.err = n.source.err
			if n.err == nil {
				n.err = n.target.err
			}
			out = append(out, n)
		}
	}
	return out
}

func targets(pairs []*pair) (out []*topic) {
	for _, p := range pairs {
		if p.target != nil {
			out = append(out, p.target)
		}
	}
	return out
}

func sources(pairs []*pair) (out []*topic) {
	for _, p := range pairs {
		out = append(out, p.source)
	}
	return out
}

func namesOf(pairs []*pair) []string {
	out := []string{}
	for _, p := range pairs {
		out = append(out, p.name)
	}
	return out
}
