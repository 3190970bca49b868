package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// claim says that a Translated link writes to a target topic.
type claim struct {
	Topic    string `json:"topic"`            // on the source
	TargetID string `json:"target_id"`        // the claim is void for another
	Shared   bool   `json:"shared,omitempty"` // the topic is not the link's, and gets only records
	// Upstream is the IDs of the clusters that its records come from, or nil while none are copied.
	Upstream []string `json:"upstream"`
}

func (t *Translated) claimOf(p *pair) (c claim, valid bool) {
	found := t.Link.store.Get(keyClaim+p.remote, &c)
	return c, found && p.target != nil && c.TargetID == idText(p.target.ID)
}

// verdict is what a Translated link may do with a target topic that exists.
type verdict uint8

const (
	noVerdict verdict = iota
	ownTopic
	sharedTopic
	foreignTopic
	loopingTopic
)

func (v verdict) writes() bool { return v == ownTopic || v == sharedTopic }

// claimView is a view in which only the link's own topics are following. The others are clashing.
type claimView struct {
	*view
	verdicts map[string]verdict
	upstream map[string][]string // see lineage
}

func (v *claimView) loops(p *pair) bool { return slices.Contains(v.upstream[p.name], v.target.ID) }

func (v *claimView) judge(p *pair, as verdict) {
	v.verdicts[p.name], p.relation = as, clashing
	if as == ownTopic {
		p.relation = following
	}
}

func (t *Translated) survey(ctx context.Context, scope Scope) (_ *claimView, err error) {
	l := t.Link
	v := &claimView{view: &view{Scope: scope, pairs: map[string]*pair{}}, verdicts: map[string]verdict{}}
	v.source, v.target, err = l.metadata(ctx)
	if err != nil {
		return nil, err
	}
	names, err := t.addClaimed(ctx, v.source)
	if err != nil {
		return nil, err
	}
	v.upstream, err = t.lineage(ctx, v.source)
	if err != nil {
		return nil, err
	}
	var unclaimed []*pair
	for _, name := range names {
		p := &pair{name: name, remote: l.Remote(name), source: v.source.Topics[name]}
		p.target = v.target.Topics[p.remote]
		switch c, claimed := t.claimOf(p); {
		case Internal(name) || p.source == nil && !claimed:
			continue
		case l.ExcludeTopic(name) != "":
		case l.store.has(keyPromoted + p.remote):
			p.relation, p.transfer.Phase = transferred, CutOver
		case p.err() != nil:
			p.relation = unreadable
		case p.source == nil:
			p.relation = orphaned
		case v.loops(p):
			v.judge(p, loopingTopic)
		case p.target == nil:
			p.relation = missing
		case !claimed:
			unclaimed = append(unclaimed, p)
		case c.Shared:
			v.judge(p, t.unrelated(p))
		default:
			v.judge(p, ownTopic)
		}
		v.pairs[name] = p
	}
	return v, t.adopt(ctx, v, unclaimed)
}

// addClaimed adds the claimed topics that the source hides from the client, and returns the names of all.
func (t *Translated) addClaimed(ctx context.Context, source *clusterapi.Metadata) ([]string, error) {
	claimed, err := t.Claimed(ctx)
	unlisted := slices.DeleteFunc(collect.SortedKeys(claimed), func(name string) bool {
		return source.Topics[name] != nil
	})
	if err == nil && len(unlisted) > 0 {
		var named *clusterapi.Metadata
		if named, err = t.Link.source.Metadata(ctx, unlisted); err == nil {
			maps.Copy(source.Topics, named.Topics)
		}
	}
	return collect.Union(collect.SortedKeys(source.Topics), unlisted), err
}

// unrelated judges a topic that is not the link's. Without a store, one that got records would later seem inherited.
func (t *Translated) unrelated(p *pair) verdict {
	if t.AdoptExisting {
		return ownTopic
	}
	if t.MirrorMaker && len(p.target.Leaders) >= len(p.source.Leaders) && t.Link.store.Volatile() == nil {
		return sharedTopic
	}
	return foreignTopic
}

// adopt judges target topics without a claim. The link owns those that an earlier mirror wrote, and those that never
// had a record, unless another link has them.
func (t *Translated) adopt(ctx context.Context, v *claimView, pairs []*pair) error {
	if len(pairs) == 0 {
		return nil
	}
	marks, err := t.Link.target.Marks(ctx, targets(pairs))
	if err != nil {
		return err
	}
	rivals, err := t.rivals(ctx, v.target)
	if err != nil {
		return err
	}
	all := t.Link.target.Bounds(ctx, targets(pairs))
	for _, p := range pairs {
		used, inherited, offline := rivals[p.remote], false, error(nil)
		for i := range int32(len(p.target.Leaders)) {
			b := all[Partition{Topic: p.remote, Partition: i}]
			used, offline = used || b.End > 0, cmp.Or(offline, b.Err)
		}
		if used && !t.Link.store.has(keyClaim+p.remote) { // a void claim means that the copy was deleted
			if inherited, err = t.Inherited(ctx, p.name); err != nil {
				return err
			}
		}
		switch {
		case marks[p.remote] != "":
			v.judge(p, foreignTopic)
		case !used && offline != nil:
			p.relation, p.target.Err = unreadable, offline
		case !used || inherited:
			v.judge(p, ownTopic)
		default:
			v.judge(p, t.unrelated(p))
		}
	}
	return nil
}

