package restore

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/backup"
)

// planPin is how long a plan's pin lasts. The restorer replaces it.
const planPin = 15 * time.Minute

// errNotSecret is in the error for a copy that the backup would not encrypt.
var errNotSecret = errors.New("the backup would not encrypt the copy of this secret topic")

// ErrDamaged is in the error for a restore point that lacks objects. The plan lists them.
var ErrDamaged = errors.New("the restore point is corrupt or incomplete")

// Request asks for the plan of a restore.
type Request struct {
	backup.Selector
	URL string
	// As and Groups are those of a backup.TopicRequest, if the Selector has a topic.
	As     string
	Groups bool
	// Selection and NoCopy are those of protocol.Restore, if it has none.
	Selection []string
	NoCopy    bool
	// Secret is backup.Config.Secret of the cluster that gets the topic. If it is nil, Values decide.
	Secret func(topic string) bool
	// Values are the settings of the brokers that will have the restored data.
	Values config.Values
	// Download checks the content of all objects, and not only their sizes. Progress may be nil.
	Download    bool
	Progress    func(bytes, total int64)
	AllowDamage bool
	// RefusePartial fails the plan of every partial point, and never chooses an earlier one instead.
	RefusePartial bool
	// OriginSeries is the series from which the cluster that gets the topic was restored, or empty.
	OriginSeries string
	// MustPin fails the plan without a pin. Otherwise that is a warning, because the store may be read-only.
	MustPin bool
	// ID is that of the restore, which pins the point. Empty is a dry run.
	ID  string
	Now time.Time
}

// Planned is a restore that is ready to begin.
type Planned struct {
	backup.Plan
	Restore protocol.Restore
	// LocalBytes is the size of the topics that are written again, and TieredBytes that of the others.
	LocalBytes, TieredBytes int64

	source *Source
	paused []string // the warnings of a branch
}

// planner is one run of Plan.
type planner struct {
	Request
	*Planned
	topics []selection
}

// Plan reads all that a restore reads before it serves, and checks that the other objects exist. With ErrDamaged, there
// is a plan too.
func Plan(r *backup.Reader, req Request, then func(*Planned, error)) {
	if req.Secret == nil {
		empty := image.Empty()
		req.Secret = func(topic string) bool { return controller.IsSecret(empty, req.Values.Static, topic) }
	}
	keepsOffsets := req.Topic == ""
	planOnce(r, req, keepsOffsets, func(p *Planned, err error) {
		// Keeping offsets has more topics written again, which is impossible if they are damaged.
		if keepsOffsets && req.AllowDamage && (backup.IsDamage(err) || errors.Is(err, ErrDamaged)) {
			planOnce(r, req, false, then)
			return
		}
		if errors.Is(err, ErrPartial) && req.Point == 0 && !req.RefusePartial && p.Omitted.LastComplete > 0 {
			planLastComplete(r, req, p, err, then)
			return
		}
		then(p, err)
	})
}

func planOnce(r *backup.Reader, req Request, keepsOffsets bool, then func(*Planned, error)) {
	Open(r, req.Selector, func(s *Source, err error) {
		if err != nil {
			then(nil, err)
			return
		}
		s.static = req.Values.Static
		p := &planner{Request: req, Planned: &Planned{source: s}}
		p.Plan = backup.Plan{Restore: req.ID, URL: req.URL, Series: s.Series, Cluster: s.Cluster, Point: s.Ref}
		p.Restore = protocol.Restore{
			ID: req.ID, URL: req.URL, Series: s.Series, Point: s.Ref.Point, PointTime: s.Time,
			Started: req.Now.UnixMilli(), Selection: req.Selection, NoCopy: req.NoCopy, KeepsOffsets: keepsOffsets,
		}
		backup.Steps(func(err error) {
			s.UnlessExpired(err, func(err error) {
				if err != nil && !errors.Is(err, ErrDamaged) {
					p.Planned = nil
				}
				then(p.Planned, err)
			})
		}, p.compare, p.checkSelection, p.verify, p.readGroups, p.readLocal, p.checkOmissions, p.pin)
	})
}

func (p *planner) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// compare selects the topics, and finds what is newer.
func (p *planner) compare(done func(error)) {
	s := p.source
	p.openLatest(s.Latest.Point, func(latest *Source) {
		if err := p.choose(latest); err != nil {
			done(err)
			return
		}
		if p.Topic == "" {
			p.describeCluster()
			p.describeNewer(latest)
			done(nil)
			return
		}
		last := latest.Ref.Point
		for _, d := range latest.Deleted {
			if d.ID == p.topics[0].id().String() {
				last = d.Last.Point
			} else if d.Topic == p.Topic && d.Last.Point >= s.Oldest.Point {
				p.warn("another topic named %s was deleted after point %d (%s); --point or --at restores that one",
					d.Topic, d.Last.Point, backup.FormatTime(d.Last.Time))
			}
		}
		p.openLatest(last, func(last *Source) {
			p.describeNewer(last)
			done(nil)
		})
	})
}

