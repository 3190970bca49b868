package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cmd/internal/verify"
)

const verifyHelp = `Read the committed records of every replica of the topics, or of all topics, check their CRCs, and
compare the replicas. Clients, retention and compaction may run meanwhile. It needs READ and DESCRIBE_CONFIGS on the
topics, and consumer quotas apply.

The exit code is 4 if a replica is corrupt, differs, lacks records or cannot be read. Offsets that a lagging replica
has yet to fetch are listed as skipped and do not change the exit code.

In a compacted topic a record counts as missing only if its key has no newer record, and it is neither a tombstone nor
part of a transaction. The replicas of a topic that is no longer compacted may differ in what compaction had removed.`

const (
	verifyFetchBytes = 1 << 20
	verifyWait       = 500 * time.Millisecond // for a follower to learn the high watermark
	verifyRetries    = 3
	verifyBackoff    = 50 * time.Millisecond
)

// verifyReport is the result of cluster verify.
type verifyReport struct {
	Partitions int              `json:"partitions"`
	Replicas   int              `json:"replicas"`
	Bytes      int64            `json:"bytes" doc:"read from all replicas"`
	Faults     int              `json:"faults" doc:"findings other than skipped"`
	Findings   []replicaFinding `json:"findings"`
}

type replicaFinding struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	verify.Finding
}

func (r verifyReport) table() (out [][]string) {
	for _, f := range r.Findings {
		offsets := fmt.Sprintf("%d-%d", f.First, f.Last)
		if f.Last < 0 {
			offsets = "from " + decimal(f.First)
		}
		out = append(out, []string{f.Topic, decimal(f.Partition), decimal(f.Node), offsets, f.Kind, f.Detail})
	}
	if len(out) > 0 {
		out = append(slices.Insert(out, 0, []string{"TOPIC", "PARTITION", "NODE", "OFFSETS", "FINDING", ""}), nil)
	}
	return append(out, []string{fmt.Sprintf("%s, %s, %s read: %s",
		count(r.Partitions, "partition"), count(r.Replicas, "replica"), bytesText(r.Bytes), count(r.Faults, "fault"))})
}

func (a *app) clusterVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify [TOPIC...]", Short: "Compare the replicas of each partition by checksum", Long: verifyHelp,
		Example: "  troupe cluster verify\n  troupe cluster verify orders -o json",

		ValidArgsFunction: a.completeTopics,
	}
	return prints(a, cmd, func(ctx context.Context, topics []string) (none verifyReport, _ error) {
		c, err := a.connect(ctx)
		if err != nil {
			return none, err
		}
		defer c.Close()
		if a.errTTY && !a.quiet {
			defer func() { _, _ = fmt.Fprint(a.err, "\r\x1b[K") }()
		}
		return verifyReplicas(ctx, c, topics, a.showVerifyProgress())
	})
}

// verifyProgress says how far a verification is.
type verifyProgress struct {
	Done, Total int // partitions
	Bytes       int64
	At          topicPartition
	Offset, End int64
}

// verifyReplicas compares the replicas of the topics, or of all. Faults are in the report and an error.
// progress, unless nil, is called after each fetch.
func verifyReplicas(ctx context.Context, c *client, topics []string, progress func(verifyProgress),
) (none verifyReport, _ error) {
	v := &replicaVerifier{replicaReader: newReplicaReader(c, layout{}), progress: progress}
	if err := v.plan(ctx, topics); err != nil {
		return none, c.explain(err)
	}
	if err := v.run(ctx); err != nil {
		return none, err
	}
	if v.report.Faults == 0 {
		return v.report, nil
	}
	return v.report, &problem{
		what: "verification found " + count(v.report.Faults, "fault"), kind: kindUnhealthy,
		next: "troupe cluster health; if a fault persists and the leader has none, rebuild the replica: " +
			"remove it and add it again with 'troupe topic reassign TOPIC -p PARTITION --replicas ID,...'",
	}
}

// replicaVerifier verifies one partition at a time, which bounds its memory and the load on the brokers.
type replicaVerifier struct {
	*replicaReader
	compacted map[string]bool
	report    verifyReport
	progress  func(verifyProgress)
}

// plan finds the replicas and the compacted topics. It needs no controller.
func (v *replicaVerifier) plan(ctx context.Context, topics []string) (err error) {
	ctx, cancel := v.client.within(ctx)
	defer cancel()
	if len(topics) > 0 {
		if _, err := selectTopics(ctx, v.client, topics, false); err != nil {
			return err
		}
	} else if hidden, _ := hiddenTopics(ctx, v.client); hidden > 0 {
		v.client.warn("skipping %s that this user may not describe", count(hidden, "topic"))
	}
	if v.layout, err = readPlaces(ctx, v.client, topics, &kmsg.ListPartitionReassignmentsResponse{}); err != nil {
		return err
	}
	configs, err := v.client.admin.DescribeTopicConfigs(ctx, v.layout.names()...)
	v.compacted = map[string]bool{}
	for _, t := range configs {
		if t.Err != nil && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("reading cleanup.policy of topic %q: %w", t.Name, t.Err)
		}
		for _, one := range t.Configs {
			if one.Key == "cleanup.policy" {
				v.compacted[t.Name] = strings.Contains(value(one.Value), "compact")
			}
		}
	}
	return err
}

