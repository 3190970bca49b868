package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/internal/verify"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	verifyFetchBytes = 1 << 20
	verifyWait       = 500 * time.Millisecond // for a follower to learn the high watermark
	verifyRetries    = 3
	verifyBackoff    = 50 * time.Millisecond
)

// VerifyReport is the result of cluster verify.
type VerifyReport struct {
	Partitions int              `json:"partitions"`
	Replicas   int              `json:"replicas"`
	Bytes      int64            `json:"bytes" doc:"read from all replicas"`
	Faults     int              `json:"faults" doc:"findings other than skipped, and tiering problems"`
	Findings   []ReplicaFinding `json:"findings"`

	LocalOnly []string         `json:"local_tier_only,omitempty" doc:"tiered topics; remote records were not read"`
	Tiering   []TieringProblem `json:"tiering_problems,omitempty"`
}

type ReplicaFinding struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	verify.Finding
}

// VerifyProgress says how far a verification is.
type VerifyProgress struct {
	Done, Total int // partitions
	Bytes       int64
	At          TopicPartition
	Offset, End int64
}

// VerifyReplicas compares the replicas of the topics, or of all. Faults are in the report and an error.
// progress, unless nil, is called after each fetch.
func (c *Client) VerifyReplicas(ctx context.Context, topics []string, progress func(VerifyProgress),
) (VerifyReport, error) {
	return c.verifyReplicas(ctx, topics, progress, false)
}

// VerifyBothTiers is VerifyReplicas, and also has the leaders download the remote records of tiered topics.
func (c *Client) VerifyBothTiers(ctx context.Context, topics []string, progress func(VerifyProgress),
) (VerifyReport, error) {
	return c.verifyReplicas(ctx, topics, progress, true)
}

func (c *Client) verifyReplicas(ctx context.Context, topics []string, progress func(VerifyProgress), remote bool,
) (none VerifyReport, _ error) {
	v := &replicaVerifier{replicaReader: newReplicaReader(c, Layout{}), progress: progress, remote: remote}
	if err := v.plan(ctx, topics); err != nil {
		return none, c.Explain(err)
	}
	if err := v.run(ctx); err != nil {
		return none, err
	}
	unknown := v.checkTiering(ctx, topics)
	if !remote {
		v.report.LocalOnly = v.tiered
	}
	if v.report.Faults == 0 {
		return v.report, unknown
	}
	if v.report.Faults <= len(v.report.Tiering)+v.remoteFaults {
		return v.report, &problem.Error{
			What: "verification found " + display.Count(v.report.Faults, "fault"), Kind: problem.Unhealthy,
			Why: "tiered storage has problems; the local replicas are intact", Next: "troupe cluster tiering",
		}
	}
	if !slices.ContainsFunc(v.report.Findings, func(f ReplicaFinding) bool {
		return f.Kind != verify.Unreadable && f.Kind != verify.Skipped
	}) {
		return v.report, &problem.Error{
			What: "verification found " + display.Count(v.report.Faults, "fault"), Kind: problem.Unhealthy,
			Why:  "these replicas could not be read; the others are intact",
			Next: "troupe cluster health",
		}
	}
	return v.report, &problem.Error{
		What: "verification found " + display.Count(v.report.Faults, "fault"), Kind: problem.Unhealthy,
		Next: "troupe cluster health; if a fault persists and the leader has none, rebuild the replica: " +
			"remove it and add it again with 'troupe topic reassign TOPIC -p PARTITION --replicas ID,...'",
	}
}

// replicaVerifier verifies one partition at a time, which bounds its memory and the load on the brokers.
type replicaVerifier struct {
	*replicaReader
	compacted map[string]bool
	tiered    []string
	// remote says to read the remote tier too. remoteFaults counts the partitions for which that failed.
	remote       bool
	remoteFaults int

	report   VerifyReport
	progress func(VerifyProgress)
}

// plan finds the replicas and the compacted topics. It needs no controller.
func (v *replicaVerifier) plan(ctx context.Context, topics []string) (err error) {
	ctx, cancel := v.client.WithTimeout(ctx)
	defer cancel()
	if len(topics) > 0 {
		if _, err := v.client.SelectTopics(ctx, topics, false); err != nil {
			return err
		}
	} else if hidden, err := hiddenTopics(ctx, v.client); err != nil {
		v.client.warn("cannot tell whether there are topics that this user may not describe: %v", err)
	} else if hidden > 0 {
		v.client.warn("skipping %s that this user may not describe", display.Count(hidden, "topic"))
	}
	v.layout, err = v.client.ReadLayout(ctx, topics, &kmsg.ListPartitionReassignmentsResponse{})
	if err != nil {
		return err
	}
	configs, err := v.client.Admin.DescribeTopicConfigs(ctx, v.layout.names()...)
	v.compacted = map[string]bool{}
	for _, t := range configs {
		if t.Err != nil && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("reading cleanup.policy of topic %q: %w", t.Name, t.Err)
		}
		for _, one := range t.Configs {
			if one.Key == "cleanup.policy" {
				v.compacted[t.Name] = strings.Contains(display.OrEmpty(one.Value), "compact")
			}
		}
	}
	if err == nil {
		v.tiered, err = v.client.inObjectStore(ctx, configs)
	}
	return err
}

