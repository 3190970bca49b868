package api

import (
	"net/netip"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

func TestAGrantHoldsForNothingElse(t *testing.T) {
	rule := protocol.ACL{
		Resource: protocol.ACLTopic, Name: "orders", Pattern: protocol.ACLLiteral, Principal: "User:alice", Host: "10.0.0.1", Operation: protocol.ACLWrite, Permission: protocol.ACLAllow,
	}
	rules := acl.NewRules()
	rules.Add(rule)
	request := []byte("orders")
	allowed := grant{
		&acl.Policy{}, rules, acl.Client{Principal: "User:alice", Address: netip.MustParseAddr("10.0.0.1")},
		acl.Action{Operation: protocol.ACLWrite, Resource: protocol.ACLTopic, Name: viewString(request)},
	}
	for name, change := range map[string]func(*grant){
		"the rule is gone":   func(g *grant) { g.rules = rules.Copy(); g.rules.Remove(rule) },
		"another principal":  func(g *grant) { g.by.Principal = "User:bob" },
		"another address":    func(g *grant) { g.by.Address = g.by.Address.Next() },
		"another operation":  func(g *grant) { g.want.Operation = protocol.ACLRead },
		"a group, so named":  func(g *grant) { g.want.Resource = protocol.ACLGroup },
		"the buffer is used": func(*grant) { copy(request, "secret") },
	} {
		copy(request, "orders")
		var g grants
		if first, again := g.decide(allowed), g.decide(allowed); first.Reason != acl.ByRule || again != (acl.Verdict{Allowed: true}) {
			t.Fatalf("the rule should decide once: %+v, %+v", first, again)
		}
		for i := range g { // wherever the next one looks
			if kept := g[i].Load(); kept != nil {
				for j := range g {
					g[j].Store(kept)
				}
			}
		}
		other := allowed
		if change(&other); g.decide(other).Allowed || g.decide(other).Allowed {
			t.Errorf("%s: allowed", name)
		}
	}
}
