package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/record"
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
	return c, found && p.target != nil && c.TargetID == idText(p.target.id)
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

func (v *claimView) loops(p *pair) bool { return slices.Contains(v.upstream[p.name], v.target.id) }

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
		p := &pair{name: name, remote: l.Remote(name), source: v.source.topics[name]}
		p.target = v.target.topics[p.remote]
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
func (t *Translated) addClaimed(ctx context.Context, source *metadata) ([]string, error) {
	claimed, err := t.Claimed(ctx)
	unlisted := slices.DeleteFunc(sortedKeys(claimed), func(name string) bool { return source.topics[name] != nil })
	if err == nil && len(unlisted) > 0 {
		var named *metadata
		if named, err = t.Link.source.metadata(ctx, unlisted); err == nil {
			maps.Copy(source.topics, named.topics)
		}
	}
	return union(sortedKeys(source.topics), unlisted), err
}

// unrelated judges a topic that is not the link's. Without a store, one that got records would later seem inherited.
func (t *Translated) unrelated(p *pair) verdict {
	if t.AdoptExisting {
		return ownTopic
	}
	if t.MirrorMaker && len(p.target.leaders) >= len(p.source.leaders) && t.Link.store.Volatile() == nil {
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
	marks, err := t.Link.target.marks(ctx, targets(pairs))
	if err != nil {
		return err
	}
	rivals, err := t.rivals(ctx, v.target)
	if err != nil {
		return err
	}
	all := t.Link.target.bounds(ctx, targets(pairs))
	for _, p := range pairs {
		used, inherited, offline := rivals[p.remote], false, error(nil)
		for i := range int32(len(p.target.leaders)) {
			b := all[Partition{p.remote, i}]
			used, offline = used || b.end > 0, cmp.Or(offline, b.err)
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
			p.relation, p.target.err = unreadable, offline
		case !used || inherited:
			v.judge(p, ownTopic)
		default:
			v.judge(p, t.unrelated(p))
		}
	}
	return nil
}

// marks returns mirror.source of the topics whose settings the client may describe.
func (c *cluster) marks(ctx context.Context, topics []*topic) (map[string]string, error) {
	blank, out := map[string]*topic{}, map[string]string{}
	for _, t := range topics {
		blank[t.name] = &topic{}
	}
	err := c.describe(ctx, blank, record.MirrorSource)
	for name, t := range blank {
		out[name] = t.settings.value(record.MirrorSource)
	}
	return out, err
}

// activeClaims returns the claims under which records are written to the topics of a cluster.
func (s *Store) activeClaims(m *metadata) map[string]claim {
	out := map[string]claim{}
	for _, name := range s.Names(keyClaim) {
		var c claim
		if t := m.topics[name]; t != nil && s.Get(keyClaim+name, &c) && c.TargetID == idText(t.id) &&
			c.Upstream != nil && !s.has(keyPromoted+name) {
			out[name] = c
		}
	}
	return out
}

// rivals returns the target topics that other links write to.
func (t *Translated) rivals(ctx context.Context, target *metadata) (map[string]bool, error) {
	out := map[string]bool{}
	return out, t.Link.eachOther(ctx, target, func(s *Store) {
		for topic := range s.activeClaims(target) {
			out[topic] = true
		}
	})
}

// lineage returns, for each source topic that is a copy, the IDs of the clusters that its records come from. It reads
// the state topics of the links into the source, as far as the client may.
func (t *Translated) lineage(ctx context.Context, source *metadata) (map[string][]string, error) {
	out, bound := map[string][]string{}, map[string]string{}
	for name, state := range source.topics {
		alias, ok := AliasOf(name)
		if !ok {
			continue
		}
		s, err := t.upstreamStore(ctx, alias, state)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			continue
		} else if err != nil {
			return nil, t.Link.source.wrap("looking for loops", err)
		}
		bound[alias] = s.SourceID()
		for topic, c := range s.activeClaims(source) {
			out[topic] = union(out[topic], c.Upstream)
		}
	}
	if len(bound) == 0 {
		return out, nil
	}
	marks, err := t.Link.source.marks(ctx, slices.Collect(maps.Values(source.topics)))
	for name, mark := range marks {
		if alias, _, _ := strings.Cut(mark, "/"); bound[alias] != "" {
			out[name] = union(out[name], []string{bound[alias]})
		}
	}
	return out, err
}

func (t *Translated) upstreamStore(ctx context.Context, alias string, state *topic) (*Store, error) {
	if s := t.upstream[alias]; s != nil {
		if !s.values.replacedBy(state.id) {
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
			upstream := union(v.upstream[p.name], []string{v.source.id})
			records[keyClaim+p.remote] = claim{p.name, idText(p.target.id), as == sharedTopic, upstream}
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
	source, err := t.Link.source.metadata(ctx, nil)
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
	source, err := t.Link.source.metadata(ctx, nil)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(sortedKeys(source.topics), func(name string) bool {
		_, ok := AliasOf(name)
		return ok
	}), nil
}