func (v *replicaVerifier) run(ctx context.Context) error {
	var denied error
	var found []replicaFinding
	for _, at := range slices.SortedFunc(maps.Keys(v.layout.parts), func(a, b topicPartition) int {
		return comparePart(a.topic, a.partition, b.topic, b.partition)
	}) {
		read := func(node int32, offset int64) (verify.Chunk, error) {
			chunk, err := v.read(ctx, at, node, offset)
			if errors.Is(err, kerr.TopicAuthorizationFailed) {
				denied = fmt.Errorf("topic %q: %w", at.topic, err)
			}
			v.report.Bytes += int64(len(chunk.Batches))
			if r := v.report; v.progress != nil {
				v.progress(verifyProgress{r.Partitions, len(v.layout.parts), r.Bytes, at, offset, chunk.HighWatermark})
			}
			return chunk, err
		}
		replicas := v.layout.parts[at].replicas
		for _, f := range verify.Partition(replicas, v.compacted[at.topic], read) {
			found = append(found, replicaFinding{at.topic, at.partition, f})
		}
		if err := cmp.Or(denied, ctx.Err()); err != nil {
			return err
		}
		v.report.Partitions++
		v.report.Replicas += len(replicas)
	}
	v.conclude(ctx, found)
	return nil
}

// conclude counts the faults. A replica that was deleted or reassigned meanwhile has none.
func (v *replicaVerifier) conclude(ctx context.Context, found []replicaFinding) {
	ctx, cancel := v.client.within(ctx)
	defer cancel()
	now, err := readPlaces(ctx, v.client, nil, &kmsg.ListPartitionReassignmentsResponse{})
	v.report.Findings = []replicaFinding{}
	for _, f := range found {
		assigned := now.topics[f.Topic] == v.layout.topics[f.Topic] &&
			slices.Contains(now.parts[topicPartition{f.Topic, f.Partition}].replicas, f.Node)
		if err == nil && !assigned && f.Kind == verify.Unreadable {
			f.Kind, f.Detail = verify.Skipped, "the replica was deleted or reassigned"
		}
		if v.report.Findings = append(v.report.Findings, f); f.Kind != verify.Skipped {
			v.report.Faults++
		}
	}
}

// read is verify.Read for one partition.
func (v *replicaVerifier) read(ctx context.Context, at topicPartition, node int32, offset int64) (verify.Chunk, error) {
	f := replicaFetch{offset: offset, lastEpoch: -1, maxBytes: verifyFetchBytes}
	if offset > 0 { // the first fetch must not wait: the partition may be empty
		f.wait = verifyWait
	}
	for retries := 0; ; {
		got, err := v.fetch(ctx, at, node, f)
		outOfRange := errors.Is(err, kerr.OffsetOutOfRange)
		if outOfRange {
			if start, _, err := v.offset(ctx, at, node, logStartTimestamp); err == nil && start > f.offset {
				f.offset = start
				continue
			}
		}
		if errors.Is(err, kerr.CorruptMessage) {
			return verify.Chunk{}, fmt.Errorf("%w at offset %d, reported by the broker", record.ErrCorrupt, f.offset)
		}
		if retries++; retries > verifyRetries || !outOfRange && !kerr.IsRetriable(err) {
			chunk := verify.Chunk{Start: got.LogStartOffset, HighWatermark: got.HighWatermark}
			chunk.Batches = got.RecordBatches
			return chunk, err
		}
		sleepContext(ctx, verifyBackoff)
	}
}

// showVerifyProgress redraws one line on a terminal, and otherwise prints a line every few seconds.
func (a *app) showVerifyProgress() func(verifyProgress) {
	every, before, after := 5*time.Second, "", "\n"
	if a.errTTY {
		every, before, after = 200*time.Millisecond, "\r\x1b[K", ""
	}
	shown := time.Now()
	return func(p verifyProgress) {
		if a.quiet || time.Since(shown) < every {
			return
		}
		shown = time.Now()
		_, _ = fmt.Fprintf(a.err, "%s%d of %s verified, %s read; %s:%d at offset %d of %d%s",
			before, p.Done, count(p.Total, "partition"), bytesText(p.Bytes),
			visible(p.At.topic), p.At.partition, p.Offset, p.End, after)
	}
}
