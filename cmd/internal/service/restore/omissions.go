package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition/backup"
)

// ErrPartial comes with ErrDamaged if partitions were offline or unreadable at the restore point.
var ErrPartial = errors.New("it is partial")

// checkOmissions refuses a partial point if the restore needs what it lacks, unless damage is allowed.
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
	case p.AllowDamage:
		p.warn("the restore point is partial: %s", p.Omitted.Summary())
		done(nil)
	default:
		done(fmt.Errorf("%w: %w: %s", ErrDamaged, ErrPartial, p.Omitted.Summary()))
	}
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
