package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

func TestPlanChangesNothingAndEachTopicFailsAlone(t *testing.T) {
	t.Parallel()
	j := journey{t: t, new: troupe(t, 1), old: troupe(t, 1, "message.max.bytes=5000000",
		"sasl.oauthbearer.groups.claim.name=groups", "sasl.kerberos.principal.to.local.rules=RULE:[1:$1]",
		"listener.name.plaintext.sasl.oauthbearer.sub.claim.name=email")}
	for _, name := range []string{"events", "a.b", "__app", "skipped"} {
		j.old.create(name, "retention.ms=7200000", "min.insync.replicas=2", "message.timestamp.type=LogAppendTime")
		j.old.write(name, "a b")
		j.old.commit("connect-sink", name, 1)
	}
	j.old.create("_schemas", "cleanup.policy=compact")
	must(t, j.old.client().ProduceSync(t.Context(), &kgo.Record{Topic: "_schemas", Value: []byte(`{"id":7}`),
		Key: []byte(`{"keytype":"SCHEMA","subject":"s","version":1}`)}).FirstErr())
	j.new.create("a_b")
	j.new.create("events", "retention.ms=-1")
	j.new.write("events", "own")
	j.change = func(o *Options) { o.ExcludeTopics = []string{"skip.*"} }
	plan, err := j.open().Plan(t.Context())
	failures := []string{"topic a.b: creating it", "topic events on the target is not a mirror topic"}
	expect(t, plan.Items, err, failures)
	contains(t, plan.Items.In(link.Copied), "topic __app", "__app/max.message.bytes", "group connect-sink", "schema s")
	contains(t, plan.Items.In(link.LeftOut), "topic skipped", "offsets in topic events", "broker/message.max.bytes",
		"groups.claim.name", "to.local.rules", "plaintext.sasl.oauthbearer.sub.claim.name")
	topics, err := kadm.NewClient(j.new.client()).ListTopicsWithInternal(t.Context())
	must(t, err)
	equal(t, fmt.Sprint(topics.Names()), "[a_b events]")

	j.copy(failures...)
	j.change = nil // the options are stored
	j.move(j.open().Cutover, link.Move{}, failures...)
	j.new.readOnly("__app")
	j.move(j.open("topic:events", "topic:a.*").Cutover, link.Move{})
	for _, key := range []string{"retention.ms", "min.insync.replicas", "message.timestamp.type", "max.message.bytes"} {
		equal(t, j.new.setting("__app", key), j.old.setting("__app", key))
	}
	equal(t, j.new.read("__app")+", "+j.new.read("events")+", "+j.new.read("skipped"), "0a 1b, 0own, no topic")
	equal(t, j.new.setting("events", "retention.ms"), "-1")
	equal(t, [2]int64{j.new.offset("connect-sink", "__app"), j.new.offset("connect-sink", "events")}, [2]int64{1, -1})
}

func TestTargetFollowsRewindsAndDeletionsUnlessInUse(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}
	for _, name := range []string{"orders", "deleted", "recreated", "used"} {
		j.old.create(name)
		j.old.write(name, "a b c d")
		j.old.commit(name, name, 3)
	}
	for _, group := range []string{"gone", "moved", "both"} {
		j.old.commit(group, "orders", 2)
	}
	j.copy()
	j.old.commit("orders", "orders", 1)
	j.old.commit("both", "orders", 3)
	j.new.commit("both", "orders", 4)
	j.new.commit("moved", "orders", 1)
	j.new.commit("used", "used", 4)
	_, err := j.old.Admin.DeleteGroup(t.Context(), "gone")
	_, trimmed := j.old.Admin.DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {At: 1}}})
	must(t, err, trimmed)
	j.old.set("orders", "retention.ms", "-1")
	j.verify("group both", "group gone", "group orders", "setting orders/retention.ms")
	for _, name := range []string{"deleted", "recreated", "used"} {
		j.old.delete(name)
	}
	j.old.create("recreated")
	j.old.write("recreated", "z")
	contains(t, j.copy("group both: topic orders: it is in use on both clusters"), "its copy is kept (group used")
	for group, want := range map[string]int64{"orders": 1, "gone": -1, "moved": 1, "both": 4} {
		equal(t, j.new.offset(group, "orders"), want)
	}
	for topic, want := range map[string]string{
		"orders": "1b 2c 3d", "deleted": "no topic", "recreated": "0z", "used": "0a 1b 2c 3d",
	} {
		equal(t, j.new.read(topic), want)
	}
	equal(t, j.new.offset("recreated", "recreated"), -1)
	equal(t, j.new.setting("orders", "retention.ms"), "-1")
}

