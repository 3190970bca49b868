package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Trim is one partition whose beginning was deleted, or would be.
type Trim struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"log_start_offset" doc:"first offset that could be read before"`
	To        int64  `json:"to" doc:"first offset to keep"`
	End       int64  `json:"high_watermark" doc:"exclusive end of what can be read"`
	Offsets   int64  `json:"offsets" doc:"number of offsets deleted; after compaction there may be fewer records"`
	Low       *int64 `json:"low_watermark" doc:"first offset that all replicas still hold; null if nothing was done"`
	Error     string `json:"error,omitempty"`
	DryRun    bool   `json:"dry_run,omitempty"`
}

type Trims []Trim

// Err are the errors of single rows as one.
func (rows Trims) Err() error {
	var out []error
	for _, r := range rows {
		if r.Error != "" {
			out = append(out, &problem.Error{What: fmt.Sprintf("topic %q partition %d was not trimmed", r.Topic, r.Partition), Why: r.Error, Next: "troupe topic describe " + r.Topic})
		}
	}
	return errors.Join(out...)
}

// ParseTrim reads where a log shall begin: an offset as consume has it, or a time as group seek has it.
func ParseTrim(s string, now time.Time) (Bound, error) {
	if at, err := parseOffset(s); err == nil {
		return at, nil
	}
	at, err := parseTime(strings.TrimPrefix(s, "@"), now)
	if err != nil || strings.HasPrefix(s, "+") {
		return Bound{}, problem.Usage("--to 1234, -10, end, -7d or 2026-05-01T10:00:00Z", "%q is not a valid log start offset or time", s)
	}
	return at, nil
}

// PlanTrim says for every chosen partition what a trim would delete. Partitions that cannot be trimmed there have an error; topics and
// partitions that do not exist are errors of the whole.
func (c *Client) PlanTrim(ctx context.Context, topics []string, partitions []int32, target Bound) (Trims, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if _, err := c.SelectTopics(ctx, topics, false); err != nil {
		return nil, err
	}
	parts, err := c.ResolveRange(ctx, topics, partitions, OffsetRange{From: target}, false)
	if err != nil {
		return nil, err
	}
	if err := allThere(topics, partitions, parts); err != nil {
		return nil, err
	}
	var rows Trims
	for _, p := range parts {
		r := Trim{Topic: p.Topic, Partition: p.Partition, Start: p.Start, To: p.From, End: p.End, Offsets: p.From - p.Start}
		if target.Kind == BoundOffset && target.N > p.End {
			r.To, r.Offsets, r.Error = target.N, 0, fmt.Sprintf("the log ends at %d, before %d", p.End, target.N)
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// allThere checks that every topic has every partition that was asked for.
func allThere(topics []string, partitions []int32, parts []PartitionRange) error {
	for _, topic := range topics {
		for _, partition := range partitions {
			if !slices.ContainsFunc(parts, func(p PartitionRange) bool { return p.Topic == topic && p.Partition == partition }) {
				return noPartition(topic, partition)
			}
		}
	}
	return nil
}

func noPartition(topic string, partition int32) error {
	return &problem.Error{What: fmt.Sprintf("topic %q has no partition %d", topic, partition), Next: "troupe topic describe " + topic, Kind: problem.NotFound}
}

// Deletes returns the new log start offsets, and how many offsets the plan deletes.
func (rows Trims) Deletes() (kadm.Offsets, int64) {
	offsets := kadm.Offsets{}
	var gone int64
	for _, r := range rows {
		if r.Offsets > 0 {
			gone += r.Offsets
			offsets.Add(kadm.Offset{Topic: r.Topic, Partition: r.Partition, At: r.To, LeaderEpoch: -1})
		}
	}
	return offsets, gone
}

// Trim deletes the records of a plan, and fills in the new low watermarks.
func (c *Client) Trim(ctx context.Context, rows Trims) (Trims, error) {
	offsets, gone := rows.Deletes()
	if err := rows.Err(); err != nil || gone == 0 {
		return rows, err
	}
	bounded, cancel := c.WithTimeout(ctx)
	defer cancel()
	got, err := c.Admin.DeleteRecords(bounded, offsets)
	for i := range rows {
		if rows[i].Offsets > 0 {
			rows[i].trimmed(got)
		}
	}
	return rows, errors.Join(rows.Err(), c.Explain(problem.ShardError(err)))
}

// trimmed notes what the broker says of r; nothing if its broker did not answer, which is an error of the whole.
func (r *Trim) trimmed(got kadm.DeleteRecordsResponses) {
	answer, ok := got.Lookup(r.Topic, r.Partition)
	switch {
	case !ok:
	case errors.Is(answer.Err, kerr.PolicyViolation):
		r.Error = "the topic is compacted; only topics with cleanup.policy=delete can be trimmed"
	case errors.Is(answer.Err, kerr.KafkaStorageError):
		r.Error = "the broker cannot store the new start offset; if its disk has no free byte, delete a topic or " +
			"lower its retention.bytes, which need no space"
	case answer.Err != nil:
		r.Error = answer.Err.Error()
	default:
		r.Low = &answer.LowWatermark
	}
}