// openLatest returns a later point, or the source itself if that cannot be read: it must not prevent the restore.
func (p *planner) openLatest(point int64, then func(*Source)) {
	if point <= p.source.Ref.Point {
		then(p.source)
		return
	}
	Open(p.source.reader, backup.Selector{Series: p.source.Series, Point: point}, func(s *Source, err error) {
		if err != nil {
			s = p.source
			p.warn("cannot tell what is newer than the restore point: %v", err)
		}
		then(s)
	})
}

func (p *planner) choose(latest *Source) error {
	if err := p.checkExcluded(latest); err != nil {
		return err
	}
	s, r := p.source, &p.Restore
	switch found := s.Partitions(p.Topic); {
	case p.Topic == "":
	case protocol.IsInternal(p.Topic):
		return fmt.Errorf("%w: %s is restored only with its cluster", backup.ErrNoPoint, p.Topic)
	case len(found) == 0:
		hint := "; it may be newer than that, or deleted for longer than backup.retention.ms"
		if p.OriginSeries != "" && p.OriginSeries != s.Series {
			hint += "; for a topic from before this cluster's restore, add --series=" + p.OriginSeries
		}
		for _, d := range latest.Deleted {
			if d.Topic != p.Topic {
				continue
			}
			hint = fmt.Sprintf("; the last one that has it is %d (%s)", d.Last.Point, backup.FormatTime(d.Last.Time))
			if d.Last.Point < s.Oldest.Point {
				hint += ", which has expired after backup.retention.ms"
			}
		}
		return fmt.Errorf("%w: restore point %d (%s) has no topic %s%s",
			backup.ErrNoPoint, s.Ref.Point, backup.FormatTime(s.Time), p.Topic, hint)
	case (encrypted(found) || p.Secret(p.Topic)) && p.As != "" && !p.Secret(p.As) &&
		!config.IsSecretName(p.As, []string{p.Topic}):
		return fmt.Errorf("%w: name it %s%s, or list %s in %s", errNotSecret, p.Topic, config.SecretSuffix, p.As,
			config.SecretTopics)
	default:
		if slices.ContainsFunc(found, func(part backup.Partition) bool { return part.Aborts > 0 }) {
			p.warn("transactions were open at the restore point, and are aborted in this topic; " +
				"other topics keep their part of those that commit")
		}
		r.Source = found[0].Topic
		r.Name = p.As
		r.Groups = p.Groups
		if p.As == "" {
			r.Name = p.Topic
		}
	}
	p.topics = s.selected(r, p.Secret)
	for _, t := range p.topics {
		planned := backup.PlannedTopic{
			Name: t.as, Source: t.Name, Partitions: len(t.partitions), ReplicationFactor: int(t.ReplicationFactor),
			Local: t.renumbered(),
		}
		for _, part := range t.partitions {
			planned.Offsets = planned.Offsets + part.End - part.Start
			planned.Bytes += part.Bytes
		}
		if t.local() {
			p.LocalBytes += planned.Bytes
		} else {
			p.TieredBytes += planned.Bytes
		}
		p.warnOfChanges(t)
		p.Topics = append(p.Topics, planned)
	}
	return nil
}

// warnOfChanges says how a topic will differ from its original.
func (p *planner) warnOfChanges(t selection) {
	settings := entriesOf(t.Config)
	if p.Groups && t.local() {
		p.warn("the positions of groups are not restored, because the records get new offsets")
	}
	if source, _ := config.Find(settings, record.MirrorSource); source != "" && t.local() {
		p.warn("topic %s is no longer a mirror, because its offsets change", t.Name)
	}
	if (t.secret || p.Secret(t.as)) && !encrypted(t.partitions) {
		p.warn("topic %s is secret, so its records are written again; the restore point has them in clear", t.as)
	}
	switch {
	case p.Topic == "" || !config.IsIceberg(settings):
	case t.as != t.Name:
		p.warn("the copy gets no Iceberg table, and none of the original's %s* settings", config.IcebergPrefix)
	default:
		p.warn("the Iceberg table %s belongs to the deleted topic; while it exists, the restored one needs another %s",
			config.IcebergTableName(t.Name, settings), config.IcebergTable)
	}
}

func (p *planner) describeCluster() {
	records := controller.RestorableRecords(p.source.Metadata)
	img, _ := image.Empty().Apply(0, records)
	p.Users = len(img.ScramUsers())
	for _, r := range records {
		switch r.(type) {
		case *image.ACLAdded:
			p.ACLs++
		case *image.QuotaChanged:
			p.Quotas++
		}
	}
	if p.Values.Static == nil {
		return // there is no new cluster to compare with
	}
	if p.source.Settings.Authorizer && !enforcesACLs(p.Values) {
		p.warn("the original enforced its ACLs, but this node has no authorizer.class.name: " +
			"every client can do everything")
	}
	if n := p.source.Settings.NodeSettings; n > 0 {
		p.warn("%d dynamic settings of single brokers are not restored", n)
	}
	p.findTables()
}