func (v *replicaVerifier) run(ctx context.Context) error {
	var denied error
	var found []ReplicaFinding
	for _, at := range slices.SortedFunc(maps.Keys(v.layout.Parts), func(a, b TopicPartition) int {
		return ComparePartitions(a.Topic, a.Partition, b.Topic, b.Partition)
	}) {
		read := func(node int32, offset int64) (verify.Chunk, error) {
			chunk, err := v.read(ctx, at, node, offset)
			if errors.Is(err, kerr.TopicAuthorizationFailed) {
				denied = fmt.Errorf("topic %q: %w", at.Topic, err)
			}
			v.report.Bytes += int64(len(chunk.Batches))
			if r := v.report; v.progress != nil {
				v.progress(VerifyProgress{r.Partitions, len(v.layout.Parts), r.Bytes, at, offset, chunk.HighWatermark})
			}
			return chunk, err
		}
		replicas := v.layout.Parts[at].Replicas
		for _, f := range verify.Partition(replicas, v.compacted[at.Topic], read) {
			found = append(found, ReplicaFinding{at.Topic, at.Partition, f})
		}
		if v.layout.Parts[at].Leader < 0 { // the replicas can agree and all be incomplete
			found = append(found, ReplicaFinding{at.Topic, at.Partition, verify.Finding{
				Node: -1, Kind: verify.Unreadable, Last: -1, Detail: "the partition has no leader",
			}})
		} else if v.remote && slices.Contains(v.tiered, at.Topic) {
			if f := v.verifyRemote(ctx, at); f != nil {
				found, v.remoteFaults = append(found, ReplicaFinding{at.Topic, at.Partition, *f}), v.remoteFaults+1
			}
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

// checkTiering adds the problems of tiered storage that concern the topics, or all. It returns why some that concern
// a tiered topic may be missing.
func (v *replicaVerifier) checkTiering(ctx context.Context, topics []string) error {
	slices.Sort(v.tiered)
	if len(topics) > 0 && len(v.tiered) == 0 {
		return nil
	}
	r, err := v.client.DescribeTiering(ctx, slices.Collect(maps.Keys(v.down))...)
	for _, p := range r.Problems {
		concerns := func(topic string) bool { return p.Concerns(topic, slices.Contains(v.tiered, topic)) }
		if len(topics) == 0 || slices.ContainsFunc(topics, concerns) {
			v.report.Tiering = append(v.report.Tiering, p)
			v.report.Faults++
		}
	}
	if len(r.Missing) > 0 {
		err = r.Incomplete()
	}
	if err == nil || len(v.tiered) == 0 || problem.IsUnsupported(err) {
		return nil
	}
	return v.client.Explain(err)
}

// conclude counts the faults. A replica that was deleted or reassigned meanwhile has none.
func (v *replicaVerifier) conclude(ctx context.Context, found []ReplicaFinding) {
	ctx, cancel := v.client.WithTimeout(ctx)
	defer cancel()
	now, err := v.client.ReadLayout(ctx, nil, &kmsg.ListPartitionReassignmentsResponse{})
	v.report.Findings = []ReplicaFinding{}
	for _, f := range found {
		assigned := now.topics[f.Topic] == v.layout.topics[f.Topic] &&
			(f.Node < 0 || slices.Contains(now.Parts[TopicPartition{f.Topic, f.Partition}].Replicas, f.Node))
		if err == nil && !assigned && f.Kind == verify.Unreadable {
			f.Kind, f.Detail = verify.Skipped, "the replica was deleted or reassigned"
		}
		v.report.Findings = append(v.report.Findings, f)
		if f.Kind != verify.Skipped {
			v.report.Faults++
		}
	}
}

// read is verify.Read for one partition.
func (v *replicaVerifier) read(ctx context.Context, at TopicPartition, node int32, offset int64) (verify.Chunk, error) {
	f := replicaFetch{offset: offset, lastEpoch: -1, maxBytes: verifyFetchBytes}
	if offset > 0 { // the first fetch must not wait: the partition may be empty
		f.wait = verifyWait
	}
	if offset == 0 && slices.Contains(v.tiered, at.Topic) { // 'troupe why' would report the rejected fetch
		if start, _, err := v.offset(ctx, at, node, logStartTimestamp); err == nil {
			f.offset = max(start, 0)
		}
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
		retries++
		if retries > verifyRetries || !outOfRange && !kerr.IsRetriable(err) {
			chunk := verify.Chunk{Start: got.LogStartOffset, HighWatermark: got.HighWatermark}
			chunk.Batches = got.RecordBatches
			return chunk, err
		}
		sleep.For(ctx, verifyBackoff)
	}
}
