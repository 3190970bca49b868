package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// ActorFilter selects actors. Empty fields match all.
type ActorFilter struct {
	Nodes []int32
	Kind  string // one of actors.Kinds
	Name  string // a topic, group or transactional ID
	Limit int    // from 1 to 10,000
}

// ActorList holds the busiest actors of a cluster.
type ActorList struct {
	Actors  []Actor       `json:"actors" doc:"by message rate plus mailbox depth, descending"`
	Total   int           `json:"total" doc:"matching actors, including those beyond the limit"`
	Missing []MissingNode `json:"missing_nodes,omitempty" doc:"nodes whose actors are not included"`
}

// Actor is one actor of a broker.
type Actor struct {
	Node      int32  `json:"node"`
	Kind      string `json:"kind" doc:"partition, coordinator, group, share, transaction or controller"`
	Name      string `json:"name,omitempty" doc:"topic, group or transactional ID; the first 256 bytes"`
	Partition int32  `json:"partition" doc:"-1 unless the kind is partition or coordinator"`
	Role      string `json:"role" doc:"leader, follower or offline for partitions; otherwise active or standby"`
	Mailbox   int    `json:"mailbox" doc:"queued messages"`
	Rate      int64  `json:"messages_per_second"`
}

// MissingNode is a node that did not list its actors.
type MissingNode struct {
	ID    int32  `json:"id"`
	Error string `json:"error"`
}

const otherBrokers = "the broker is Apache Kafka"

// ListActors has the brokers count messages for one second. It needs DESCRIBE on the cluster, and omits the actors of
// resources that the principal may not describe. It succeeds if at least one of the selected nodes responds.
func (c *Client) ListActors(ctx context.Context, f ActorFilter) (ActorList, error) {
	q := tagged.ActorQuery{Kind: f.Kind, Name: f.Name, Limit: f.Limit}
	if err := q.Check(); err != nil {
		return ActorList{}, problem.Usage("troupe cluster actors --help", "%v", err)
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	cluster, _, err := c.describeBrokers(ctx)
	if err != nil {
		return ActorList{}, err
	}
	brokers, err := selectBrokers(cluster, f.Nodes...)
	if err != nil {
		return ActorList{}, err
	}
	lists, errs := make([]tagged.Actors, len(brokers)), make([]error, len(brokers))
	var wait sync.WaitGroup
	for i, b := range brokers {
		wait.Go(func() { lists[i], errs[i] = c.actorsOf(ctx, b, q) })
	}
	wait.Wait()
	out, rows := ActorList{Actors: []Actor{}}, []tagged.Actor{}
	for i, b := range brokers {
		rows, out.Total = append(rows, lists[i].Rows...), out.Total+lists[i].Total
		if errs[i] != nil {
			out.Missing = append(out.Missing, MissingNode{b.NodeID, problem.Explain(errs[i]).Error()})
		}
		if !b.IsFenced { // its error says more than that of a fenced one
			err = errs[i]
		}
	}
	if len(out.Missing) == len(brokers) {
		return ActorList{}, cmp.Or(err, cmp.Or(errs...))
	}
	for _, row := range tagged.Busiest(rows, q.Limit) {
		out.Actors = append(out.Actors, Actor(row))
	}
	return out, nil
}

// selectBrokers returns the brokers with the given IDs, or all if none is given.
func selectBrokers(cluster *kmsg.DescribeClusterResponse, ids ...int32) ([]kmsg.DescribeClusterResponseBroker, error) {
	var out []kmsg.DescribeClusterResponseBroker
	var found []int32
	for _, b := range cluster.Brokers {
		if len(ids) == 0 || slices.Contains(ids, b.NodeID) {
			out, found = append(out, b), append(found, b.NodeID)
		}
	}
	if unknown := WithoutNodes(ids, found); len(unknown) > 0 {
		return nil, &problem.Error{
			What: "no node " + display.List(unknown), Next: "troupe cluster nodes", Kind: problem.NotFound,
		}
	}
	return out, nil
}

func (c *Client) actorsOf(ctx context.Context, b kmsg.DescribeClusterResponseBroker, q tagged.ActorQuery,
) (none tagged.Actors, _ error) {
	if b.IsFenced {
		return none, errors.New("the node is fenced")
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	tagged.ActorsRequest.Set(&req.UnknownTags, q)
	resp, err := req.RequestWith(ctx, c.Broker(int(b.NodeID)))
	if err != nil {
		return none, err
	}
	if resp.ErrorCode == kerr.ThrottlingQuotaExceeded.Code {
		return none, &problem.Error{What: display.OrEmpty(resp.ErrorMessage) + ": try again"}
	}
	list, err := tagged.ActorsResponse.Get(&resp.UnknownTags)
	if err = cmp.Or(kerr.ErrorForCode(resp.ErrorCode), err); err != nil {
		return none, err
	}
	if list == nil {
		return none, &problem.Error{What: "actor listings are not supported", Why: otherBrokers}
	}
	return *list, nil
}
