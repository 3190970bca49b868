package link

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/record"
)

// choose selects the topics and groups. Topics that applications have created on the target return too.
func (r *rollback) choose(ctx context.Context) error {
	v, err := r.survey(ctx, Scope{}, false)
	if err != nil {
		return err
	}
	theirs := map[string]Transfer{}
	if err := r.eachOther(ctx, v.target, func(s *Store) { maps.Copy(theirs, s.Transfers()) }); err != nil {
		return err
	}
	candidates := r.candidates(v, theirs)
	r.topics, r.groups = collect.SortedKeys(candidates), r.store.Names(keyMoved)
	if r.all() {
		readers, err := r.readersOfCopies(ctx, v)
		r.groups = collect.Union(r.groups, readers)
		return err
	}
	var list []*clusterapi.Topic
	for _, name := range r.topics {
		list = append(list, candidates[name])
	}
	names, err := r.target.Outputs(ctx, r.Applications, list)
	recorded := r.recordedTopics()
	for _, name := range r.Applications {
		var moved application
		if !r.store.Get(keyMoved+name, &moved) && recorded[name] == nil {
			return fmt.Errorf("group %s: %w among the copied groups", name, ErrNotFound)
		}
		names = append(names, moved.Topics...)
	}
	for _, name := range r.Topics {
		if p := v.pairs[name]; candidates[name] == nil &&
			(p == nil || p.relation != following && p.phase() != RolledBack) {
			return fmt.Errorf("topic %s: %w among the copied topics", name, ErrNotFound)
		}
	}
	r.topics = slices.DeleteFunc(collect.Union(names, r.Topics), func(name string) bool {
		return candidates[name] == nil
	})
	r.groups, r.notes = r.Applications, append(r.notes, r.newSchemas(ctx, v, candidates)...)
	return err
}

// readersOfCopies returns the copied groups that have moved without a cutover, to topics that still follow.
func (r *rollback) readersOfCopies(ctx context.Context, v *view) (out []string, _ error) {
	recorded := r.recordedTopics()
	groups, err := r.target.Groups(ctx, nil, func(name string) bool { return recorded[name] != nil })
	for name, g := range groups {
		if g.Err != nil || slices.ContainsFunc(recorded[name], func(topic string) bool {
			p := v.pairs[topic]
			return p != nil && p.relation == following && r.usedOnTarget(p, g)
		}) {
			out = append(out, name)
		}
	}
	return out, err
}

// candidates returns the target topics that can return. If the target has other users, a new topic may be theirs, so it
// must be selected. Those that other links have cut over never return.
func (r *rollback) candidates(v *view, theirs map[string]Transfer) map[string]*clusterapi.Topic {
	out, inService := map[string]*clusterapi.Topic{}, r.inService()
	shared := slices.ContainsFunc(collect.SortedKeys(v.target.Topics), func(name string) bool {
		alias, state := AliasOf(name)
		return state && alias != r.Alias ||
			r.store.has(keyForeign+name) && v.pairs[name].unrelated() && !brokerWrites(v.targetBroker, name)
	})
	for name, t := range v.target.Topics {
		p, i := v.pairs[name], item(KindTopic, name)
		created := inService && !r.store.has(keyForeign+name) && r.ExcludeTopic(name) == "" &&
			theirs[name].TargetID != idText(t.ID) && name != v.targetBroker.Value(clusterapi.AuditTopic)
		switch {
		case p != nil && p.serves() && p.source != nil && p.err() == nil && idText(t.ID) != p.transfer.TargetID &&
			r.all():
			r.notes = append(r.notes, i.with(Failed, recreatedOnTarget))
		case p != nil && p.serves():
			out[name] = t
		case Internal(name) || !p.unrelated() || t.Settings.Value(record.MirrorSource) != "":
		case created && p == nil && (!shared || !r.all()):
			out[name] = t
		case !r.all():
		case created && p == nil:
			r.notes = append(r.notes, i.with(Failed, "it was created on the target, which has other users too; "+
				"roll it back with --topics, or accept that it stays"))
		case created:
			r.notes = append(r.notes, i.with(Failed, "each cluster has its own topic of this name"))
		default:
			r.notes = append(r.notes, i.with(LeftOut, "it is not part of the migration"))
		}
	}
	for _, p := range v.in(transferred) {
		if p.target == nil && p.serves() && r.all() {
			r.notes = append(r.notes, p.item().with(LeftOut, "it was deleted on the target, but stays on the source"))
		}
	}
	return out
}

const recreatedOnTarget = "it was recreated on the target; delete it on the source to copy it back"

// unrelated reports whether the target topic of this name is no copy. p may be nil.
func (p *pair) unrelated() bool { return p == nil || p.relation == clashing || p.relation == excluded }
