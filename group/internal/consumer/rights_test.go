package consumer

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/pattern"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
)

func TestAnExpressionFindsWhatItsMemberMaySee(t *testing.T) {
	w := newWorld(1)
	w.cfg.Rights = &acl.Policy{}
	w.restart(nil)
	allow := func(n int) {
		w.img, _ = w.img.Apply(w.img.MetadataOffset+1, []image.Record{&image.ACLAdded{ACL: protocol.ACL{
			Resource: protocol.ACLTopic, Name: topicName(n), Pattern: protocol.ACLLiteral, Principal: "User:x", Host: "*", Operation: protocol.ACLRead, Permission: protocol.ACLAllow,
		}}})
		w.mono += regexPause
	}
	epoch := int32(0)
	beat := func(principal string) {
		t.Helper()
		c := &protocol.HeartbeatConsumer{Member: protocol.Member{MemberID: "m"}, MemberEpoch: epoch, RebalanceTimeout: -1, Principal: principal}
		if epoch == 0 {
			c.RebalanceTimeout, c.Regex, c.RegexSet, c.OwnedSet = time.Minute, "topic.*", true, true
		}
		answer := w.beat(c)
		if epoch = answer.MemberEpoch; answer.Failed() {
			t.Fatalf("%+v", answer)
		}
	}
	found := func(want ...string) {
		t.Helper()
		if got := w.g.regexes["topic.*"].topics; !slices.Equal(got, want) {
			t.Fatalf("found %v, want %v", got, want)
		}
	}
	w.topic(1, 1)
	w.topic(2, 1)
	allow(1)
	beat("User:x")
	found("topic1")

	w.topic(3, 1)
	allow(3)
	var out step.Out
	w.g.MetadataChanged(w.now(), &out) // no member asks, so nobody's rights are known
	w.finish(&out)
	found("topic1")
	beat("User:x")
	found("topic1", "topic3")

	allow(2)
	beat("User:x")
	found("topic1", "topic2", "topic3")

	w.topic(4, 1)
	w.mono += regexPause
	beat("") // an actor of the node itself
	found("topic1", "topic2", "topic3", "topic4")
}

// CVE-2026-128424: an expression lost its escapes on the way, and found more than it said.
func TestAnExpressionFindsNoMoreThanItSays(t *testing.T) {
	for expression, c := range map[string]struct{ finds, not string }{
		`a\.b`: {"a.b", "axb"}, `\Qa.b\E`: {"a.b", "axb"}, `a\d`: {"a1", "ad"}, `a|b`: {"b", "ab"}, `a[.]b`: {"a.b", "a.b.c"},
	} {
		g := New("g", Config{})
		r := g.regexRecord(expression, nil, 1, 1)
		if err := g.Replay(r.Key, r.Value); err != nil || g.regexes[expression] == nil {
			t.Errorf("%s comes out of the log as %v: %v", expression, g.regexes, err)
		}
		if re, err := pattern.Whole(expression); err != nil || !re.MatchString(c.finds) || re.MatchString(c.not) {
			t.Errorf("%s is %v: %v", expression, re, err)
		}
	}
	if !New("g", Config{}).validateRegex(`a)|(?:.*`).Failed() {
		t.Error("an expression leaves its brackets")
	}
}
