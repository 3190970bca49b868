package link

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/record"
)

// Phase says which cluster a topic's producers write to.
type Phase string

// The phases of a topic. See the package comment.
const (
	Following   Phase = "following"
	Promoting   Phase = "promoting"
	CutOver     Phase = "cut_over"
	RollingBack Phase = "rolling_back"
	RolledBack  Phase = "rolled_back"
)

// Transfer is the record of a topic's cutover. A topic that follows the source has none.
type Transfer struct {
	Phase    Phase     `json:"phase"`
	Time     time.Time `json:"time"`
	SourceID string    `json:"source_id"`
	TargetID string    `json:"target_id"`
	Ends     []int64   `json:"ends"` // of the target at the cutover, by partition
	Failover bool      `json:"failover,omitempty"`
	// Settings are the explicit ones of the target at the cutover.
	Settings map[string]string `json:"settings,omitempty"`
	Returned bool              `json:"returned,omitempty"` // a rollback has copied everything
}

func (t Transfer) end(partition int32) int64 {
	if int(partition) < len(t.Ends) {
		return t.Ends[partition]
	}
	return 0
}

// Transfers returns the topics that were cut over, by their names on the source.
func (s *Store) Transfers() map[string]Transfer {
	out := map[string]Transfer{}
	for _, name := range s.Names(keyTopic) {
		var t Transfer
		if s.Get(keyTopic+name, &t) {
			out[name] = t
		}
	}
	return out
}

