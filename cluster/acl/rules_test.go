package acl

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// crowd are n rules about the name, in order: those of the first half of the users are literal.
func crowd(name string, n int) (out []protocol.ACL) {
	for i := range n {
		a := protocol.ACL{Resource: protocol.ACLTopic, Name: name, Pattern: protocol.ACLLiteral, Principal: fmt.Sprintf("User:%06d", i), Host: "*", Operation: protocol.ACLRead, Permission: protocol.ACLAllow}
		if i >= n/2 {
			a.Pattern = protocol.ACLPrefixed
		}
		out = append(out, a)
	}
	return out
}

// Rules come and go in the turn of the actor that steps raft, and again at every start.
func TestARuleDoesNotCopyAllOthersOfItsResource(t *testing.T) {
	rules, all := NewRules(), crowd("t", 5000)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, change := range []func(protocol.ACL) bool{rules.Add, rules.Remove} {
		for _, a := range all {
			change(a)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / uint64(2*len(all)); each > 32<<10 || rules.Len() != 0 {
		t.Errorf("%d bytes for each change, %d rules are left", each, rules.Len())
	}
}

func TestManyRulesOfOneResourceAllCount(t *testing.T) {
	r, p := rand.New(rand.NewPCG(1, 1)), Policy{}
	for _, name := range []string{"t", every} {
		rules, all, there := NewRules(), crowd(name, 1000), map[int]bool{}
		for _, most := range []int{1000, 900, 1000, 1000} { // all come, most go, the others change places, twice
			before, was := rules.Copy(), slices.Collect(rules.Each)
			for _, i := range r.Perm(len(all))[:most] {
				if there[i] = !there[i]; rules.Add(all[i]) != there[i] || !there[i] && !rules.Remove(all[i]) {
					t.Fatalf("rule %d shall be there: %v", i, there[i])
				}
			}
			var want []protocol.ACL
			for i, a := range all {
				if there[i] {
					want = append(want, a)
				}
				for _, topic := range []string{name, name + "x", "u"} {
					if got := p.Decide(rules, Client{Principal: a.Principal}, Action{protocol.ACLRead, protocol.ACLTopic, topic}); got.Allowed != (there[i] && concerns(a, topic)) {
						t.Fatalf("rule %d about %q is there: %v; for %q: %+v", i, name, there[i], topic, got)
					}
				}
			}
			by := protocol.ACLFilter{Resource: protocol.ACLTopic, Name: &name, Pattern: protocol.ACLAnyPattern, Operation: protocol.ACLAnyOperation, Permission: protocol.ACLAnyPermission}
			if !slices.Equal(slices.Collect(rules.Each), want) || !slices.Equal(rules.Selected(by), want) || rules.Cost(by) != len(want) || !slices.Equal(slices.Collect(before.Each), was) {
				t.Fatalf("%d rules about %q, want %d", rules.Len(), name, len(want))
			}
		}
	}
}