// activeClaims returns the claims under which records are written to the topics of a cluster.
func (s *Store) activeClaims(m *clusterapi.Metadata) map[string]claim {
	out := map[string]claim{}
	for _, name := range s.Names(keyClaim) {
		var c claim
		if t := m.Topics[name]; t != nil && s.Get(keyClaim+name, &c) && c.TargetID == idText(t.ID) &&
			c.Upstream != nil && !s.has(keyPromoted+name) {
			out[name] = c
		}
	}
	return out
}

// rivals returns the target topics that other links write to.
func (t *Translated) rivals(ctx context.Context, target *clusterapi.Metadata) (map[string]bool, error) {
	out := map[string]bool{}
	return out, t.Link.eachOther(ctx, target, func(s *Store) {
		for topic := range s.activeClaims(target) {
			out[topic] = true
		}
	})
}

// lineage returns, for each source topic that is a copy, the IDs of the clusters that its records come from. It reads
// the state topics of the links into the source, as far as the client may.
func (t *Translated) lineage(ctx context.Context, source *clusterapi.Metadata) (map[string][]string, error) {
	out, bound := map[string][]string{}, map[string]string{}
	for name, state := range source.Topics {
		alias, ok := AliasOf(name)
		if !ok {
			continue
		}
		s, err := t.upstreamStore(ctx, alias, state)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			continue
		} else if err != nil {
			return nil, t.Link.source.Wrap("looking for loops", err)
		}
		bound[alias] = s.SourceID()
		for topic, c := range s.activeClaims(source) {
			out[topic] = collect.Union(out[topic], c.Upstream)
		}
	}
	if len(bound) == 0 {
		return out, nil
	}
	marks, err := t.Link.source.Marks(ctx, slices.Collect(maps.Values(source.Topics)))
	for name, mark := range marks {
		if alias, _, _ := strings.Cut(mark, "/"); bound[alias] != "" {
			out[name] = collect.Union(out[name], []string{bound[alias]})
		}
	}
	return out, err
}

func (t *Translated) upstreamStore(ctx context.Context, alias string, state *clusterapi.Topic) (*Store, error) {
	if s := t.upstream[alias]; s != nil {
		if !s.values.ReplacedBy(state.ID) {
			return s, s.Refresh(ctx)
		}
		s.Close()
		delete(t.upstream, alias)
	}
	s, err := OpenStore(ctx, t.Link.Source, alias, false)
	if t.upstream == nil {
		t.upstream = map[string]*Store{}
	}
	if err == nil {
		t.upstream[alias] = s
	}
	return s, err
}

// storeClaims claims the topics that get records, and then looks for loops again. Of two opposite mirrors that start
// at once, at least one therefore sees the other's claim before it copies, and withdraws its own.
func (t *Translated) storeClaims(ctx context.Context, v *claimView) error {
	records, withdrawn, fresh := map[string]any{}, map[string]any{}, []*pair(nil)
	for _, p := range v.in(excluded, following, clashing) {
		c, claimed := t.claimOf(p)
		switch as := v.verdicts[p.name]; {
		case as.writes():
			upstream := collect.Union(v.upstream[p.name], []string{v.source.ID})
			records[keyClaim+p.remote] = claim{p.name, idText(p.target.ID), as == sharedTopic, upstream}
			if !claimed || c.Upstream == nil {
				fresh = append(fresh, p)
			}
			if claimed {
				withdrawn[p.remote] = c
			}
		// Another connector with the same alias may copy what this one excludes.
		case c.Upstream != nil && (p.relation != excluded || !t.MirrorMaker):
			c.Upstream = nil
			records[keyClaim+p.remote] = c
		}
	}
	if err := t.Link.store.commit(ctx, records); err != nil || len(fresh) == 0 {
		return err
	}
	source, err := t.Link.source.Metadata(ctx, nil)
	if err != nil {
		return err
	}
	v.upstream, err = t.lineage(ctx, source)
	if err != nil {
		return err
	}
	for _, p := range fresh {
		if v.loops(p) {
			v.judge(p, loopingTopic)
			records[keyClaim+p.remote] = withdrawn[p.remote]
		}
	}
	return t.Link.store.commit(ctx, records)
}

// Chained reports whether the source is the target of a link, so that a loop can form.
func (t *Translated) Chained(ctx context.Context) (bool, error) {
	source, err := t.Link.source.Metadata(ctx, nil)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(collect.SortedKeys(source.Topics), func(name string) bool {
		_, ok := AliasOf(name)
		return ok
	}), nil
}
