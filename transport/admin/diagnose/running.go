package diagnose

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
)

// A node that this client cannot reach is either down, or running behind a client port that does not work. The
// metadata cannot tell which until the node is fenced. The controller's last contact with the node can.

const (
	// recentContact is the longest silence of a running member of the metadata quorum, in seconds.
	recentContact = 1.0
	// contactExpiry is the time after which the last contact with a node that has died is no longer recent.
	contactExpiry = 1250 * time.Millisecond
	// slowSurvey is the time that a frozen node takes. No survey waits longer for a contact to expire.
	slowSurvey = 2 * time.Second
)

// inContact returns the nodes that the active controller has just heard from, or nil if they include no majority of
// the voters.
func inContact(q admin.Quorum) (out []int32) {
	latest := math.Inf(1) // ages count from the latest contact, because this machine's clock may differ
	for _, m := range q.Members {
		if m.Heard != nil {
			latest = min(latest, *m.Heard)
		}
	}
	for _, m := range q.Members {
		if m.Heard != nil && *m.Heard-latest < recentContact {
			out = append(out, m.Node)
		}
	}
	voters := q.VoterIDs()
	silent := admin.WithoutNodes(voters, out)
	if !slices.Contains(out, q.Leader) || 2*len(silent) >= len(voters) {
		return nil
	}
	return out
}

// unreachableInContact returns the unfenced nodes that respond to the controller, but not to this client.
func (s *survey) unreachableInContact() []int32 {
	return slices.DeleteFunc(inContact(s.cluster.Quorum), func(id int32) bool { return s.unreachable[id] == nil })
}

// findRunning finds the unreachable nodes that are running. A node may have died just before the survey began, so the
// cluster is described again once that contact has expired, unless the first description was late enough.
func (s *survey) findRunning(ctx context.Context, began, described time.Time) {
	if len(s.unreachableInContact()) == 0 {
		return
	}
	ctx, cancel := withShare(ctx, 0.6)
	defer cancel()
	if wait := min(contactExpiry, slowSurvey-described.Sub(began)); wait > 0 {
		select {
		case <-time.After(time.Until(described.Add(wait))):
		case <-ctx.Done():
			return
		}
		cluster, err := begin(ctx, s.client.DescribeCluster).wait()
		if err != nil {
			return
		}
		s.cluster = cluster
		s.findGone(ctx)
	}
	s.running = s.unreachableInContact()
	if len(s.running) == 0 {
		return
	}
	s.cluster.Info.Stale = false // DescribeCluster counts unreachable voters as down
	l, _ := begin(ctx, func(ctx context.Context) (admin.Layout, error) {
		return s.client.ReadLayout(ctx, nil, kmsg.NewPtrListPartitionReassignmentsResponse())
	}).wait() // the check of the partitions reports a failure
	s.led = map[int32][]admin.TopicPartition{}
	for at, p := range l.Parts {
		s.led[p.Leader] = append(s.led[p.Leader], at)
	}
}

// down returns the nodes that are gone and not known to be running.
func (s *survey) down() []int32 { return admin.WithoutNodes(s.gone, s.running) }

// runningUnreachable is the finding about a running node that this client cannot reach.
func (s *survey) runningUnreachable(n admin.Node, why string) condition.Found {
	state := "is running"
	if led := s.led[n.ID]; len(led) > 0 {
		state += " and leads " + admin.PartitionNames(slices.Clone(led))
	}
	detail := fmt.Sprintf("%s, but its client address %s is unreachable from here: %s", state, n.Address, why)
	return condition.NodeUnreachable.OnNode(n.ID, detail).WithNext(clientPortAdvice(n.ID))
}

// runningFenced is the finding about a fenced node that responds to this client.
func runningFenced(n admin.Node) condition.Found {
	detail := "is fenced: it is running at " + n.Address + ", but the controller receives no heartbeats from it"
	return condition.NodeFenced.OnNode(n.ID, detail).WithNext("unless it is starting or stopping, check its log, " +
		"its metadata disk, and the network and firewall between the peer.listeners of the nodes")
}

func clientPortAdvice(node int32) string {
	return fmt.Sprintf("check the firewall, advertised.listeners, max.connections and the node's open file limit "+
		"(its log says \"too many open files\"); 'troupe cluster maintenance %d' moves its leaderships", node)
}

// unreachableLeaders reports the partitions whose leaders are running, but do not respond to this client.
func (t *topicFacts) unreachableLeaders(out *Reasons) {
	for _, id := range t.running {
		var led []int32
		for _, p := range t.parts {
			if p.Leader == id {
				led = append(led, p.Partition)
			}
		}
		if len(led) == 0 {
			continue
		}
		says := fmt.Sprintf("node %d is running and leads %s, but its client address %s is unreachable from here",
			id, t.some(led), t.addresses[id])
		out.report(condition.NodeUnreachable, StatusFail, says, clientPortAdvice(id),
			"the controller is in contact with it, so there is no failover",
			"clients that are already connected, or use another network path, may be unaffected")
	}
}
