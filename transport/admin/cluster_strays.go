package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// StrayTopic is what a log directory holds of a topic that the cluster does not know.
type StrayTopic struct {
	Broker int32   `json:"broker" doc:"node id"`
	Dir    string  `json:"directory"`
	ID     string  `json:"topic_id"`
	Topic  string  `json:"topic" doc:"from partition.metadata; empty if unknown. A live topic may have the same name"`
	Parts  []int32 `json:"partitions"`
	Bytes  int64   `json:"bytes" doc:"of all files"`

	id protocol.TopicID
}

// StrayNumbers bounds the partitions that one cell of a table names, strayQuestion the topics that a question does.
const (
	StrayNumbers  = 8
	strayQuestion = 10
)

// straysOf asks one broker for the strays in its log directories. Other Kafkas tell of none.
func straysOf(ctx context.Context, c *Client, broker int32) (out []StrayTopic, err error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{} // see tagged.Strays
	resp, err := req.RequestWith(ctx, c.Broker(int(broker)))
	if err != nil {
		return nil, err
	}
	for i := range resp.Dirs {
		found, err := tagged.Strays(&resp.Dirs[i])
		if err != nil {
			return nil, fmt.Errorf("strays in %s of broker %d: %w", resp.Dirs[i].Dir, broker, err)
		}
		for n, s := range found { // in order of topics
			if n == 0 || found[n-1].Partition.Topic != s.Partition.Topic {
				id := s.Partition.Topic
				out = append(out, StrayTopic{Broker: broker, Dir: s.Dir, ID: id.String(), Topic: s.TopicName, id: id})
			}
			t := &out[len(out)-1]
			t.Parts, t.Bytes = append(t.Parts, s.Partition.Partition), t.Bytes+s.Bytes
		}
	}
	return out, kerr.ErrorForCode(resp.ErrorCode)
}

// StrayDeletion is a stray that was deleted, or would be.
type StrayDeletion struct {
	StrayTopic
	Done   string `json:"done" doc:"what was done, or 'would be ...' with --dry-run; empty if it failed"`
	Error  string `json:"error,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

type StrayDeletions []StrayDeletion

// PlanDeleteStrays asks every broker for its strays, all or those of the topics with these ids. One that does not answer is an error.
func (c *Client) PlanDeleteStrays(ctx context.Context, ids []string) (rows StrayDeletions, err error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	brokers, err := c.Admin.ListBrokers(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range brokers {
		strays, err := straysOf(ctx, c, b.NodeID)
		if err != nil {
			return nil, err
		}
		for _, s := range strays {
			if len(ids) == 0 || slices.Contains(ids, s.ID) {
				rows = append(rows, StrayDeletion{StrayTopic: s})
			}
		}
	}
	for _, id := range ids {
		if !slices.ContainsFunc(rows, func(r StrayDeletion) bool { return r.ID == id }) {
			return nil, &problem.Error{What: fmt.Sprintf("no broker holds strays of a topic with the id %q", id), Next: "troupe cluster logdirs", Kind: problem.NotFound}
		}
	}
	return rows, nil
}

// Summary says what is deleted, where and how much.
func (rows StrayDeletions) Summary() string {
	var named []string
	var bytes int64
	for i, r := range rows {
		if bytes += r.Bytes; i < strayQuestion {
			named = append(named, fmt.Sprintf("%s of topic %s (id %s, %s) in %s of broker %d", display.Count(len(r.Parts), "partition"), display.OrDash(r.Topic), r.ID, display.Bytes(r.Bytes), r.Dir, r.Broker))
		}
	}
	if more := len(rows) - strayQuestion; more > 0 {
		named = append(named, fmt.Sprintf("%d more (--dry-run lists them)", more))
	}
	return fmt.Sprintf("delete %s that belong to no topic of this cluster: %s", display.Bytes(bytes), strings.Join(named, "; "))
}

// DeleteStrays asks for each topic a broker that holds something of it: others do not know the id. It notes what failed.
func (c *Client) DeleteStrays(ctx context.Context, rows StrayDeletions) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	requests := map[int32]*kmsg.DeleteTopicsRequest{}
	asked := map[protocol.TopicID]bool{}
	for _, r := range rows {
		if asked[r.id] {
			continue
		}
		asked[r.id] = true
		if requests[r.Broker] == nil {
			requests[r.Broker] = kmsg.NewPtrDeleteTopicsRequest()
			requests[r.Broker].TimeoutMillis = int32(c.config.Timeout.Milliseconds())
		}
		topic := kmsg.NewDeleteTopicsRequestTopic()
		topic.TopicID = r.id
		requests[r.Broker].Topics = append(requests[r.Broker].Topics, topic)
	}
	var bad failed
	var lost error
	for broker, req := range requests {
		resp, err := req.RequestWith(ctx, c.Broker(int(broker)))
		if err != nil {
			lost = errors.Join(lost, err)
			for _, t := range req.Topics {
				rows.failed(t.TopicID, err)
			}
			continue
		}
		for _, t := range resp.Topics {
			if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
				rows.failed(t.TopicID, err)
				bad.addOf("topic id", protocol.TopicID(t.TopicID).String(), err, "")
			}
		}
	}
	return errors.Join(bad.err(), lost)
}

// failed notes why the strays of a topic are still there.
func (rows StrayDeletions) failed(topic protocol.TopicID, err error) {
	for i := range rows {
		if rows[i].id == topic {
			rows[i].Done, rows[i].Error = "", err.Error()
		}
	}
}
