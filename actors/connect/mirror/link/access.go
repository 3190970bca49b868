package link

import (
	"context"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Access is what a caller needs to compare the access decisions of the clusters. Topics have their source names.
type Access struct {
	SourceEnforced, TargetEnforced bool // the cluster has an authorizer
	Source, Target                 []protocol.ACL
	// Planned is Target after the next Sync, and Unlinked is Target without what the link has written.
	Planned, Unlinked []protocol.ACL
	// Copies are or will be copied, Moved were cut over, and Own are the target's other topics from before the link.
	Copies, Moved, Own []string
	BrokerOwned        []string // such as the audit topic; not in Own
	InService          bool     // some application was cut over
}

// Access reads the ACLs of both clusters, and changes nothing.
func (l *Link) Access(ctx context.Context) (*Access, error) {
	v, err := l.survey(ctx, Scope{}, false)
	if err != nil {
		return nil, err
	}
	both, err := l.readACLs(ctx)
	if err != nil {
		return nil, err
	}
	rules := l.aclRules(v)
	out := &Access{SourceEnforced: both.restricted, TargetEnforced: both.enforced, InService: rules.service,
		Copies: rules.copies, Moved: rules.moved, Own: rules.foreign, BrokerOwned: rules.brokers}
	for _, a := range both.source {
		out.Source = append(out.Source, a.binding())
	}
	planned := map[string]acl{}
	for _, a := range both.target {
		planned[a.String()] = a
		out.Target = append(out.Target, a.binding())
		if !l.ownsACL(a) {
			out.Unlinked = append(out.Unlinked, a.binding())
		}
	}
	if both.restricted && both.enforced && l.Skip&ACLs == 0 {
		t, byName, _ := l.aclTable(ctx, rules, both)
		items, err := l.syncTable(ctx, t, false)
		if err != nil {
			return nil, err
		}
		for _, i := range items.In(Pending) {
			delete(planned, i.Name)
			if t.source[i.Name] != "" {
				planned[i.Name] = byName[i.Name]
			}
		}
	}
	for _, name := range sortedKeys(planned) {
		out.Planned = append(out.Planned, planned[name].binding())
	}
	return out, nil
}

func (a acl) binding() protocol.ACL {
	return protocol.ACL{
		Resource: protocol.ACLResource(a.resource), Name: a.name, Pattern: protocol.ACLPattern(a.pattern),
		Principal: a.principal, Host: a.host,
		Operation: protocol.ACLOperation(a.operation), Permission: protocol.ACLPermission(a.permission),
	}
}
