package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// acls returns all ACLs, and whether the cluster has an authorizer.
func (c *cluster) acls(ctx context.Context) (out []acl, enforced bool, _ error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, c.wrap("describing ACLs (DESCRIBE on the cluster)", err)
	}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			out = append(out, acl{
				r.ResourceType, r.ResourcePatternType, r.ResourceName, a.Principal, a.Host, a.Operation,
				a.PermissionType,
			})
		}
	}
	return out, true, nil
}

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
	return l.copyACLs(ctx, aclRules{copies: union(topics), moved: union(kept)}, apply)
}

func (l *Link) syncACLs(ctx context.Context, v *view, apply bool) (Items, error) {
	return l.copyACLs(ctx, l.aclRules(v), apply)
}

func (l *Link) aclRules(v *view) aclRules {
	rules, ours := aclRules{service: l.inService(), unchanged: l.ACLsUnchanged}, map[string]bool{}
	for _, name := range sortedKeys(v.pairs) {
		switch p := v.pairs[name]; {
		case p.serves():
			rules.moved, ours[p.remote] = append(rules.moved, name), true
		case p.marked(l.Alias) || p.relation == missing:
			rules.copies, ours[p.remote] = append(rules.copies, name), true
		case p.target != nil && p.target.err != nil && !l.store.has(keyForeign+p.remote): // it may be a copy
			rules.moved = append(rules.moved, name)
		}
	}
	unbound := l.store.SourceID() == ""
	for _, name := range sortedKeys(v.target.topics) {
		clash := v.pairs[name] != nil && v.pairs[name].relation == clashing
		switch {
		case ours[name] || Internal(name):
		case brokerOwns(v.targetBroker, name):
			rules.brokers = append(rules.brokers, name)
		case unbound || clash || l.store.has(keyForeign+name):
			rules.foreign = append(rules.foreign, name)
		}
	}
	return rules
}

// addUnmirrored gives a mirror's rules the topics of the target's own applications.
func (l *Link) addUnmirrored(ctx context.Context, rules *aclRules) error {
	m, err := l.target.metadata(ctx, nil)
	if err != nil {
		return err
	}
	broker, err := l.target.brokerSettings(ctx, m)
	copies := l.remotes(slices.Concat(rules.copies, rules.moved))
	rules.closed = broker.value(allowEveryone) == "false"
	rules.foreign = slices.DeleteFunc(sortedKeys(m.topics), func(name string) bool {
		_, copied := slices.BinarySearch(copies, name)
		ofMirror := strings.HasSuffix(name, "internal") && strings.Contains(name, l.Alias) || name == "heartbeats"
		return copied || ofMirror || Internal(name) || brokerOwns(broker, name)
	})
	return err
}

// aclLists are the ACLs of both clusters.
type aclLists struct {
	source, target       []acl
	restricted, enforced bool // the source and the target have an authorizer
}

func (l *Link) readACLs(ctx context.Context) (both aclLists, err error) {
	both.source, both.restricted, err = l.source.acls(ctx)
	if err != nil || !both.restricted && l.ReadACLs {
		return both, err
	}
	both.target, both.enforced, err = l.target.acls(ctx)
	return both, err
}

func (l *Link) ownsACL(a acl) bool { return l.store.has(keyOwned + "acl/" + a.String()) }

func (l *Link) copyACLs(ctx context.Context, rules aclRules, apply bool) (Items, error) {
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
	if l.ReadACLs && slices.ContainsFunc(both.source, acl.deniesPattern) {
		rules.target = both.target
		if err := l.addUnmirrored(ctx, &rules); err != nil {
			return nil, err
		}
	}
	t, _, notes := l.aclTable(ctx, rules, both)
	items, err := l.syncTable(ctx, t, apply)
	return append(notes, items...), err
}

