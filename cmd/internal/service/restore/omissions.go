package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/partition/status"
)

// ErrPartial comes with ErrDamaged if partitions were offline or unreadable at the restore point.
var ErrPartial = errors.New("it is partial")

// checkOmissions warns of a partial point if the restore needs what it lacks, and refuses one that may be inconsistent.
func (p *planner) checkOmissions(done func(error)) {
	all := p.source.Omitted
	needed := map[string]bool{protocol.OffsetsTopic: p.withGroups(), protocol.TransactionsTopic: p.Topic == ""}
	for _, t := range p.topics {
		needed[t.Name] = true
		if slices.ContainsFunc(t.partitions, func(part backup.Partition) bool { return part.Aborts > 0 }) {
			needed[protocol.TransactionsTopic] = true
		}
	}
	for _, l := range all.Lacking {
		if needed[l.Topic] {
			p.Omitted.Lacking = append(p.Omitted.Lacking, l)
			p.Omitted.LastComplete = all.LastComplete
		}
	}
	if p.Topic == "" && len(all.Excluded) > 0 {
		p.Omitted.Excluded = all.Excluded
		p.warn("%s has left out these topics: %s", config.BackupExclude, strings.Join(all.Excluded, ", "))
	}
	if len(p.source.Damaged) > 0 {
		p.warn("the cluster has found damage in the restore points %v: see 'troupe backup list'", p.source.Damaged)
	}
	switch {
	case len(p.Omitted.Lacking) == 0:
		done(nil)
	case p.AllowDamage, !p.RefusePartial && p.source.onlyEndsEarly():
		p.warn("the restore point is partial: %s", p.Omitted.Summary())
		done(nil)
	default:
		done(fmt.Errorf("%w: %w: %s", ErrDamaged, ErrPartial, p.Omitted.Summary()))
	}
}

// onlyEndsEarly reports whether a partial point is consistent apart from partitions that end early. Transactions and
// the positions of source connectors can depend on the lacking records, and other records on a lacking schema.
func (s *Source) onlyEndsEarly() bool {
	if s.Settings.Transactions || s.Omitted.LastComplete == 0 {
		return false
	}
	for _, t := range s.Settings.Topics {
		if t.Name == protocol.OffsetsTopic { // a restore moves these back to the end of their partition
			continue
		}
		lacking := slices.ContainsFunc(s.Omitted.Lacking, func(l status.Lack) bool { return l.Topic == t.Name })
		for _, p := range s.Partitions(t.Name) {
			if lacking && p.Kind != backup.Data || p.Kind == backup.Positions && p.End > 0 {
				return false
			}
		}
	}
	return true
}

// planLastComplete replaces the refused plan of a partial point, unless the last complete one cannot be restored.
func planLastComplete(r *backup.Reader, req Request, partial *Planned, refusal error, then func(*Planned, error)) {
	req.Selector = backup.Selector{Series: partial.Series, Point: partial.Omitted.LastComplete, Topic: req.Topic}
	Plan(r, req, func(p *Planned, err error) {
		if err != nil {
			then(partial, fmt.Errorf("%w, which cannot be restored: %s", refusal, err.Error()))
			return
		}
		p.Warnings = append(p.Warnings, fmt.Sprintf("using the earlier restore point %d (%s), because point %d (%s) "+
			"is partial: %s; --allow-damage restores the partial one", p.Point.Point, backup.FormatTime(p.Point.Time),
			partial.Point.Point, backup.FormatTime(partial.Point.Time), partial.Omitted.Summary()))
		then(p, nil)
	})
}

// checkExcluded explains why the latest point does not have the requested topic.
func (p *planner) checkExcluded(latest *Source) error {
	if slices.Contains(p.source.Omitted.Excluded, p.Topic) {
		return fmt.Errorf("%w: %s has left topic %s out of restore point %d",
			backup.ErrNoPoint, config.BackupExclude, p.Topic, p.source.Ref.Point)
	}
	if slices.Contains(latest.Omitted.Excluded, p.Topic) {
		p.warn("%s has left topic %s out of later restore points", config.BackupExclude, p.Topic)
	}
	return nil
}
