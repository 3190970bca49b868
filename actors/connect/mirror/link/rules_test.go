package link

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/record"
)

func permits(acls []acl, topic string, op kmsg.ACLOperation) (allowed bool) {
	for _, a := range acls {
		if len(a.matching([]string{topic})) > 0 && (a.operation == op || a.operation == kmsg.ACLOperationAll) {
			if allowed = a.allows(); !allowed {
				return false
			}
		}
	}
	return allowed
}

func TestTranslatedACLsGrantTheSameOnCopiesAndNothingElsewhere(t *testing.T) {
	operations := []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationAll}
	rapid.Check(t, func(t *rapid.T) {
		source := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) acl {
			return acl{resource: kmsg.ACLResourceTypeTopic,
				pattern:    kmsg.ACLResourcePatternType(rapid.Int8Range(3, 4).Draw(t, "literal or prefixed")),
				permission: kmsg.ACLPermissionType(rapid.Int8Range(2, 3).Draw(t, "deny or allow")),
				name:       rapid.SampledFrom([]string{"*", "a", "ab", "abc", "b"}).Draw(t, "name"),
				operation:  rapid.SampledFrom(operations).Draw(t, "operation")}
		}), 0, 5).Draw(t, "source")
		r := aclRules{copies: []string{"a", "abc", "b"}, foreign: []string{"ab"},
			known:    func(acl) bool { return false },
			readOnly: rapid.Bool().Draw(t, "mirror"), remote: func(name string) string { return name }}
		target, _ := r.translate(source)
		for _, name := range r.copies {
			for _, op := range operations[:2] {
				want := permits(source, name, op) && (!r.readOnly || op == kmsg.ACLOperationRead)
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
		if slices.ContainsFunc(target, func(a acl) bool {
			return len(a.matching(r.foreign)) > 0 && (a.allows() || r.readOnly)
		}) {
			t.Fatalf("a foreign topic gets one of %v", target)
		}
	})
}

func TestKafka3SettingsAreConverted(t *testing.T) {
	got, notes := forKafka4(settings{{key: timestampDifference, value: "5"}, {key: "segment.bytes", value: "100"},
		{key: "message.timestamp.after.max.ms", value: "7"}})
	text := fmt.Sprintln(len(got), len(notes), got.value("segment.bytes"),
		got.value("message.timestamp.before.max.ms"), got.value("message.timestamp.after.max.ms"))
	if text != "3 2 1048576 5 7\n" {
		t.Error(got, notes)
	}
}

func TestShareGroupResumesAtItsFirstOpenRecord(t *testing.T) {
	ranges := []record.OffsetRange{{First: 3, Last: 4}, {First: 5, Last: 7}, {First: 9, Last: 9}}
	if got := [2]int64{firstOpen(1, ranges), firstOpen(3, ranges)}; got != [2]int64{1, 8} {
		t.Error(got)
	}
}

func TestAMirrorSaysWhatACopiedDenyNeeds(t *testing.T) {
	r := aclRules{copies: []string{"t"}, readOnly: true, known: func(acl) bool { return false },
		remote: func(name string) string { return name }}
	for principal, want := range map[string]int{"Role:r": 1, "Group:g": 1, "User:u": 0} {
		copied, notes := r.translate([]acl{{kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, "t",
			principal, "*", kmsg.ACLOperationRead, kmsg.ACLPermissionTypeDeny}})
		if len(copied) != 1 || len(notes) != want {
			t.Errorf("%s: %v, %v", principal, copied, notes)
		}
	}
}

func TestAMirrorKeepsThePatternOfADenyUnlessThatLocksOthersOut(t *testing.T) {
	deny := acl{kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, "*", "User:eve", "*",
		kmsg.ACLOperationRead, kmsg.ACLPermissionTypeDeny}
	allow := deny
	allow.name, allow.permission = "own", kmsg.ACLPermissionTypeAllow
	for _, c := range []struct {
		prefix string
		target []acl
		whole  bool
	}{{"", nil, true}, {"east.", []acl{allow}, true}, {"", []acl{allow}, false}} {
		r := aclRules{copies: []string{"t"}, foreign: []string{"own"}, readOnly: true, closed: true, target: c.target,
			known: func(acl) bool { return false }, remote: func(name string) string { return c.prefix + name }}
		copied, notes := r.translate([]acl{deny})
		later := []string{c.prefix + "new"}
		whole := slices.ContainsFunc(copied, func(a acl) bool { return len(a.matching(later)) > 0 })
		if whole != c.whole || (len(notes) == 0) != c.whole {
			t.Errorf("%v: %v, %v", c, copied, notes)
		}
	}
}
