package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// strayTopic is what a log directory holds of a topic that the cluster does not know.
type strayTopic struct {
	Broker int32   `json:"broker" doc:"node id"`
	Dir    string  `json:"directory"`
	ID     string  `json:"topic_id"`
	Topic  string  `json:"topic" doc:"as partition.metadata names it; empty if that does not say. A topic of the cluster may have the same name"`
	Parts  []int32 `json:"partitions"`
	Bytes  int64   `json:"bytes" doc:"of all files"`

	id protocol.TopicID
}

// strayNumbers bounds the partitions that one cell of a table names, strayQuestion the topics that a question does.
const (
	strayNumbers  = 8
	strayQuestion = 10
)

func (s strayTopic) cells() []string {
	parts := strings.Trim(fmt.Sprint(s.Parts[:min(len(s.Parts), strayNumbers)]), "[]")
	if more := len(s.Parts) - strayNumbers; more > 0 {
		parts += fmt.Sprintf(" and %d more", more)
	}
	return []string{decimal(s.Broker), orDash(s.Topic), s.ID, parts, bytesText(s.Bytes), s.Dir}
}

// strayHead are the headings of cells.
func strayHead() []string {
	return []string{"BROKER", "STRAY", "TOPIC ID", "PARTITIONS", "SIZE", "DIRECTORY"}
}

// straysOf asks one broker for the strays in its log directories. Other Kafkas tell of none.
func straysOf(ctx context.Context, c *client, broker int32) (out []strayTopic, err error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{} // see api.Strays
	resp, err := req.RequestWith(ctx, c.Broker(int(broker)))
	if err != nil {
		return nil, err
	}
	for i := range resp.Dirs {
		found, err := api.Strays(&resp.Dirs[i])
		if err != nil {
			return nil, fmt.Errorf("strays in %s of broker %d: %w", resp.Dirs[i].Dir, broker, err)
		}
		for n, s := range found { // in order of topics
			if n == 0 || found[n-1].Partition.Topic != s.Partition.Topic {
				id := s.Partition.Topic
				out = append(out, strayTopic{Broker: broker, Dir: s.Dir, ID: id.String(), Topic: s.TopicName, id: id})
			}
			t := &out[len(out)-1]
			t.Parts, t.Bytes = append(t.Parts, s.Partition.Partition), t.Bytes+s.Bytes
		}
	}
	return out, kerr.ErrorForCode(resp.ErrorCode)
}

// deletedStray is a stray that was deleted, or would be.
type deletedStray struct {
	strayTopic
	Done   string `json:"done" doc:"what was done, or 'would be ...' with --dry-run; empty if it failed"`
	Error  string `json:"error,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

type deletedStrays []deletedStray

func (rows deletedStrays) table() [][]string {
	out := [][]string{append(strayHead(), "RESULT")}
	for _, r := range rows {
		out = append(out, append(r.cells(), outcome(r.Done, r.Error, false)))
	}
	return out
}

func (a *app) clusterDeleteStrays() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete-strays [TOPIC_ID...]", Short: "Delete data on disk that belongs to no topic of the cluster",
		Long: "Delete what log directories hold of topics that the cluster does not know, all or those with the ids named. 'troupe cluster logdirs' lists\n" +
			"them. They come from another cluster, with a disk or a copied directory, or from metadata that was lost: then they are the only copy.\n" +
			"Every broker deletes what it holds of these topics, one that is away when it is back.",
		Example: "  troupe cluster delete-strays --dry-run\n  troupe cluster delete-strays 8OU-d6eEQ7ufFz6WY74enQ",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask")
	dry := cmd.Flags().Bool("dry-run", false, "show what would be deleted and delete nothing")
	return prints(a, cmd, func(ctx context.Context, ids []string) (deletedStrays, error) {
		c, err := a.connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		rows, err := findStrays(ctx, c, ids)
		for i := range rows {
			rows[i].Done, rows[i].DryRun = wouldBe("deleted", *dry), *dry
		}
		if err != nil || len(rows) == 0 || *dry {
			return rows, c.explain(err)
		}
		if err := a.confirm(*yes, rows.plan()); err != nil {
			return nil, err
		}
		return rows, c.explain(deleteStrays(ctx, c, rows))
	})
}

// findStrays asks every broker for its strays, all or those of the topics with these ids. One that does not answer is an error.
func findStrays(ctx context.Context, c *client, ids []string) (rows deletedStrays, err error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	brokers, err := c.admin.ListBrokers(ctx)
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
				rows = append(rows, deletedStray{strayTopic: s})
			}
		}
	}
	for _, id := range ids {
		if !slices.ContainsFunc(rows, func(r deletedStray) bool { return r.ID == id }) {
			return nil, &problem{what: fmt.Sprintf("no broker holds strays of a topic with the id %q", id), next: "troupe cluster logdirs", kind: kindNotFound}
		}
	}
	return rows, nil
}

// plan says what is deleted, where and how much.
func (rows deletedStrays) plan() string {
	var named []string
	var bytes int64
	for i, r := range rows {
		if bytes += r.Bytes; i < strayQuestion {
			named = append(named, fmt.Sprintf("%s of topic %s (id %s, %s) in %s of broker %d", count(len(r.Parts), "partition"), orDash(r.Topic), r.ID, bytesText(r.Bytes), r.Dir, r.Broker))
		}
	}
	if more := len(rows) - strayQuestion; more > 0 {
		named = append(named, fmt.Sprintf("%d more (--dry-run lists them)", more))
	}
	return fmt.Sprintf("delete %s that belong to no topic of this cluster: %s", bytesText(bytes), strings.Join(named, "; "))
}

// deleteStrays asks for each topic a broker that holds something of it: others do not know the id. It notes what failed.
func deleteStrays(ctx context.Context, c *client, rows deletedStrays) error {
	ctx, cancel := c.within(ctx)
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
func (rows deletedStrays) failed(topic protocol.TopicID, err error) {
	for i := range rows {
		if rows[i].id == topic {
			rows[i].Done, rows[i].Error = "", err.Error()
		}
	}
}
