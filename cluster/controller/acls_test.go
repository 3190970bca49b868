package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestRulesAreMadeAndTakenAway(t *testing.T) {
	img, now := joined(t)
	good := protocol.ACL{
		Resource: protocol.ACLTopic, Name: "t", Pattern: protocol.ACLLiteral, Principal: "User:a", Host: "*", Operation: protocol.ACLRead, Permission: protocol.ACLAllow,
	}
	bad := func(change func(*protocol.ACL)) protocol.ACL {
		a := good
		change(&a)
		return a
	}
	d := Decide(img, now, &protocol.CreateACLs{ACLs: []protocol.ACL{
		good, good, bad(func(a *protocol.ACL) { a.Host = "10.0.0.0/8" }),
		bad(func(a *protocol.ACL) { a.Host = "host.example" }), bad(func(a *protocol.ACL) { a.Principal = "a" }), bad(func(a *protocol.ACL) { a.Resource = protocol.ACLCluster }),
		bad(func(a *protocol.ACL) { a.Pattern = protocol.ACLMatch }), bad(func(a *protocol.ACL) { a.Operation = protocol.ACLAnyOperation }),
		bad(func(a *protocol.ACL) { a.Permission = 9 }), bad(func(a *protocol.ACL) { a.Name = "" }), bad(func(a *protocol.ACL) { a.Resource = 99 }),
	}})
	for i, f := range d.Answer.(*protocol.ACLsCreated).Faults {
		if wrong := i > 2; f.Failed() != wrong || wrong && (f.Code != protocol.InvalidRequest || f.Reason == "") {
			t.Errorf("rule %d: %+v", i, f)
		}
	}
	if len(d.Records) != 2 {
		t.Fatalf("%d records for two rules", len(d.Records))
	}
	img, _ = img.Apply(4, d.Records)

	everything := protocol.ACLFilter{
		Resource: protocol.ACLAnyResource, Pattern: protocol.ACLAnyPattern, Operation: protocol.ACLAnyOperation, Permission: protocol.ACLAnyPermission,
	}
	d = Decide(img, now, &protocol.DeleteACLs{Filters: []protocol.ACLFilter{{}, everything, everything}})
	rows := d.Answer.(*protocol.ACLsDeleted).Filters
	if !rows[0].Failed() || len(rows[1].ACLs) != 2 || len(rows[2].ACLs) != 2 || len(d.Records) != 2 {
		t.Errorf("%+v, %d records", rows, len(d.Records))
	}
	if img, _ = img.Apply(5, d.Records); img.ACLs().Len() != 0 {
		t.Error("there are rules left")
	}
}

// Raft waits while a request is decided, and its answer is in memory as a whole.
func TestFiltersOfOneRequestAreBounded(t *testing.T) {
	img, now := joined(t)
	var records []image.Record
	all := protocol.ACLFilter{Resource: protocol.ACLTopic, Pattern: protocol.ACLAnyPattern, Operation: protocol.ACLAnyOperation, Permission: protocol.ACLAnyPermission}
	none, each := all, []protocol.ACLFilter{}
	none.Operation = protocol.ACLWrite
	for i := range 10_000 {
		a, by := protocol.ACL{Resource: protocol.ACLTopic, Name: fmt.Sprint(i), Pattern: protocol.ACLLiteral, Operation: protocol.ACLRead, Permission: protocol.ACLAllow}, all
		by.Name = &a.Name
		records, each = append(records, &image.ACLAdded{ACL: a}), append(each, by)
	}
	img, _ = img.Apply(3, records)
	for _, c := range []struct {
		what             string
		filters          []protocol.ACLFilter
		refused, removed int
	}{
		{"each rule by its name", each, 0, 10_000},
		{"all rules again and again", slices.Repeat([]protocol.ACLFilter{all}, 30), 10, 10_000},
		{"no rule again and again", slices.Repeat([]protocol.ACLFilter{none}, 2010), 10, 0},
	} {
		d, refused := Decide(img, now, &protocol.DeleteACLs{Filters: c.filters}), 0
		for _, row := range d.Answer.(*protocol.ACLsDeleted).Filters {
			if row.Code == protocol.PolicyViolation {
				refused++
			}
		}
		if refused != c.refused || len(d.Records) != c.removed {
			t.Errorf("%s: %d filters are refused, %d rules removed", c.what, refused, len(d.Records))
		}
	}
}

func TestRoleMembershipsMustHaveAnEffect(t *testing.T) {
	img, now := joined(t)
	good := acl.Membership("ops", "Group:sre")
	create := func(a protocol.ACL) protocol.Code {
		d := Decide(img, now, &protocol.CreateACLs{ACLs: []protocol.ACL{a}})
		return d.Answer.(*protocol.ACLsCreated).Faults[0].Code
	}
	if code := create(good); code != protocol.None {
		t.Errorf("%v: %v", good, code)
	}
	for _, change := range []func(*protocol.ACL){
		func(a *protocol.ACL) { a.Permission = protocol.ACLDeny },
		func(a *protocol.ACL) { a.Host = "10.0.0.1" },
		func(a *protocol.ACL) { a.Pattern = protocol.ACLPrefixed },
		func(a *protocol.ACL) { a.Operation = protocol.ACLCreateTokens },
		func(a *protocol.ACL) { a.Principal = "Role:other" },
		func(a *protocol.ACL) { a.Name = "Role:*" },
	} {
		bad := good
		if change(&bad); create(bad) != protocol.InvalidRequest {
			t.Errorf("%v: %v", bad, create(bad))
		}
	}
}
