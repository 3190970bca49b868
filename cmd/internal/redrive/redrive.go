// Package redrive sends dead letters back to the partitions that they came from, for `troupe topic redrive`.
//
// The records and the progress commit in one transaction. All runs on a dead-letter topic share one consumer group and
// one transactional ID, whatever their filter, so a new run fences the previous one before it reads the progress.
package redrive

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Options select the dead letters and say how to treat them.
type Options struct {
	Topic        string // holds the dead letters
	Group        string // empty selects those of all groups
	DryRun       bool
	SkipFailed   bool // continue past a dead letter that cannot be sent back
	TrustOffsets bool // accept an original that is newer than its dead letter
}

// refusal is why one dead letter cannot be sent back. Other errors end the run, and are never skipped.
type refusal string

func (r refusal) Error() string { return string(r) }

type run struct {
	Options
	client  *admin.Client
	reader  *reader
	writer  *writer // nil in a dry run
	result  Result
	pending []outcome // since the last commit
}

// Run sends back the dead letters before the present end offsets. Even with an error, the result has what was
// committed. When ctx ends, Run commits what it has written.
func Run(ctx context.Context, c *admin.Client, o Options) (Result, error) {
	r := &run{Options: o, client: c, reader: newReader(c), result: newResult(o)}
	ranges, err := r.ranges(ctx)
	if err != nil {
		return Result{}, err
	}
	group := r.result.ProgressGroup
	if !o.DryRun {
		r.writer, err = newWriter(ctx, c.Config(), group)
		if err != nil {
			return Result{}, err
		}
		defer r.writer.close(ctx, ranges)
	}
	stored, err := fetchProgress(ctx, c, group, ranges, !o.DryRun)
	if err != nil {
		return Result{}, err
	}
	for _, p := range ranges {
		at, found := stored[p.Partition]
		if !found {
			at = parseProgress(p.Start, "")
		}
		if err := r.partition(ctx, p, at); err != nil {
			return r.result, err
		}
	}
	return r.result, nil
}

// ranges returns the committed part of each partition of the dead-letter topic.
func (r *run) ranges(ctx context.Context) ([]admin.PartitionRange, error) {
	ctx, cancel := r.client.WithTimeout(ctx)
	defer cancel()
	topics, err := r.client.SelectTopics(ctx, []string{r.Topic}, false)
	if err != nil {
		return nil, err
	}
	written, err := r.client.Admin.ListEndOffsets(ctx, r.Topic)
	if err != nil {
		return nil, err
	}
	ranges, err := r.client.ResolveRange(ctx, topics, nil, admin.OffsetRange{}, true)
	for _, p := range ranges {
		if end, _ := written.Lookup(p.Topic, p.Partition); end.Offset > p.End {
			r.warn(p, "an open transaction holds back the offsets from %d on; run again later", p.End)
		}
	}
	return ranges, err
}

func (r *run) warn(p admin.PartitionRange, format string, args ...any) {
	r.client.Config().Warn(fmt.Sprintf("warning: %s-%d: %s", p.Topic, p.Partition, fmt.Sprintf(format, args...)))
}

// partition commits even if nothing is new, which restarts the retention time of the progress.
func (r *run) partition(ctx context.Context, p admin.PartitionRange, at *progress) error {
	switch next := at.next(r.Group); {
	case next > p.End:
		return &problem.Error{
			What: fmt.Sprintf("%s-%d ends at offset %d, but another run reached %d", p.Topic, p.Partition, p.End, next),
			Next: "run again; if the log was truncated: troupe group seek " + r.result.ProgressGroup + " --to WHERE",
		}
	case next < p.Start:
		r.warn(p, "offsets %d to %d were deleted before this run", next, p.Start-1)
	}
	at.advance("", p.Start)
	err := r.scan(ctx, p, at)
	commitErr := r.commit(ctx, p, at)
	if errors.Is(err, commitErr) { // the writer has only repeated its failure
		return err
	}
	return errors.Join(commitErr, err)
}

// scan stops at a refused dead letter, so that later ones neither overtake it nor move the progress past it.
func (r *run) scan(ctx context.Context, p admin.PartitionRange, at *progress) error {
	for at.next(r.Group) < p.End && ctx.Err() == nil {
		record, next, err := r.reader.read(ctx, position{p.Topic, p.Partition, at.next(r.Group)}, true)
		if err != nil {
			return err
		}
		if record != nil {
			if stop, err := r.handle(ctx, parseLetter(record), at); stop {
				return err
			}
		}
		at.advance(r.Group, min(next, p.End))
		if len(r.pending) >= transactionRecordsMax || !r.DryRun && r.writer.due() {
			if err := r.commit(ctx, p, at); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func (r *run) handle(ctx context.Context, l letter, at *progress) (stop bool, _ error) {
	switch {
	case l.Offset < at.next(l.group): // a run with a filter has handled it
		return false, nil
	case r.Group != "" && r.Group != l.group:
		r.result.OtherGroups++
		return false, nil
	}
	o, err := r.send(ctx, l)
	if err != nil && !errors.As(err, &o.refused) {
		return true, fmt.Errorf("dead letter at %v: %w", o.letter, err)
	}
	r.pending = append(r.pending, o)
	return o.refused != "" && !r.SkipFailed, nil
}

func (r *run) send(ctx context.Context, l letter) (o outcome, err error) {
	o = outcome{letter: position{l.Topic, l.Partition, l.Offset}, topic: l.source.topic, group: l.group}
	if l.invalid != "" {
		return o, l.invalid
	}
	if err := r.reader.checkExists(ctx, l.source); err != nil {
		return o, err
	}
	original, err := r.original(ctx, l)
	if err != nil {
		return o, err
	}
	record, withoutHeaders, err := l.restore(original, r.TrustOffsets)
	o.withoutHeaders = withoutHeaders
	if err == nil && original != nil && !withoutHeaders && original.Attrs.IsTransactional() {
		err = r.reader.checkCommitted(ctx, l.source)
	}
	if err != nil || r.DryRun {
		return o, err
	}
	return o, r.writer.write(ctx, record)
}

// original returns the record at the source offset, or nil if it is gone or not needed. In a recreated topic, this run
// may itself have written that offset.
func (r *run) original(ctx context.Context, l letter) (*kgo.Record, error) {
	if l.complete {
		return nil, nil
	}
	record, _, err := r.reader.read(ctx, l.source, false)
	if errors.Is(err, kerr.OffsetOutOfRange) || record != nil && !r.DryRun && r.writer.wrote(record) {
		return nil, nil
	}
	return record, err
}

func (r *run) commit(ctx context.Context, p admin.PartitionRange, at *progress) error {
	if !r.DryRun {
		if err := r.writer.commit(ctx, position{p.Topic, p.Partition, at.all}, at.metadata()); err != nil {
			return err
		}
	}
	for _, o := range r.pending {
		r.result.add(o, r.SkipFailed)
	}
	r.pending = nil
	return nil
}
