package restore

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition/backup"
)

const (
	// pointsCompared is how many restore points show the interval of a backup.
	pointsCompared = 4
	// lateMargin allows for slow uploads and for differences between clocks.
	lateMargin = 5 * time.Second
)

func matches(pattern, topic string) bool {
	ok, _ := path.Match(pattern, topic) // checkSelection refuses a malformed one
	return ok
}

// selects reports whether a protocol.Restore.Selection includes a topic. Records cannot be decoded without the schemas.
func selects(patterns []string, topic string) bool {
	return len(patterns) == 0 || topic == protocol.SchemasTopic ||
		slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, topic) })
}

func (p *planner) checkSelection(done func(error)) {
	for _, pattern := range p.Selection {
		if !slices.ContainsFunc(p.topics, func(t selection) bool { return matches(pattern, t.Name) }) {
			done(fmt.Errorf("%w: no topic of restore point %d matches %q", backup.ErrNoPoint, p.Restore.Point, pattern))
			return
		}
	}
	done(nil)
}

// findTables adds the tables to what a branch pauses.
func (p *planner) findTables() {
	hasTable := func(t selection) bool { return config.IsIceberg(entriesOf(t.Config)) }
	if sharesTables(p.Values.Static) && slices.ContainsFunc(p.topics, hasTable) {
		p.paused = append(p.paused, pausedTables)
	}
}

// WritesOutside reports whether the restored cluster has connectors, mirrors or tables that a branch would pause.
func (p *Planned) WritesOutside() bool { return len(p.paused) > 0 }

// MakeBranch changes the plan of a cluster into that of a branch.
func (p *Planned) MakeBranch() {
	p.Branch = true
	p.Restore.Branch = true
	p.Warnings = append(p.Warnings, p.paused...)
}

// Pulse is what a backup shows of whether its cluster still runs.
type Pulse struct {
	Latest backup.Ref
	// Overdue is the time by which a running cluster has written another restore point.
	Overdue time.Time
}

// ReadPulse returns that of a series. interval is assumed if the series has only one point.
func ReadPulse(r *backup.Reader, series string, interval time.Duration, then func(Pulse, error)) {
	r.Points(series, pointsCompared, func(points []backup.Listed, err error) {
		points = slices.DeleteFunc(points, func(l backup.Listed) bool { return l.Time == 0 })
		if err != nil || len(points) == 0 {
			then(Pulse{}, err)
			return
		}
		var gaps []time.Duration
		for i, older := range points[1:] {
			gaps = append(gaps, time.Duration(points[i].Time-older.Time)*time.Millisecond)
		}
		if len(gaps) > 0 {
			slices.Sort(gaps)
			interval = gaps[len(gaps)/2]
		}
		then(Pulse{points[0].Ref, time.UnixMilli(points[0].Time).Add(2*interval + lateMargin)}, nil)
	})
}