func TestCopiesSurviveASourceThatWasFormattedAgain(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: kafka(t), new: troupe(t, 1)}
	j.old.create("orders")
	j.old.write("orders", "a")
	j.copy()
	j.old = kafka(t) // with the same cluster ID
	j.old.create("orders")
	j.copy("deleted and recreated")
	equal(t, j.new.read("orders"), "0a")
	j.old = j.new
	if _, err := j.open().Plan(t.Context()); !errors.Is(err, link.ErrWrongCluster) {
		t.Fatal(err)
	}
}

// acl creates or deletes "allow|deny USER TOPIC", where TOPIC* is a prefix.
func (s side) acl(create bool, rule string) {
	words := strings.Fields(rule)
	b := kadm.NewACLs().Topics(words[2]).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)
	if prefix, ok := strings.CutSuffix(words[2], "*"); ok && prefix != "" {
		b.Topics(prefix).ResourcePatternType(kadm.ACLPatternPrefixed)
	}
	if words[0] == "allow" {
		b.Allow("User:" + words[1]).AllowHosts("*")
	} else {
		b.Deny("User:" + words[1]).DenyHosts("*")
	}
	var err error
	if create {
		_, err = s.Admin.CreateACLs(s.t.Context(), b)
	} else {
		_, err = s.Admin.DeleteACLs(s.t.Context(), b)
	}
	must(s.t, err)
}

func (s side) acls() string {
	described, err := s.Admin.DescribeACLs(s.t.Context(), kadm.NewACLs().AnyResource().
		ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts())
	must(s.t, err)
	var out []string
	for _, a := range described[0].Described {
		out = append(out, fmt.Sprint(a.Permission, " ", a.Principal[5:], " ", a.Name))
	}
	slices.Sort(out)
	return strings.Join(out, ", ")
}

func TestACLsFollowWithoutWideningAccess(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1, authorizer...), new: troupe(t, 1, authorizer...)}
	j.old.create("hr-pay")
	j.old.create("news")
	j.new.create("secret")
	j.new.acl(true, "allow owner secret")
	for _, rule := range []string{"allow all *", "deny temp hr-*", "allow left news", "allow thief secret"} {
		j.old.acl(true, rule)
	}
	open := journey{t: t, old: j.old, new: troupe(t, 1)}
	if _, err := open.open().Run(t.Context(), RunOptions{}); !strings.Contains(fmt.Sprint(err), "no authorizer") {
		t.Fatal(err)
	}
	contains(t, j.copy(), "thief ALL TOPIC:secret: it matches the target's own topic")
	equal(t, j.new.acls(), "ALLOW all hr-pay, ALLOW all news, ALLOW left news, ALLOW owner secret, DENY temp hr-")
	j.old.acl(false, "allow left news")
	j.verify("left ALL TOPIC:news: deleted on the source", "access/User:all: loses access to topic:*")
	j.move(j.open("acl:access/User:all").Cutover, link.Move{Topics: []string{"hr-pay"}})
	j.old.acl(false, "allow all *") // fences the old cluster
	j.old.acl(true, "deny all *")
	j.copy()
	equal(t, j.new.acls(), "ALLOW all hr-pay, ALLOW owner secret, DENY all news, DENY temp hr-")
}

func TestQuotasUsersAndShareGroupsAreCopied(t *testing.T) {
	t.Parallel()
	j, ctx := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}, t.Context()
	j.old.create("jobs")
	j.old.write("jobs", "a b c")
	quota := func(op kadm.AlterClientQuotaOp) {
		_, err := j.old.Admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}}, Ops: []kadm.AlterClientQuotaOp{op}}})
		must(t, err)
	}
	quota(kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Value: 1000})
	ann := link.Credential{User: "ann", Mechanism: "SCRAM-SHA-256", Iterations: 4096, Salt: []byte("s"),
		StoredKey: make([]byte, 32), ServerKey: make([]byte, 32)}
	_, err := j.old.Admin.AlterShareGroupOffsets(ctx, "workers", kadm.Offsets{"jobs": {0: {Topic: "jobs", At: 2}}})
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "later",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")}}}}
	_, altered := req.RequestWith(ctx, j.old)
	must(t, err, altered, link.ImportCredential(ctx, j.old.Client.Client, ann))
	j.copy("user ann/SCRAM-SHA-256")
	m, err := Open(ctx, Config{Source: j.old.Client, Target: j.new.Client, Credentials: []link.Credential{ann}})
	must(t, err)
	defer m.Close()
	_, err = m.Run(ctx, RunOptions{Once: true})
	report, verified := j.open().Verify(ctx, nil)
	must(t, err, verified)
	contains(t, report.Items.In(link.Copied), "user ann", "quota user=ann", "group workers", "group/later/share.auto")
	quota(kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Remove: true})
	_, err = j.old.Admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: "ann", Mechanism: kadm.ScramSha256}}, nil)
	must(t, err)
	j.verify("user ann", "quota user=ann")
	j.move(j.open().Cutover, link.Move{})
	users, err := j.new.Admin.DescribeUserSCRAMs(ctx)
	quotas, described := j.new.Admin.DescribeClientQuotas(ctx, false, nil)
	must(t, err, described)
	equal(t, len(users)+len(quotas), 0)
	for group, want := range map[string]string{"workers": "c", "later": "a"} {
		bounded, cancel := context.WithTimeout(ctx, time.Minute)
		fetches := j.new.client(kgo.ShareGroup(group), kgo.ConsumeTopics("jobs")).PollFetches(bounded)
		cancel()
		must(t, fetches.Err())
		equal(t, string(fetches.Records()[0].Value), want)
	}
}

