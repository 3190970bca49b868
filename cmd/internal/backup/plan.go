package backup

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// groupsNamed bounds the groups in a table. JSON has all.
const groupsNamed = 20

// PlanTable shows what a restore brings back, what is newer, and what is damaged.
func PlanTable(p *backup.Plan) [][]string {
	out := [][]string{
		{"Restore point", fmt.Sprintf("%d (%s)", p.Point.Point, backup.FormatTime(p.Point.Time))},
		{"Series", p.Series + " in " + p.URL},
		{"Groups", groupList(p.Groups)},
	}
	if p.Users+p.ACLs+p.Quotas+p.Schemas > 0 {
		out = append(out, []string{"Metadata", strings.Join([]string{display.Count(p.Users, "user"),
			display.Count(p.ACLs, "ACL"), display.Count(p.Quotas, "quota"), display.Count(p.Schemas, "registry record"),
		}, ", ")})
	}
	for _, s := range p.Space {
		out = append(out, []string{"Space", fmt.Sprintf("%s needed, %s free in %s",
			display.Bytes(s.Needed), display.Bytes(s.Free), s.Directory)})
	}
	out = append(out, nil, []string{"TOPIC", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE", ""})
	for _, t := range p.Topics {
		var notes []string
		if t.Source != t.Name {
			notes = append(notes, "from "+t.Source)
		}
		if t.Local {
			notes = append(notes, "gets new offsets")
		}
		out = append(out, []string{t.Name, display.Decimal(t.Partitions), display.Decimal(t.ReplicationFactor),
			display.Decimal(t.Offsets), display.Bytes(t.Bytes), strings.Join(notes, ", ")})
	}
	out = append(append(out, nil), newerRows(p)...)
	if len(p.Damage)+len(p.Omitted.Lacking)+len(p.Warnings) > 0 {
		out = append(out, nil)
	}
	for _, d := range p.Damage {
		out = append(out, []string{"unreadable: " + d.String()})
	}
	for _, l := range p.Omitted.Lacking {
		out = append(out, []string{"lacks: " + l.String()})
	}
	for _, w := range p.Warnings {
		out = append(out, []string{"warning: " + w})
	}
	return out
}

func groupList(groups []string) string {
	if len(groups) > groupsNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(groups[:groupsNamed], ", "), len(groups)-groupsNamed)
	}
	return display.OrDash(strings.Join(groups, ", "))
}

func newerRows(p *backup.Plan) [][]string {
	n := p.Newer
	latest := fmt.Sprintf("point %d (%s)", n.Latest.Point, backup.FormatTime(n.Latest.Time))
	rest := []string{"What was written after " + latest + " is not in the backup."}
	if len(n.Topics) == 0 && !n.Settings {
		return [][]string{rest}
	}
	out := [][]string{{"Newer, and not restored, up to " + latest + ":"}}
	for _, t := range n.Topics {
		what := display.Decimal(t.Offsets) + " more offsets"
		if t.Deleted {
			what = "deleted"
		} else if t.Created {
			what = "created, with " + display.Decimal(t.Offsets) + " offsets"
		}
		out = append(out, []string{"  " + t.Name, what})
	}
	if n.Settings {
		out = append(out, []string{"  changes of settings, users, ACLs or quotas"})
	}
	return append(out, rest)
}
