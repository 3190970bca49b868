package migrate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

func secured(t *testing.T, settings ...string) side {
	return troupe(t, 1, slices.Concat(authorizer, settings)...)
}

func withWildcards(t *testing.T, target side) journey {
	j := journey{t: t, old: secured(t), new: target}
	j.old.create("hr.pay")
	for _, rule := range []string{"allow ops *", "allow * hr.*", "deny temp *"} {
		j.old.acl(true, rule)
	}
	return j
}

func TestTheAuditTopicNarrowsNoACL(t *testing.T) {
	t.Parallel()
	j := withWildcards(t, secured(t, "audit.dir="+t.TempDir(), "audit.topic=audit"))
	eventually(t, func() bool {
		topics, _ := j.new.Admin.ListTopics(t.Context())
		return topics.Has("audit")
	})
	j.copy()
	contains(t, j.move(j.open().Cutover, link.Move{}).Items, "User:ops: gains access to topic:audit")
	equal(t, j.new.acls(), j.old.acls())

	j.new.create("later")
	j.new.acl(true, "deny eve hr.*")
	j.verify()
	j.move(j.open().Rollback, link.Move{}, "access/User:eve: gains access to topic:hr.pay")
	j.old.acl(true, "deny eve hr.*")
	equal(t, fmt.Sprint(j.move(j.open().Rollback, link.Move{}).Topics), "[hr.pay later]")
}

func TestNarrowedACLsBlockTheCutoverAndCanBeRestored(t *testing.T) {
	t.Parallel()
	j := withWildcards(t, secured(t))
	j.new.create("smoke")
	j.new.acl(true, "allow temp smoke")
	_, err := j.open().Run(t.Context(), RunOptions{Once: true})
	if !strings.Contains(fmt.Sprint(err), "User:temp: loses access to topic:smoke") {
		t.Fatal(err)
	}
	j.new.acl(false, "allow temp smoke")
	j.copy()
	equal(t, j.new.acls(), "ALLOW * hr., ALLOW ops hr.pay, DENY temp *")
	j.move(j.open().Cutover, link.Move{}, "access/User:ops: loses access to topic:*")
	j.new.readOnly("hr.pay")
	j.move(j.open("acl:access/User:ops").Cutover, link.Move{})
	j.old.acl(true, "deny * *") // fences the source
	j.change = func(o *Options) { o.ACLsUnchanged = true }
	j.copy()
	equal(t, j.new.acls(), "ALLOW * hr., ALLOW ops *, ALLOW ops hr.pay, DENY temp *")
	j.verify()
}

func TestAnotherDefaultBlocksTheCutover(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: secured(t, allowEveryone+"=true"), new: secured(t)}
	j.old.create("orders")
	j.copy()
	const lockedOut = "access/User:*: loses access to topic:orders"
	j.verify(lockedOut)
	j.move(j.open().Cutover, link.Move{}, lockedOut)
}

func TestAHiddenDefaultIsInferredUnlessTheClientMayBeASuperUser(t *testing.T) {
	t.Parallel()
	open, closed := troupe(t, 1, authorizer[0], allowEveryone+"=true"), troupe(t, 1, authorizer[0])
	infer := func(s side, supersHidden bool) string {
		p := policy{openHidden: true, supersHidden: supersHidden}
		p.inferDefault(t.Context(), s.Client, nil)
		return fmt.Sprintf("open %t, hidden %t", p.Open, p.openHidden)
	}
	equal(t, infer(open, false), "open true, hidden false")
	equal(t, infer(open, true), "open false, hidden true")
	equal(t, infer(closed, true), "open false, hidden false")
}

func TestUnknownAccessIsListedAndACertainLockoutFails(t *testing.T) {
	move := link.Outcome{Topics: []string{"orders"}}
	f := accessFacts{Access: &link.Access{TargetEnforced: true}}
	contains(t, f.atCutover(move).In(link.Failed), "no ACL of the target allows the use of topic:orders")
	f.SourceEnforced, f.source = true, policy{openHidden: true, supersHidden: true}
	expect(t, f.atCutover(move), nil, nil)
	contains(t, f.atCutover(move), "access/super.users: not compared", "what has no ACL, such as topic:orders")
}

func TestAccessIsComparedWhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	s := troupe(t, 3, authorizer...)
	brokers, err := s.Admin.ListBrokers(t.Context())
	must(t, err)
	s.troupe.Kill(int(brokers[0].NodeID))
	p, err := readPolicy(t.Context(), s.Client, true, nil)
	must(t, err)
	equal(t, p.SuperUsers["User:ANONYMOUS"], true)
}
