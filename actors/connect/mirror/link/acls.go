package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/aclrules"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// SyncTopicACLs copies the ACLs of topics that the caller copies itself, and leaves those of the kept topics as they
// are. Both lists have names on the source. Without apply it only compares. It needs Config.ReadACLs.
func (l *Link) SyncTopicACLs(ctx context.Context, topics, kept []string, apply bool) (Items, error) {
	if apply {
		held, unlock, err := l.store.Lock(ctx)
		if err != nil {
			return nil, err
		}
		defer unlock()
		ctx = held
	}
	return l.copyACLs(ctx, aclrules.Rules{Copies: collect.Union(topics), Moved: collect.Union(kept)}, apply)
}

func (l *Link) syncACLs(ctx context.Context, v *view, apply bool) (Items, error) {
	return l.copyACLs(ctx, l.aclRules(v), apply)
}

func (l *Link) aclRules(v *view) aclrules.Rules {
	rules, ours := aclrules.Rules{Service: l.inService(), Unchanged: l.ACLsUnchanged}, map[string]bool{}
	for _, name := range collect.SortedKeys(v.pairs) {
		switch p := v.pairs[name]; {
		case p.serves():
			rules.Moved, ours[p.remote] = append(rules.Moved, name), true
		case p.marked(l.Alias) || p.relation == missing:
			rules.Copies, ours[p.remote] = append(rules.Copies, name), true
		case p.target != nil && p.target.Err != nil && !l.store.has(keyForeign+p.remote): // it may be a copy
			rules.Moved = append(rules.Moved, name)
		}
	}
	unbound := l.store.SourceID() == ""
	for _, name := range collect.SortedKeys(v.target.Topics) {
		clash := v.pairs[name] != nil && v.pairs[name].relation == clashing
		switch {
		case ours[name] || Internal(name):
		case brokerOwns(v.targetBroker, name):
			rules.Brokers = append(rules.Brokers, name)
		case unbound || clash || l.store.has(keyForeign+name):
			rules.Foreign = append(rules.Foreign, name)
		}
	}
	return rules
}

// addUnmirrored gives a mirror's rules the topics of the target's own applications.
func (l *Link) addUnmirrored(ctx context.Context, rules *aclrules.Rules) error {
	m, err := l.target.Metadata(ctx, nil)
	if err != nil {
		return err
	}
	broker, err := l.target.BrokerSettings(ctx, m)
	copies := l.remotes(slices.Concat(rules.Copies, rules.Moved))
	rules.Closed = broker.Value(clusterapi.AllowEveryone) == "false"
	rules.Foreign = slices.DeleteFunc(collect.SortedKeys(m.Topics), func(name string) bool {
		_, copied := slices.BinarySearch(copies, name)
		ofMirror := strings.HasSuffix(name, "internal") && strings.Contains(name, l.Alias) || name == "heartbeats"
		return copied || ofMirror || Internal(name) || brokerOwns(broker, name)
	})
	return err
}

// aclLists are the ACLs of both clusters.
type aclLists struct {
	source, target       []clusterapi.ACL
	restricted, enforced bool // the source and the target have an authorizer
}

func (l *Link) readACLs(ctx context.Context) (both aclLists, err error) {
	both.source, both.restricted, err = l.source.ACLs(ctx)
	if err != nil || !both.restricted && l.ReadACLs {
		return both, err
	}
	both.target, both.enforced, err = l.target.ACLs(ctx)
	return both, err
}

func (l *Link) ownsACL(a clusterapi.ACL) bool { return l.store.has(keyOwned + "acl/" + a.String()) }

