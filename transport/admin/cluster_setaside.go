package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// SetAsideCopy is a range of records that a broker has set aside, and that its partition is not known to have.
type SetAsideCopy struct {
	Node      int32  `json:"node"`
	Topic     string `json:"topic" doc:"the topic ID if the name is lost or hidden"`
	TopicID   string `json:"topic_id"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from_offset"`
	To        int64  `json:"to_offset" doc:"inclusive; -1 if the copy has not been read yet"`
	Bytes     int64  `json:"bytes"`
	Missing   bool   `json:"missing" doc:"the partition lacks the records; false: not compared with its leader yet"`
	Dir       string `json:"dir" doc:"the log directory"`
	Name      string `json:"name" doc:"in the log directory's set-aside folder"`
}

// Offsets is the range for people.
func (s SetAsideCopy) Offsets() string {
	if s.To < 0 {
		return "unknown"
	}
	return fmt.Sprintf("%d-%d", s.From, s.To)
}

func (s SetAsideCopy) String() string {
	return fmt.Sprintf("%s-%d offsets %s on node %d", s.Topic, s.Partition, s.Offsets(), s.Node)
}

// SetAsideReport is what the brokers know of possible data loss.
type SetAsideReport struct {
	Copies   []SetAsideCopy `json:"copies"`
	Rollback string         `json:"metadata_rollback,omitempty" doc:"the value of metadata.rollback.detected"`
	Missing  []MissingNode  `json:"missing_nodes,omitempty" doc:"nodes whose copies may be missing from the list"`
	Checked  int            `json:"checked_nodes" doc:"0 for Apache Kafka"`

	Elections []UncleanElection `json:"unclean_elections,omitempty" doc:"see 'troupe cluster accept-loss'"`
}

var errSetAsideUnsupported = &problem.Error{What: "set-aside records cannot be listed", Why: otherBrokers}

// ListSetAside asks all brokers but the skipped ones for their set-aside records of some topics, or of all. A topic is
// a name or an ID.
func (c *Client) ListSetAside(ctx context.Context, topics []string, skip ...int32) (SetAsideReport, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	cluster, _, err := c.describeBrokers(ctx)
	if err != nil {
		return SetAsideReport{}, err
	}
	brokers := slices.DeleteFunc(cluster.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool {
		return slices.Contains(skip, b.NodeID)
	})
	results, errs := make([]tagged.SetAsideResult, len(brokers)), make([]error, len(brokers))
	var wait sync.WaitGroup
	for i, b := range brokers {
		errs[i] = errors.New("the node is fenced")
		if !b.IsFenced {
			wait.Go(func() { results[i], errs[i] = c.askSetAside(ctx, b.NodeID, tagged.SetAsideQuery{}) })
		}
	}
	wait.Wait()
	out := SetAsideReport{Copies: []SetAsideCopy{}, Elections: mergeElections(results, topics)}
	for i, b := range brokers {
		switch {
		case errors.Is(errs[i], errSetAsideUnsupported):
		case errs[i] != nil:
			out.Missing = append(out.Missing, MissingNode{b.NodeID, problem.Explain(errs[i]).Error()})
		case results[i].OutOfTouch:
			out.Missing = append(out.Missing, MissingNode{b.NodeID, "the node cannot reach the controller"})
		default:
			out.Checked++
		}
		out.Rollback = cmp.Or(out.Rollback, results[i].Rollback)
		for _, s := range results[i].Copies {
			id := s.Partition.Topic.String()
			if len(topics) == 0 || slices.Contains(topics, s.TopicName) || slices.Contains(topics, id) {
				out.Copies = append(out.Copies, SetAsideCopy{
					b.NodeID, s.TopicName, id, s.Partition.Partition, s.From, s.End - 1,
					s.Bytes, s.Missing, s.Dir, s.Name,
				})
			}
		}
	}
	slices.SortStableFunc(out.Copies, func(a, b SetAsideCopy) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.From, b.From))
	})
	return out, nil
}

// Incomplete returns why the report may lack copies, or nil.
func (r SetAsideReport) Incomplete() error {
	switch {
	case len(r.Missing) > 0:
		return &problem.Error{
			What: fmt.Sprintf("the set-aside records of node %d are unknown", r.Missing[0].ID), Why: r.Missing[0].Error,
			Next: "troupe cluster health",
		}
	case r.Checked == 0:
		return errSetAsideUnsupported
	}
	return nil
}

// DiscardSetAside deletes a copy. It needs ALTER on the cluster.
func (c *Client) DiscardSetAside(ctx context.Context, s SetAsideCopy) error {
	_, err := c.askSetAside(ctx, s.Node, s.query(status.DiscardSetAside))
	return err
}

// ReleaseSetAside ends the report of a copy, once its export is durable. The broker then keeps the copy within
// log.set.aside.bytes. It needs ALTER on the cluster.
func (c *Client) ReleaseSetAside(ctx context.Context, s SetAsideCopy) error {
	_, err := c.askSetAside(ctx, s.Node, s.query(status.ReleaseSetAside))
	return err
}

func (s SetAsideCopy) query(action status.SetAsideAction) tagged.SetAsideQuery {
	return tagged.SetAsideQuery{Action: action, Dir: s.Dir, Name: s.Name}
}

func (c *Client) askSetAside(ctx context.Context, node int32, q tagged.SetAsideQuery,
) (none tagged.SetAsideResult, _ error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	tagged.SetAsideRequest.Set(&req.UnknownTags, q)
	resp, err := req.RequestWith(ctx, c.Broker(int(node)))
	if err != nil && q.Action <= status.ReadSetAside { // the connection may have been stale
		resp, err = req.RequestWith(ctx, c.Broker(int(node)))
	}
	if err != nil {
		return none, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		if resp.ErrorMessage != nil {
			err = fmt.Errorf("%s: %w", display.OrEmpty(resp.ErrorMessage), err)
		}
		return none, err
	}
	result, err := tagged.SetAsideResponse.Get(&resp.UnknownTags)
	if result == nil {
		return none, cmp.Or[error](err, errSetAsideUnsupported)
	}
	return *result, nil
}
