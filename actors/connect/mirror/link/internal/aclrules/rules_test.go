package aclrules

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

func permits(acls []clusterapi.ACL, topic string, op kmsg.ACLOperation) (allowed bool) {
	for _, a := range acls {
		if len(a.Matching([]string{topic})) > 0 && (a.Operation == op || a.Operation == kmsg.ACLOperationAll) {
			if allowed = a.Allows(); !allowed {
				return false
			}
		}
	}
	return allowed
}

func TestTranslatedACLsGrantTheSameOnCopiesAndNothingElsewhere(t *testing.T) {
	operations := []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationAll}
	rapid.Check(t, func(t *rapid.T) {
		source := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) clusterapi.ACL {
			return clusterapi.ACL{Resource: kmsg.ACLResourceTypeTopic,
				Pattern:    kmsg.ACLResourcePatternType(rapid.Int8Range(3, 4).Draw(t, "literal or prefixed")),
				Permission: kmsg.ACLPermissionType(rapid.Int8Range(2, 3).Draw(t, "deny or allow")),
				Name:       rapid.SampledFrom([]string{"*", "a", "ab", "abc", "b"}).Draw(t, "name"),
				Operation:  rapid.SampledFrom(operations).Draw(t, "operation")}
		}), 0, 5).Draw(t, "source")
		r := Rules{Copies: []string{"a", "abc", "b"}, Foreign: []string{"ab"},
			Known:    func(clusterapi.ACL) bool { return false },
			ReadOnly: rapid.Bool().Draw(t, "mirror"), Remote: func(name string) string { return name }}
		target, _ := r.Translate(source)
		for _, name := range r.Copies {
			for _, op := range operations[:2] {
				want := permits(source, name, op) && (!r.ReadOnly || op == kmsg.ACLOperationRead)
				if permits(target, name, op) != want {
					t.Fatalf("%s on %s: %v", op, name, target)
				}
			}
		}
		for _, later := range []string{"abcd", "abx", "ax", "bx", "x"} {
			if permits(target, later, operations[0]) && !permits(source, later, operations[0]) {
				t.Fatalf("%v opens %s", target, later)
			}
		}
		if slices.ContainsFunc(target, func(a clusterapi.ACL) bool {
			return len(a.Matching(r.Foreign)) > 0 && (a.Allows() || r.ReadOnly)
		}) {
			t.Fatalf("a foreign topic gets one of %v", target)
		}
	})
}

func TestAMirrorSaysWhatACopiedDenyNeeds(t *testing.T) {
	r := Rules{Copies: []string{"t"}, ReadOnly: true, Known: func(clusterapi.ACL) bool { return false },
		Remote: func(name string) string { return name }}
	for principal, want := range map[string]int{"Role:r": 1, "Group:g": 1, "User:u": 0} {
		copied, notes := r.Translate([]clusterapi.ACL{{Resource: kmsg.ACLResourceTypeTopic,
			Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "t",
			Principal: principal, Host: "*", Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeDeny}})
		if len(copied) != 1 || len(notes) != want {
			t.Errorf("%s: %v, %v", principal, copied, notes)
		}
	}
}

func TestAMirrorKeepsThePatternOfADenyUnlessThatLocksOthersOut(t *testing.T) {
	deny := clusterapi.ACL{Resource: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "*",
		Principal: "User:eve", Host: "*",
		Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeDeny}
	allow := deny
	allow.Name, allow.Permission = "own", kmsg.ACLPermissionTypeAllow
	for _, c := range []struct {
		prefix string
		target []clusterapi.ACL
		whole  bool
	}{{"", nil, true}, {"east.", []clusterapi.ACL{allow}, true}, {"", []clusterapi.ACL{allow}, false}} {
		r := Rules{Copies: []string{"t"}, Foreign: []string{"own"}, ReadOnly: true, Closed: true, Target: c.target,
			Known: func(clusterapi.ACL) bool { return false }, Remote: func(name string) string {
				return c.prefix + name
			}}
		copied, notes := r.Translate([]clusterapi.ACL{deny})
		later := []string{c.prefix + "new"}
		whole := slices.ContainsFunc(copied, func(a clusterapi.ACL) bool { return len(a.Matching(later)) > 0 })
		if whole != c.whole || (len(notes) == 0) != c.whole {
			t.Errorf("%v: %v, %v", c, copied, notes)
		}
	}
}
