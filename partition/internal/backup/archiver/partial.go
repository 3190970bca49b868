package archiver

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// A partition that fails holds up restore points for half an interval, and at least outageMin, which outlasts an
// election. After that, points are partial until it has caught up.
const outageMin = 2 * time.Second

// omissionsReported bounds each list of omissions in a report. The entry has all.
const omissionsReported = 1000

// loadLastPoint finds what the backup has of partitions that fail.
func (a *attempt) loadLastPoint(done func(error)) {
	use := func(c *points.Catalog, err error) {
		a.lastPoint = c
		a.lacked = map[protocol.NamedPartition]status.Lack{}
		for _, l := range a.lastOmitted().Lacking {
			a.lacked[protocol.NamedPartition{Topic: l.Topic, Partition: l.Partition}] = l
		}
		done(ofStore(exceptDamage(err))) // the auditor reports damage
	}
	switch latest := a.catalog.Latest; {
	case latest.Point == 0:
		use(nil, nil)
	case a.catalog.Point != nil:
		use(a.catalog, nil)
	case a.lastPoint != nil && a.lastPoint.Latest == latest:
		use(a.lastPoint, nil)
	default:
		a.series.Load(nil, latest.Point, use)
	}
}

func (c *coordinator) lastOmitted() status.Omissions {
	if c.lastPoint == nil || c.lastPoint.Point == nil {
		return status.Omissions{}
	}
	return c.lastPoint.Point.Omitted
}

func (c *coordinator) reportOmissions(r *report) {
	o := c.lastOmitted()
	if len(o.Lacking) > 0 {
		r.Problem = joinTexts(r.Problem, "the last restore point is partial: "+o.Summary())
	}
	o.Lacking = o.Lacking[:min(len(o.Lacking), omissionsReported)]
	o.Excluded = o.Excluded[:min(len(o.Excluded), omissionsReported)]
	r.Omitted = o
}

// tolerates notes that a partition fails or is behind, and reports whether the point may lack it.
func (a *attempt) tolerates(p Partition, isBehind bool) bool {
	_, lacked := a.lacked[p.named()]
	if lacked || isBehind {
		return lacked
	}
	since, known := a.failingSince[p.TopicPartition]
	if !known {
		since = a.began
	}
	a.failing[p.TopicPartition] = since
	return a.began-since >= max(a.config.Interval/2, outageMin)
}

// omit adds a partition to the point with what the backup has of it. offered may be nil.
func (a *attempt) omit(p Partition, o *offer, offered *points.Log, reason error) {
	lack := status.Lack{Topic: p.Name, Partition: p.Partition, Reason: reason.Error()}
	inPoint := cmp.Or(a.lastPoint, &points.Catalog{}).Log(p.TopicPartition)
	if before, ok := a.lacked[p.named()]; ok {
		lack.Since = before.Since
	} else if inPoint != nil {
		lack.Since = a.lastPoint.Time
	}
	if p.Name != protocol.TransactionsTopic {
		l := points.Stale(inPoint, a.catalog.Log(p.TopicPartition), offered, o.Window.Marks[points.MarkFirst])
		if l == nil {
			l = a.emptyLog(p)
		}
		if l != offered && o.Change != nil {
			a.holdFloor(o.Floor) // the agent keeps its draft
		}
		lack.From = l.FirstUndecided()
		a.logs = append(a.logs, l)
		a.seen = append(a.seen, points.Frozen(l, p.Mirrored))
	}
	a.omitted.Lacking = append(a.omitted.Lacking, lack)
	a.omitted.LastComplete = a.catalog.Latest.Point
	if len(a.lacked) > 0 {
		a.omitted.LastComplete = a.lastOmitted().LastComplete
	}
}

func (a *attempt) emptyLog(p Partition) *points.Log {
	l := a.config.logOf(p.TopicPartition, p.Name, a.key)
	l.Stamp = a.header.ID
	l.Began = a.header.Sequence
	l.Last = tiering.LastBatch{Epoch: format.NoEpoch}
	return &l
}

// exclusionWarning says that the coordinator does not apply this node's backup.exclude.topics.
func exclusionWarning(meta Metadata, r *report) string {
	if !meta.Ready || r.Series == "" || slices.Equal(meta.Exclude, r.Exclude) {
		return ""
	}
	return fmt.Sprintf("backup.exclude.topics is %v on some nodes, but node %d last applied %v",
		meta.Exclude, r.Coordinator, r.Exclude)
}