// aclTable returns what to synchronize, the ACLs by their names in it, and items for those that differ on purpose.
func (l *Link) aclTable(ctx context.Context, rules aclRules, both aclLists) (table, map[string]acl, Items) {
	t, byName := table{kind: KindACL, source: map[string]string{}, target: map[string]string{}}, map[string]acl{}
	for _, a := range both.target {
		t.target[a.String()], byName[a.String()] = a.permission.String(), a
	}
	rules.remote, rules.readOnly = l.Remote, l.ReadACLs
	rules.known = func(a acl) bool { return t.target[a.String()] != "" || l.ownsACL(a) }
	wanted, notes := rules.translate(both.source)
	var out Items
	for _, note := range notes {
		out = append(out, item(KindACL, note.name).with(note.state, "%s", note.reason))
	}
	for _, a := range wanted {
		t.source[a.String()], byName[a.String()] = a.permission.String(), a
	}
	copies, moved := l.remotes(rules.copies), l.remotes(rules.moved)
	inUse := func(a acl) bool { return a.onTopic() && len(a.matching(moved)) > 0 || !a.onTopic() && rules.service }
	var kept []acl // ALLOW rules that stay although the source has deleted them
	for _, a := range both.target {
		switch {
		case t.source[a.String()] != "" || !a.onTopic() || len(a.matching(copies)) == 0:
		case !l.ownsACL(a):
			out = append(out, item(KindACL, a.String()).with(Changed, "only on the target, where it applies to copies"))
		case a.allows() && inUse(a):
			kept = append(kept, a)
		}
	}
	t.inUse = func(name string) bool {
		a := byName[name]
		return inUse(a) || !a.allows() && t.source[name] == "" && len(kept) > 0
	}
	t.write = func(names []string) map[string]error { return l.writeACLs(ctx, names, byName, t.source) }
	return t, byName, out
}

func (l *Link) remotes(names []string) (out []string) {
	for _, name := range names {
		out = append(out, l.Remote(name))
	}
	return union(out)
}

// writeACLs makes the changes that restrict access first, and those that grant access only if that succeeded.
func (l *Link) writeACLs(ctx context.Context, names []string, byName map[string]acl, wanted map[string]string,
) map[string]error {
	out := map[string]error{}
	var failure error
	for _, step := range []struct{ create, allow bool }{{true, false}, {false, true}, {true, true}, {false, false}} {
		var list []acl
		grants := step.create == step.allow
		for _, name := range names {
			switch a := byName[name]; {
			case a.allows() != step.allow || (wanted[name] != "") != step.create:
			case grants && failure != nil:
				out[name] = fmt.Errorf("held back until access can be restricted: %w", failure)
			default:
				list = append(list, a)
			}
		}
		for chunk := range slices.Chunk(list, resourcesPerRequest) {
			send := l.target.deleteACLs
			if step.create {
				send = l.target.createACLs
			}
			results := make([]error, len(chunk))
			err := send(ctx, chunk, results)
			for i, a := range chunk {
				out[a.String()] = l.target.wrap("changing ACLs", cmp.Or(err, results[i]))
				if !grants {
					failure = cmp.Or(failure, out[a.String()])
				}
			}
		}
	}
	return out
}

func (c *cluster) createACLs(ctx context.Context, list []acl, results []error) error {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, a := range list {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: a.resource, ResourceName: a.name, ResourcePatternType: a.pattern,
			Principal: a.principal, Host: a.host, Operation: a.operation, PermissionType: a.permission,
		})
	}
	resp, err := req.RequestWith(ctx, c)
	for i := 0; err == nil && i < min(len(list), len(resp.Results)); i++ {
		results[i] = responseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage)
	}
	return err
}

func (c *cluster) deleteACLs(ctx context.Context, list []acl, results []error) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, a := range list {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: a.resource, ResourceName: &a.name, ResourcePatternType: a.pattern,
			Principal: &a.principal, Host: &a.host, Operation: a.operation, PermissionType: a.permission,
		})
	}
	resp, err := req.RequestWith(ctx, c)
	for i := 0; err == nil && i < min(len(list), len(resp.Results)); i++ {
		results[i] = responseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage)
	}
	return err
}