// Internal reports whether a topic holds the state of brokers or of a link, and is never copied as a topic.
func Internal(name string) bool {
	_, state := AliasOf(name)
	return state || slices.Contains(
		[]string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata"}, name)
}

// relation is what a source topic and the target topic of its name have to do with each other.
type relation uint8

const (
	excluded    relation = iota
	unreadable           // one side could not be described
	missing              // on the target, or vacant there
	refused              // missing, and it cannot be created
	following            // the target topic is the link's copy
	clashing             // the target topic is not the link's
	orphaned             // the copy's source topic was deleted or recreated
	transferred          // it was cut over
)

// pair is a source topic and its copy. Either may be nil.
type pair struct {
	name, remote   string
	source, target *clusterapi.Topic
	transfer       Transfer
	// Invariant: a following or orphaned pair has a target, and a transferred one has a phase.
	relation relation
}

// mark is the value of mirror.source: ALIAS/TOPIC, and /ID if the source has topic IDs.
func mark(alias string, source *clusterapi.Topic) string {
	return strings.TrimSuffix(alias+"/"+source.Name+"/"+idText(source.ID), "/")
}

func idText(id kadm.TopicID) string {
	if id == (kadm.TopicID{}) {
		return ""
	}
	return id.String()
}

// parseMark returns the source topic of a copy that belongs to this link.
func parseMark(alias string, target *clusterapi.Topic) (name, id string, ours bool) {
	rest, ours := strings.CutPrefix(target.Settings.Value(record.MirrorSource), alias+"/")
	name, id, _ = strings.Cut(rest, "/")
	return name, id, ours
}

// relate classifies a pair that is not excluded. If the source is down, a copy counts as following.
func (p *pair) relate(alias string, sourceDown bool) relation {
	sameTarget := p.target != nil && (p.target.Err != nil || idText(p.target.ID) == p.transfer.TargetID)
	switch {
	case p.transfer.Phase == Promoting && p.err() == nil && (!sameTarget || p.marked(alias)):
		if p.target == nil { // the cutover was interrupted before any producer could write
			return missing
		}
	case p.transfer.Phase != "" && (p.transfer.Phase != RolledBack || sameTarget):
		return transferred
	case p.err() != nil:
		return unreadable
	case p.target == nil:
		return missing
	}
	switch name, id, ours := parseMark(alias, p.target); {
	case !ours && p.target.Vacant:
		return missing
	case !ours || name != p.name:
		return clashing
	case sourceDown:
		return following
	case p.source == nil || id != "" && idText(p.source.ID) != "" && id != idText(p.source.ID):
		return orphaned
	}
	return following
}

// marked reports whether the target topic is a mirror topic of this link.
func (p *pair) marked(alias string) bool {
	return p.target != nil && strings.HasPrefix(p.target.Settings.Value(record.MirrorSource), alias+"/")
}

func (p *pair) err() error {
	for _, t := range []*clusterapi.Topic{p.source, p.target} {
		if t != nil && t.Err != nil {
			return t.Err
		}
	}
	return nil
}

// view is the topics of both clusters at one time.
type view struct {
	Scope
	source, target *clusterapi.Metadata
	pairs          map[string]*pair // by name on the source, also outside the scope

	sourceBroker, targetBroker   clusterapi.Settings // see addBrokerSettings
	sourceSecrets, targetSecrets []string
}

// in returns the pairs in the scope that have one of the relations, sorted.
func (v *view) in(relations ...relation) (out []*pair) {
	for _, name := range collect.SortedKeys(v.pairs) {
		if p := v.pairs[name]; slices.Contains(relations, p.relation) && v.hasTopic(name) {
			out = append(out, p)
		}
	}
	return out
}

// survey pairs the topics of the clusters. With detailed, those in the scope have all their settings.
func (l *Link) survey(ctx context.Context, scope Scope, detailed bool) (v *view, err error) {
	v = &view{Scope: scope}
	v.source, v.target, err = l.metadata(ctx)
	if err != nil {
		return nil, err
	}
	if err := l.target.Describe(ctx, v.target.Topics, record.MirrorSource, "cleanup.policy"); err != nil {
		return nil, err
	}
	if err := l.addHidden(ctx, v); err != nil {
		return nil, err
	}
	if !l.ReadACLs {
		if err := l.addBrokerSettings(ctx, v); err != nil {
			return nil, err
		}
	}
	l.match(v, false)
	if err := l.findVacant(ctx, v); err != nil {
		return nil, err
	}
	if !detailed {
		return v, nil
	}
	sources, targets := map[string]*clusterapi.Topic{}, map[string]*clusterapi.Topic{}
	for _, p := range v.in(missing, following, orphaned, transferred) {
		if p.source != nil {
			sources[p.name] = p.source
		}
		if p.target != nil {
			targets[p.remote] = p.target
		}
	}
	if err := l.source.Describe(ctx, sources); err != nil {
		return nil, err
	}
	err = l.target.Describe(ctx, targets)
	l.match(v, false)
	return v, err
}

// surveyTarget is survey without the source.
func (l *Link) surveyTarget(ctx context.Context, scope Scope) (v *view, err error) {
	v = &view{Scope: scope, source: &clusterapi.Metadata{}}
	if err = l.store.Refresh(ctx); err != nil {
		return nil, err
	}
	v.target, err = l.target.Metadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	err = l.target.Describe(ctx, v.target.Topics, record.MirrorSource)
	l.match(v, true)
	return v, err
}

// copies returns the source names of the link's mirror topics.
func (l *Link) copies(target *clusterapi.Metadata) (out []string) {
	for _, t := range target.Topics {
		if name, _, ours := parseMark(l.Alias, t); ours && l.Remote(name) == t.Name {
			out = append(out, name)
		}
	}
	return out
}

// addHidden adds the source topics that the client may not describe, with that error. A list of all topics omits them,
// which must not pass for a deletion or for a complete list.
func (l *Link) addHidden(ctx context.Context, v *view) error {
	names := slices.Concat(l.copies(v.target), l.store.Names(keyTopic), v.Topics)
	for p := range l.sourceSizes(ctx) {
		if v.source.Topics[p.Topic] == nil && !l.ReadACLs { // as in MirrorMaker 2, ACLs can select a mirror's topics
			names = append(names, p.Topic)
		}
	}
	names = slices.DeleteFunc(collect.Union(names), func(name string) bool { return v.source.Topics[name] != nil })
	if len(names) == 0 {
		return nil
	}
	named, err := l.source.Metadata(ctx, names)
	if err == nil {
		maps.Copy(v.source.Topics, named.Topics)
	}
	return err
}

func (l *Link) match(v *view, sourceDown bool) {
	v.pairs = map[string]*pair{}
	transfers := l.store.Transfers()
	names := collect.Union(collect.SortedKeys(v.source.Topics), l.copies(v.target), collect.SortedKeys(transfers))
	for _, name := range names {
		p := &pair{name: name, remote: l.Remote(name), source: v.source.Topics[name], transfer: transfers[name]}
		p.target = v.target.Topics[p.remote]
		if l.ExcludeTopic(name) == "" || p.transfer.Phase != "" {
			p.relation = p.relate(l.Alias, sourceDown)
		}
		if !Internal(name) && (p.source != nil || p.target != nil) {
			v.pairs[name] = p
		}
	}
}

// sizesAge is how long the sizes of the source's partitions are cached.
const sizesAge = 30 * time.Second

// sourceSizes returns the bytes of each partition, as far as the brokers report them: some services never do.
func (l *Link) sourceSizes(ctx context.Context) map[Partition]int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.sizesTime) > sizesAge {
		ctx, cancel := context.WithTimeout(ctx, clusterapi.LeaderWait)
		defer cancel()
		dirs, _ := l.source.Admin.DescribeAllLogDirs(ctx, nil)
		l.sizes, l.sizesTime = map[Partition]int64{}, time.Now()
		dirs.Each(func(dir kadm.DescribedLogDir) {
			dir.Topics.Each(func(r kadm.DescribedLogDirPartition) {
				p := Partition{Topic: r.Topic, Partition: r.Partition}
				l.sizes[p] = max(l.sizes[p], r.Size)
			})
		})
	}
	return l.sizes
}

// brokerOwns reports whether a topic exists on a cluster that no application uses yet. Connect's topics do not count,
// because a copied ACL could reveal the secrets of connectors.
func brokerOwns(broker clusterapi.Settings, topic string) bool {
	return topic == broker.Value(clusterapi.AuditTopic) || topic == SchemasTopic
}

// brokerWrites reports whether a broker needs to produce to a topic at any time.
func brokerWrites(broker clusterapi.Settings, topic string) bool {
	return topic == broker.Value(clusterapi.AuditTopic) || broker.Value(clusterapi.ConnectEnable) == "true" &&
		slices.Contains([]string{"connect-configs", "connect-offsets", "connect-status"}, topic)
}
