package mirror

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/properties"
)

// FuzzRecords holds that offset syncs and checkpoints which are read are written as they were.
func FuzzRecords(f *testing.F) {
	key, value := OffsetSync{connect.Partition{Topic: "t", Partition: 1}, Place{2, 3}}.record()
	f.Add(key, value)
	key, value = Checkpoint{"g", connect.Partition{Topic: "a.t", Partition: 1}, Place{2, -1}, "m"}.record()
	f.Add(key, value)
	f.Add([]byte("\xff\xff"), []byte("\x00\x00\x7f\xff"))
	fuzztest.Run(f, func(t *testing.T, key, value []byte) {
		same := func(k, v []byte) {
			if !strings.HasPrefix(string(key), string(k)) || !strings.HasPrefix(string(value), string(v)) {
				t.Errorf("%x: %x became %x: %x", key, value, k, v)
			}
		}
		if s, err := readOffsetSync(key, value); err == nil {
			same(s.record())
		}
		if c, err := readCheckpoint(key, value); err == nil {
			same(c.record())
		}
	})
}

// FuzzFlows has mm2.properties. Two flows of one way would be two workers that take each other's place.
func FuzzFlows(f *testing.F) {
	const two = "clusters = a, b\nbootstrap.servers: x:1\na->b.enabled true\n"
	for _, more := range []string{
		"a->b.topics=o.*, \\\n  p\ntopics.exclude=.*\\\\.x\ngroups=(\n", "a.consumer.client.id=\\u00e4\nreplication.policy.separator=_\nemit.heartbeats.enabled=false", "c->a.enabled=true", "clusters=a,b,a",
		"b->a.enabled=true\nreplication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy\na->b.topics=x.*\nb->a.topics=y|z",
	} {
		f.Add(two + more)
	}
	fuzztest.Budget{Fixed: 4 << 20, PerByte: 20 << 10}.Run(f, func(t *testing.T, text string) { // twenty flows, each with all settings
		file, err := properties.Map(text)
		if err != nil || strings.Count(file["clusters"], ",") > 4 { // each pair is a flow
			return
		}
		flows, _ := Flows(file)
		seen := map[[2]string]bool{}
		for _, f := range flows {
			way := [2]string{f.Source, f.Target}
			if seen[way] || f.Source == f.Target {
				t.Errorf("a flow %q", way)
			}
			seen[way] = true
		}
	})
}

// FuzzOffsets has one that was kept, and the name of a topic at the source, which is a partition in the settings of a task.
func FuzzOffsets(f *testing.F) {
	f.Add(`{"offset":5,"leaderEpoch":2,"topicId":"id","lost":3,"anew":1}`, "a.b.t-1", ".")
	f.Add(`{"offset":1e99}`, "", "__")
	fuzztest.Run(f, func(t *testing.T, kept, topic, separator string) {
		o, _ := connecttest.Offset(kept)
		p := readPosition(o)
		if again := readPosition(p.place()); again.offset != p.offset || again.epoch != p.epoch || again.topic != p.topic {
			t.Errorf("%+v became %+v", p, again)
		}
		partitions([]string{topic})
		if got, err := partitions([]string{topic + "-7"}); topic != "" && (err != nil || got[0] != connect.Partition{Topic: topic, Partition: 7}) {
			t.Errorf("partition 7 of %q is %v: %v", topic, got, err)
		}
		policy, _ := PolicyOf(connect.Config{"replication.policy.separator": separator})
		if original := policy.Original(topic); !strings.HasSuffix(topic, original) || original == topic && policy.Returns("a", topic) {
			t.Errorf("%q was %q at first", topic, original)
		}
	})
}