func (l *Link) copyACLs(ctx context.Context, rules aclrules.Rules, apply bool) (Items, error) {
	both, err := l.readACLs(ctx)
	switch {
	case err != nil || !both.enforced && len(both.source) == 0:
		return nil, err
	case !both.restricted:
		return Items{item(KindACL, "*").with(Changed, "only the target has an authorizer; create ACLs there")}, nil
	case !both.enforced:
		return nil, fmt.Errorf("the source has %d ACLs, but the target has no authorizer and allows everything; "+
			"set authorizer.class.name", len(both.source))
	}
	if l.ReadACLs && slices.ContainsFunc(both.source, clusterapi.ACL.DeniesPattern) {
		rules.Target = both.target
		if err := l.addUnmirrored(ctx, &rules); err != nil {
			return nil, err
		}
	}
	t, _, notes := l.aclTable(ctx, rules, both)
	items, err := l.syncTable(ctx, t, apply)
	return append(notes, items...), err
}

// aclTable returns what to synchronize, the ACLs by their names in it, and items for those that differ on purpose.
func (l *Link) aclTable(ctx context.Context, rules aclrules.Rules, both aclLists,
) (table, map[string]clusterapi.ACL, Items) {
	t := table{kind: KindACL, source: map[string]string{}, target: map[string]string{}}
	byName := map[string]clusterapi.ACL{}
	for _, a := range both.target {
		t.target[a.String()], byName[a.String()] = a.Permission.String(), a
	}
	rules.Remote, rules.ReadOnly = l.Remote, l.ReadACLs
	rules.Known = func(a clusterapi.ACL) bool { return t.target[a.String()] != "" || l.ownsACL(a) }
	wanted, notes := rules.Translate(both.source)
	var out Items
	for _, note := range notes {
		out = append(out, item(KindACL, note.Name).with(note.State, "%s", note.Reason))
	}
	for _, a := range wanted {
		t.source[a.String()], byName[a.String()] = a.Permission.String(), a
	}
	copies, moved := l.remotes(rules.Copies), l.remotes(rules.Moved)
	inUse := func(a clusterapi.ACL) bool {
		return a.OnTopic() && len(a.Matching(moved)) > 0 || !a.OnTopic() && rules.Service
	}
	var kept []clusterapi.ACL // ALLOW rules that stay although the source has deleted them
	for _, a := range both.target {
		switch {
		case t.source[a.String()] != "" || !a.OnTopic() || len(a.Matching(copies)) == 0:
		case !l.ownsACL(a):
			out = append(out, item(KindACL, a.String()).with(Changed, "only on the target, where it applies to copies"))
		case a.Allows() && inUse(a):
			kept = append(kept, a)
		}
	}
	t.inUse = func(name string) bool {
		a := byName[name]
		return inUse(a) || !a.Allows() && t.source[name] == "" && len(kept) > 0
	}
	t.write = func(names []string) map[string]error { return l.writeACLs(ctx, names, byName, t.source) }
	return t, byName, out
}

func (l *Link) remotes(names []string) (out []string) {
	for _, name := range names {
		out = append(out, l.Remote(name))
	}
	return collect.Union(out)
}

// writeACLs makes the changes that restrict access first, and those that grant access only if that succeeded.
func (l *Link) writeACLs(ctx context.Context, names []string, byName map[string]clusterapi.ACL,
	wanted map[string]string,
) map[string]error {
	out := map[string]error{}
	var failure error
	for _, step := range []struct{ create, allow bool }{{true, false}, {false, true}, {true, true}, {false, false}} {
		var list []clusterapi.ACL
		grants := step.create == step.allow
		for _, name := range names {
			switch a := byName[name]; {
			case a.Allows() != step.allow || (wanted[name] != "") != step.create:
			case grants && failure != nil:
				out[name] = fmt.Errorf("held back until access can be restricted: %w", failure)
			default:
				list = append(list, a)
			}
		}
		for chunk := range slices.Chunk(list, clusterapi.ResourcesPerRequest) {
			send := l.target.DeleteACLs
			if step.create {
				send = l.target.CreateACLs
			}
			results := make([]error, len(chunk))
			err := send(ctx, chunk, results)
			for i, a := range chunk {
				out[a.String()] = l.target.Wrap("changing ACLs", cmp.Or(err, results[i]))
				if !grants {
					failure = cmp.Or(failure, out[a.String()])
				}
			}
		}
	}
	return out
}