var compacted = []string{
	"cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=1",
}

const eagerCleaner = "log.cleaner.backoff.ms=20"

// clean writes to the key t until compaction has removed a text from the topic.
func (s side) clean(topic, text string) {
	eventually(s.t, func() bool {
		s.write(topic, "t")
		return !strings.Contains(s.read(topic), text)
	})
}

func TestVerifyFindsAMissedTombstoneAndDeletedRecords(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1, eagerCleaner), new: troupe(t, 1)}
	j.old.create("users", compacted...)
	j.old.create("orders")
	j.old.write("users", "ann bob")
	j.old.write("orders", "a b")
	j.copy()
	j.old.write("users", "anew")
	j.old.clean("users", "ann")
	j.copy()
	j.verify()
	j.old.write("users", "b-")
	j.old.clean("users", "b")
	_, err := j.new.Admin.DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {At: 1}}})
	must(t, err)
	differences := []string{`key "b" at offset 1 was deleted on the source`,
		"offsets 0 to 0 were deleted on the target"}
	j.move(j.open().Cutover, link.Move{}, differences...)
	j.verify(differences...)
	j.new.delete("users")
	j.new.delete("orders")
	j.move(j.open().Cutover, link.Move{})
	equal(t, j.new.read("orders"), "0a 1b")
	equal(t, strings.Contains(j.new.read("users"), "bob"), false)
}

func TestRunFollowsThroughLeaderFailures(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 3), new: troupe(t, 3)}
	j.old.create("orders")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done, running := make(chan error, 1), j.open()
	j.copy()
	go func() {
		_, err := running.Run(ctx, RunOptions{})
		done <- err
	}()
	for _, s := range []side{j.old, j.new} {
		j.old.write("orders", "a")
		_, err := j.open().Wait(ctx, nil)
		must(t, err)
		s.troupe.Kill(s.troupe.Leader("orders", 0))
		j.old.write("orders", "b")
	}
	eventually(t, func() bool {
		all, _ := List(ctx, j.new.Client)
		return len(all) == 1 && all[0].Running && all[0].Offsets == 4 && all[0].Lag == 0
	})
	j.move(j.open().Cutover, link.Move{})
	equal(t, j.new.read("orders"), "0a 1b 2a 3b")
	topics, err := j.new.Admin.ListTopics(ctx, "orders")
	stop()
	must(t, err, <-done)
	equal(t, topics["orders"].Partitions.NumReplicas(), 3)
}

func TestEstimateNeedsAShrinkingLag(t *testing.T) {
	first := sample{time.Unix(0, 0), 0, Amounts{Bytes: 900, BytesLeft: 900}}
	rate, left := estimate(first, sample{time.Unix(10, 0), 500, Amounts{Bytes: 1100, BytesLeft: 600}})
	equal(t, fmt.Sprint(rate, *left), "50 20")
	_, left = estimate(first, sample{time.Unix(10, 0), 500, Amounts{Bytes: 1500, BytesLeft: 1000}})
	equal(t, left, nil)
}

func TestOnlyAKafka3SourceGetsClientAdvice(t *testing.T) {
	four := map[kmsg.Key][2]int16{kmsg.Fetch: {4, 18}, kmsg.ListConfigResources: {0, 1}}
	equal(t, len(upgrades(four, four, nil)), 0)
	contains(t, upgrades(map[kmsg.Key][2]int16{kmsg.Fetch: {0, 17}}, four, map[string]string{"sarama": "group g"}),
		"Fetch below v4", "Config.Version to 2.1 or later; check group g", "client Burrow")
}
