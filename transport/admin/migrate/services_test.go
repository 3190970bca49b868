package migrate

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func TestServicesOwnTopicsAndGroupsAreLeftOut(t *testing.T) {
	t.Parallel()
	const canary, audit, connectors = "__amazon_msk_canary", "_redpanda.audit_log", "__amazon_msk_connect_offsets_a"
	j := journey{t, troupe(t, 1), troupe(t, 1), func(o *Options) { o.Topics = []string{".*", audit} }}
	for _, name := range []string{canary, audit, connectors} {
		j.old.create(name)
		j.old.write(name, "a")
	}
	j.old.commit("amazon.msk.canary.group.broker-1", canary, 1)
	plan, err := j.open().Plan(t.Context())
	must(t, err)
	contains(t, plan.Items.In(link.LeftOut), "internal to Amazon MSK", "canary.group", "IAM policies", "RBAC")
	j.copy()
	other := j.old.client(kgo.ConsumerGroup("other"), kgo.ConsumeTopics(canary), kgo.DisableAutoCommit())
	must(t, other.PollFetches(t.Context()).Err())
	j.move(j.open().Cutover, link.Move{}, "the group has members") // it is still a cutover of everything
	other.Close()
	contains(t, j.move(j.open().Cutover, link.Move{}).Items, "IAM policies")
	equal(t, j.new.read(canary), "no topic")
	equal(t, j.new.read(audit)+j.new.read(connectors), "0a0a")
}

// The source has Event Hubs' versions of Fetch and Metadata, and builds new batches for each fetch.
func TestSourceWithFewAPIsAndOtherBatchBoundaries(t *testing.T) {
	t.Parallel()
	versions := kversion.V2_4_0()
	for key, version := range map[kmsg.Key]int16{kmsg.Fetch: 6, kmsg.Metadata: 5, kmsg.DescribeACLs: -1} {
		versions.SetMaxKeyVersion(key.Int16(), version)
	}
	fake, err := kfake.NewCluster(kfake.Ports(testkit.Port(t)), kfake.MaxVersions(versions))
	must(t, err)
	t.Cleanup(fake.Close)
	j := journey{t: t, old: connect(t, fake.ListenAddrs()), new: troupe(t, 1)}
	j.old.create("t")
	j.old.write("t", "a b c d e f g")
	var batches atomic.Value
	batches.Store("ab cd efg")
	fake.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		p := kmsg.FetchResponseTopicPartition{HighWatermark: 7, LastStableOffset: 7}
		from := r.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset
		p.RecordBatches = batchesFrom(batches.Load().(string), from)
		resp := r.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}
		return resp, nil, true
	})
	_, err = j.open().Plan(t.Context())
	if err == nil || !strings.Contains(problem.Explain(err).Next, "--skip acls,quotas;") {
		t.Fatalf("got %#v, want the advice to skip", err)
	}
	j.change = func(o *Options) { o.Skip, o.ExcludeSettings = []string{"acls", "quotas"}, []string{".*"} }
	j.copy()
	for layout, differences := range map[string][]string{
		"abcdefg": nil, "ab c d e f g": nil, "abcXefg": {"offset 3 differ"}, "a - cdefg": {"has offset 1"},
		"- bcdefg": {"has offset 0"},
	} {
		batches.Store(layout)
		j.verify(differences...)
	}
	batches.Store("a bcdefg")
	j.copy()
	j.move(j.open().Cutover, link.Move{})
	equal(t, j.new.read("t"), "0a 1b 2c 3d 4e 5f 6g")
}

// batchesFrom has a batch for each word and a record for each letter, from an offset on. The word - is a gap.
func batchesFrom(layout string, from int64) (out []byte) {
	offset := int64(0)
	for word := range strings.FieldsSeq(layout) {
		b := record.NewBuilder(record.Options{})
		for _, letter := range []byte(word) {
			if offset >= from && letter != '-' {
				b.Append(1<<41, nil, []byte{letter}, nil)
			}
			offset++
		}
		if batch, err := b.Build(); err == nil {
			batch.SetBaseOffset(offset - int64(batch.NumRecords()))
			out = append(out, batch...)
		}
	}
	return out
}
