package diagnose

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// survey is what all checks start from. They run concurrently, and must not modify it.
type survey struct {
	client  *admin.Client
	cluster admin.Cluster
	// conflict is set if the addresses belong to several clusters. Nothing else is known then.
	conflict identities

	unreachable map[int32]error // why each unfenced node does not respond; nil if it does
	gone        []int32         // the unreachable and the fenced nodes

	isolated []int32 // the fenced nodes that respond to this client

	running []int32                          // the unreachable nodes that the controller is in contact with
	led     map[int32][]admin.TopicPartition // by leader; read only if there are such nodes

	reported    admin.ConditionReport
	reportedErr error

	skipSubscriptions bool // describing all groups is too expensive for the diagnosis of one
}

type description struct {
	cluster  admin.Cluster
	received time.Time
}

// newSurvey finds the nodes that respond. A frozen node takes 2 s of the time; later requests do not wait for it.
func newSurvey(ctx context.Context, c *admin.Client) (*survey, error) {
	began := time.Now()
	first, cancel := withShare(ctx, 0.85)
	defer cancel()
	identified := begin(first, func(ctx context.Context) (identities, error) { return identify(ctx, c), nil })
	described := begin(first, func(ctx context.Context) (description, error) {
		cluster, err := c.DescribeCluster(ctx)
		return description{cluster, time.Now()}, err
	})
	reported := begin(first, c.DescribeConditions)
	s := &survey{client: c}
	ids, _ := identified.wait()
	if len(ids) > 1 {
		s.conflict = ids
		return s, nil
	}
	d, err := described.wait()
	if err != nil {
		return nil, err
	}
	s.cluster = d.cluster
	s.findGone(ctx)
	s.findRunning(ctx, began, d.received)
	s.reported, s.reportedErr = reported.wait()
	return s, nil
}

// fencedWait bounds the wait for a fenced node, which is most often down.
const fencedWait = 400 * time.Millisecond

// findGone connects to each node. The metadata cannot tell: without a majority of the voters no node is fenced.
func (s *survey) findGone(ctx context.Context) {
	ctx, cancel := withShare(ctx, 0.5)
	defer cancel()
	brief, cancelBrief := context.WithTimeout(ctx, fencedWait)
	defer cancelBrief()
	tries := map[int32]*pending[struct{}]{}
	for _, n := range s.cluster.Nodes {
		if n.State == admin.NodeFenced {
			tries[n.ID] = s.tryNode(brief, n.Address)
		} else {
			tries[n.ID] = s.tryNode(ctx, n.Address)
		}
	}
	s.unreachable, s.gone, s.isolated = map[int32]error{}, nil, nil
	for _, n := range s.cluster.Nodes {
		_, err := tries[n.ID].wait()
		successor := func(m admin.Node) bool { return m.Address == n.Address && m.State != admin.NodeFenced }
		if n.State != admin.NodeFenced {
			s.unreachable[n.ID] = err
		} else if err == nil && !slices.ContainsFunc(s.cluster.Nodes, successor) {
			s.isolated = append(s.isolated, n.ID)
		}
		if n.State == admin.NodeUnreachable {
			s.unreachable[n.ID] = cmp.Or(s.unreachable[n.ID], problem.ErrUnresponsive)
		}
		if n.State == admin.NodeFenced || s.unreachable[n.ID] != nil {
			s.gone = append(s.gone, n.ID)
		}
	}
}

// Requests that can wait for a disk, a log or a coordinator use a lane each. One that hangs then does not hold up
// others, which would blame nodes that work.
const (
	diskLane        = "disks"
	logLane         = "logs"
	coordinatorLane = "coordinators"
	groupLane       = "group"
)

func (s *survey) tryNode(ctx context.Context, addr string) *pending[struct{}] {
	return begin(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, s.client.Reachable(ctx, addr) })
}

// layout reads where the partitions are. If the controller does not list the reassignments, that is a finding.
func (s *survey) layout(ctx context.Context, h *Report) (admin.Layout, error) {
	moves := kmsg.NewPtrListPartitionReassignmentsResponse()
	controller := s.cluster.Info.Controller
	if controller >= 0 && !s.cluster.Info.Stale && !slices.Contains(s.gone, controller) { // else nothing moves
		bounded, cancel := withShare(ctx, 0.5)
		defer cancel()
		listed, err := begin(bounded, s.client.ListReassignments).wait()
		if err == nil {
			moves = listed
		} else if problem.Explain(err).Kind == problem.Auth {
			h.denied = err
		} else {
			h.unknownOn(controller, "moves", "cannot list the reassignments on "+nodeName(controller), err)
		}
	}
	return s.client.ReadLayout(ctx, nil, moves)
}
