package link

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
)

// lane is one partition of a pair of topics.
type lane struct {
	pair *pair
	logpair.Logs
}

func logsOf(lanes []*lane) (out []*logpair.Logs) {
	for _, n := range lanes {
		out = append(out, &n.Logs)
	}
	return out
}

func (n *lane) item(state State, format string, args ...any) Item {
	return item(KindRecords, n.pair.name).with(state, "partition %d: "+format,
		append([]any{n.SourceLog.Partition}, args...)...)
}

// problem is pending if the error is transient.
func (n *lane) problem(err error) Item {
	return item(KindRecords, n.pair.name).orFailed(fmt.Errorf("partition %d: %w", n.SourceLog.Partition, err))
}

func stateOf(err error) State {
	if clusterapi.Transient(err) {
		return Pending
	}
	return Failed
}

// lanes lists the offsets of every source partition. It reads the target first, so that a concurrent copy never makes
// the target seem ahead. A partition that the target lacks has no log there, and the offsets 0.
func (r route) lanes(ctx context.Context, pairs []*pair) (out []*lane) {
	targetBounds := r.target.Bounds(ctx, targets(pairs))
	sourceBounds := r.source.Bounds(ctx, sources(pairs))
	for _, p := range pairs {
		for i := range int32(len(p.source.Leaders)) {
			n := &lane{pair: p}
			n.SourceLog = clusterapi.Log{Cluster: r.source, Topic: p.source, Partition: i}
			n.Source = sourceBounds[n.SourceLog.Key()]
			if p.target != nil && int(i) < len(p.target.Leaders) {
				n.TargetLog = clusterapi.Log{Cluster: r.target, Topic: p.target, Partition: i}
				n.Target = targetBounds[n.TargetLog.Key()]
			}
			n.Err = n.Source.Err
			if n.Err == nil {
				n.Err = n.Target.Err
			}
			out = append(out, n)
		}
	}
	return out
}

func targets(pairs []*pair) (out []*clusterapi.Topic) {
	for _, p := range pairs {
		if p.target != nil {
			out = append(out, p.target)
		}
	}
	return out
}

func sources(pairs []*pair) (out []*clusterapi.Topic) {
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
