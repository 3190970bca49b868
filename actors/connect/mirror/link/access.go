package link

import (
	"context"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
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
	out := &Access{SourceEnforced: both.restricted, TargetEnforced: both.enforced, InService: rules.Service,
		Copies: rules.Copies, Moved: rules.Moved, Own: rules.Foreign, BrokerOwned: rules.Brokers}
	for _, a := range both.source {
		out.Source = append(out.Source, a.Binding())
	}
	planned := map[string]clusterapi.ACL{}
	for _, a := range both.target {
		planned[a.String()] = a
		out.Target = append(out.Target, a.Binding())
		if !l.ownsACL(a) {
			out.Unlinked = append(out.Unlinked, a.Binding())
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
	for _, name := range collect.SortedKeys(planned) {
		out.Planned = append(out.Planned, planned[name].Binding())
	}
	return out, nil
}