func (p *planner) describeNewer(latest *Source) {
	p.Newer.Latest = latest.Ref
	for _, t := range p.topics {
		now, newer := latest.Partitions(t.Name), backup.NewerTopic{Name: t.Name}
		newer.Deleted = len(now) == 0 || now[0].Topic != t.id()
		if !newer.Deleted {
			newer.Offsets = endsOf(now) - endsOf(t.partitions)
		}
		if newer.Deleted || newer.Offsets > 0 {
			p.Newer.Topics = append(p.Newer.Topics, newer)
		}
	}
	for _, t := range latest.Settings.Topics {
		now, then := latest.Partitions(t.Name), p.source.Partitions(t.Name)
		i := slices.IndexFunc(p.topics, func(o selection) bool { return o.id() == now[0].Topic })
		if i >= 0 && (!slices.Equal(t.Config, p.topics[i].Config) || t.Partitions != p.topics[i].Partitions) {
			p.Newer.Settings = true
		}
		if p.Topic == "" && !protocol.IsInternal(t.Name) && (len(then) == 0 || then[0].Topic != now[0].Topic) {
			p.Newer.Topics = append(p.Newer.Topics, backup.NewerTopic{Name: t.Name, Offsets: endsOf(now),
				Created: true})
		}
	}
	if p.Topic == "" && !bytes.Equal(latest.Settings.Records, p.source.Settings.Records) {
		p.Newer.Settings = true
	}
}

func endsOf(partitions []backup.Partition) (sum int64) {
	for _, p := range partitions {
		sum += p.End
	}
	return sum
}

func (p *planner) withGroups() bool { return p.Topic == "" || p.Groups }

func (p *planner) verify(done func(error)) {
	how, total, checked := backup.Verification{Download: p.Download}, int64(0), int64(0)
	for _, t := range p.topics {
		how.Partitions = append(how.Partitions, t.partitions...)
	}
	if p.withGroups() {
		how.Partitions = append(how.Partitions, p.source.Partitions(protocol.OffsetsTopic)...)
	}
	for _, part := range how.Partitions {
		total += part.Bytes
	}
	if p.Progress != nil {
		how.Progress = func(bytes int64) {
			checked += bytes
			p.Progress(min(checked, total), total)
		}
	}
	p.source.Verify(how, func(damage []backup.Damage, err error) {
		p.Damage = damage
		if err == nil && len(damage) > 0 && !p.AllowDamage {
			err = fmt.Errorf("%w: %v", ErrDamaged, damage[0])
			if len(damage) > 1 {
				err = fmt.Errorf("%w, and %d more", err, len(damage)-1)
			}
		} else if len(damage) > 0 {
			p.warn("unreadable offsets hold up the restore, and their partitions' backup, until the objects are " +
				"back or 'troupe topic trim' has passed them")
		}
		done(err)
	})
}

func (p *planner) readGroups(done func(error)) {
	if !p.withGroups() {
		done(nil)
		return
	}
	p.source.Groups(func(groups []Group, err error) {
		var targets []target
		for _, t := range p.topics {
			targets = append(targets, target{selection: t})
		}
		for _, g := range positionsIn(groups, targets) {
			p.Plan.Groups = append(p.Plan.Groups, g.ID)
		}
		done(err)
	})
}

func (p *planner) readLocal(done func(error)) {
	var logs []backup.Partition
	for _, t := range p.topics {
		if t.local() {
			logs = append(logs, t.partitions...)
		}
	}
	backup.Each(len(logs), logsAtOnce, func(i int, next func(error)) {
		count := 0
		var ofConnectors []record.Record
		p.source.Records(logs[i], func(r record.Record) error {
			count++
			if bytes.HasPrefix(r.Key, []byte(connectorKey)) || bytes.HasPrefix(r.Key, []byte(targetKey)) {
				ofConnectors = append(ofConnectors, clone(r))
			}
			return nil
		}, func(err error) {
			if logs[i].Name == protocol.SchemasTopic {
				p.Schemas += count
			}
			if names := connectorsIn(ofConnectors); len(names) > 0 {
				p.paused = append(p.paused, pausedConnectors(logs[i].Name, names))
			}
			next(err)
		})
	}, done)
}

func (p *planner) pin(done func(error)) {
	if p.ID == "" {
		done(nil)
		return
	}
	s := p.source
	s.reader.Pin(s.Series, s.Ref.Point, p.ID, p.Now.Add(planPin), func(err error) {
		if err != nil && p.MustPin {
			done(fmt.Errorf("cannot pin the restore point: %w", err))
			return
		} else if err != nil {
			p.warn("%s", unpinned(err))
		}
		s.CheckExpiry(done)
	})
}

func unpinned(err error) string {
	return fmt.Sprintf("cannot pin the restore point (%v): if it expires before its records are copied, "+
		"reading those fails", err)
}
