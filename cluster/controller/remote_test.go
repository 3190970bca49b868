package controller

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

const (
	withStore       = "remote.storage.url=file:///store "
	tieredByDefault = withStore + "remote.storage.new.topics=true "
	tierOn          = "remote.storage.enable=true "
	tierOff         = "remote.storage.enable=false "
	deletesRemote   = "remote.log.delete.on.disable=true "
)

// tiering is a cluster of one node.
type tiering struct {
	t     *testing.T
	img   *image.Image
	now   Now
	delta image.Delta // of the last change
}

func newTiering(t *testing.T, static string) *tiering {
	c := &tiering{t: t}
	c.img, c.now = joined(t)
	c.now.Static = config.Sort(parseSettings(static))
	c.apply(StartTerm(c.img, c.now, Election{ID: 1, RaftTerm: 2})...)
	return c
}

// parseSettings reads key=value pairs. A key without a value is null.
func parseSettings(text string) (out []protocol.ConfigEntry) {
	for _, pair := range strings.Fields(text) {
		key, value, ok := strings.Cut(pair, "=")
		out = append(out, protocol.ConfigEntry{Key: key, Value: value, Null: !ok})
	}
	return out
}

func (c *tiering) apply(records ...image.Record) {
	c.img, c.delta = c.img.Apply(c.img.MetadataOffset+1, logged(c.t, records))
}

func (c *tiering) decide(command any) Decided {
	d := Decide(c.img, c.now, command)
	c.apply(d.Records...)
	return d
}

func (c *tiering) create(name, settings string) protocol.Fault {
	topic := protocol.NewTopic{Name: name, Partitions: 2, ReplicationFactor: 1, Configs: parseSettings(settings)}
	d := c.decide(&protocol.CreateTopics{Topics: []protocol.NewTopic{topic}})
	return d.Answer.(*protocol.TopicsCreated).Topics[0].Fault
}

func (c *tiering) alter(name, settings string, replace bool) protocol.Fault {
	r := protocol.AlterResource{Type: protocol.ResourceTopic, Name: name}
	for _, e := range parseSettings(settings) {
		op := protocol.AlterOp{ConfigEntry: e}
		if e.Null {
			op.Op = protocol.ConfigDelete
		}
		r.Ops = append(r.Ops, op)
	}
	d := c.decide(&protocol.AlterConfigs{Resources: []protocol.AlterResource{r}, Replace: replace})
	return d.Answer.(*protocol.ConfigsAltered).Resources[0].Fault
}

func (c *tiering) note(m protocol.NoteRemoteStore) protocol.Code {
	d := c.decide(&m)
	if len(d.Events) > 0 {
		c.t.Errorf("audited: %v", d.Events)
	}
	return d.Answer.(*protocol.RemoteStoreNoted).Code
}

func (c *tiering) topic(name string) *image.Topic {
	t, _ := c.img.Topic(name)
	return t
}

func (c *tiering) partition(name string, number int32) *image.Partition {
	p, _ := c.topic(name).Partition(number)
	return p
}

// expect checks that f is INVALID_CONFIG with a reason that contains refusal, or a success if that is empty.
func (c *tiering) expect(f protocol.Fault, refusal string) {
	c.t.Helper()
	if f.Failed() != (refusal != "") ||
		f.Failed() && (f.Code != protocol.InvalidConfig || !strings.Contains(f.Reason, refusal)) {
		c.t.Errorf("got %s %q, want %q", f.Code.Name(), f.Reason, refusal)
	}
}

func TestTieredSettingsAreValidatedOnCreateAndAlter(t *testing.T) {
	const paused, localDefault = tierOn + "remote.log.copy.disable=true ", "log.local.retention.ms=9"
	for _, row := range []struct {
		static, topic, settings, refusal string
	}{
		{withStore, "t", tierOn + "cleanup.policy=compact", ""},
		{"", "t", tierOn, config.RemoteURL},
		{withStore, protocol.OffsetsTopic, tierOn, "internal topic"},
		{withStore, protocol.TransactionsTopic, tierOn, "internal topic"},
		{withStore, "__share_group_state", tierOn, "internal topic"},
		{withStore, protocol.SchemasTopic, tierOn, "internal topic"},
		{withStore, "t", tierOn + "local.retention.ms=9 retention.ms=8", "more than retention.ms"},
		{withStore, "t", tierOn + "local.retention.bytes=9 retention.bytes=8", "more than retention.bytes"},
		{withStore, "t", tierOn + "local.retention.ms=-1", "must not be -1"},
		{withStore, "t", tierOn + "local.retention.ms=9 retention.ms=-1 local.retention.bytes=-1", ""},
		{withStore + localDefault, "t", tierOn + "retention.ms=8", "more than retention.ms"},
		{tieredByDefault + localDefault, "t", tierOn + "retention.ms=8", ""},
		{withStore, "t", paused, ""},
		{withStore, "t", paused + "local.retention.ms=8 retention.ms=8", ""},
		{withStore, "t", paused + "local.retention.ms=7 retention.ms=8", "must equal retention.ms"},
		{withStore, "t", paused + "local.retention.bytes=7", "must equal retention.bytes"},
	} {
		t.Run(row.topic+" "+row.settings, func(t *testing.T) {
			c := newTiering(t, row.static)
			c.expect(c.create(row.topic, row.settings), row.refusal)
			c = newTiering(t, row.static)
			c.expect(c.create(row.topic, tierOff), "")
			c.expect(c.alter(row.topic, row.settings, false), row.refusal)
		})
	}
}

func TestTurningTieredStorageOffRaisesTheGeneration(t *testing.T) {
	c := newTiering(t, withStore)
	c.expect(c.create("t", ""), "")
	for i, way := range []struct {
		settings string
		replace  bool
	}{{tierOff, false}, {"remote.storage.enable ", false}, {"", true}} {
		c.expect(c.alter("t", tierOn, true), "")
		c.expect(c.alter("t", way.settings, way.replace), "remote.log.delete.on.disable=true")
		c.expect(c.alter("t", way.settings+deletesRemote, way.replace), "")
		c.expect(c.alter("t", tierOff, true), "")
		if got := c.topic("t").RemoteGeneration; got != int32(i+1) {
			t.Errorf("%+v: generation %d", way, got)
		}
	}
	c.expect(c.alter("t", tierOn+deletesRemote, true), "")
	before := c.img
	c.expect(c.alter("t", tierOff, false), "")
	c.expect(c.alter("t", tierOn, false), "")
	if len(image.Difference(before, c.img).TopicConfigs) != 1 {
		t.Error("a node that receives a snapshot misses the new generation")
	}
	c.now.Static = nil // the new controller has no object store
	c.expect(c.alter("t", "retention.ms=1", false), "")
	c.expect(c.alter("t", tierOff, false), "")
}

func TestNewTopicsAreTieredByDefault(t *testing.T) {
	c := newTiering(t, tieredByDefault)
	for _, name := range []string{"plain", protocol.OffsetsTopic, protocol.SchemasTopic} {
		c.expect(c.create(name, ""), "")
	}
	c.expect(c.create("declined", tierOff), "")
	c.expect(c.create("invalid", "local.retention.ms=-1"), "must not be -1")
	for topic := range c.img.EachTopic {
		kept := map[string]string{protocol.OffsetsTopic: "cleanup.policy=compact "}[topic.Name]
		c.expect(c.alter(topic.Name, kept+"segment.ms=1 "+deletesRemote, true), "")
		if config.IsTiered(c.topic(topic.Name).Config) != (topic.Name == "plain") {
			t.Errorf("%s has %v", topic.Name, c.topic(topic.Name).Config)
		}
	}
	c.expect(c.alter("plain", tierOff, true), "remote.log.delete.on.disable=true")
}

func TestNoteRemoteStoreKeepsTheCatalogAndItsHighestSequence(t *testing.T) {
	store := func(id string, n int64) protocol.RemoteStore { return protocol.RemoteStore{ID: id, Sequence: n} }
	c := newTiering(t, "")
	for _, row := range []struct {
		store   protocol.RemoteStore
		replace bool
		code    protocol.Code
		want    protocol.RemoteStore
	}{
		{store("a", 5), false, protocol.None, store("a", 5)},
		{store("a", 5), false, protocol.None, store("a", 5)},
		{store("a", 7), false, protocol.None, store("a", 7)},
		{store("a", 6), false, protocol.None, store("a", 7)},
		{store("b", 9), false, protocol.PolicyViolation, store("a", 7)},
		{store("", 9), true, protocol.None, store("a", 7)},
		{store("a", -1), true, protocol.InvalidRequest, store("a", 7)},
		{store("a", 2), true, protocol.None, store("a", 2)},
		{store("b", 1), true, protocol.None, store("b", 1)},
	} {
		before := c.img
		code := c.note(protocol.NoteRemoteStore{Store: row.store, Replace: row.replace})
		recorded := code == protocol.None && row.store.ID != ""
		if code != row.code || c.img.RemoteStore() != row.want ||
			(c.img.Term().Changes > before.Term().Changes) != recorded {
			t.Errorf("%+v: %s, %+v, %+v", row, code.Name(), c.img.RemoteStore(), c.img.Term())
		}
		if !c.delta.Empty() || recorded && c.img.ChangeOffset != before.ChangeOffset {
			t.Errorf("%+v causes other work: %+v", row, c.delta)
		}
	}
}

func TestNoteRemoteStoreSkipsUsedEpochs(t *testing.T) {
	c := newTiering(t, withStore)
	c.expect(c.create("t", tierOn), "")
	used := func(number int32, current, used protocol.LeaderEpoch) protocol.UsedEpoch {
		tp := protocol.TopicPartition{Topic: c.topic("t").ID, Partition: number}
		return protocol.UsedEpoch{Partition: tp, Current: current, Used: used}
	}
	note := func(epochs ...protocol.UsedEpoch) protocol.Code {
		return c.note(protocol.NoteRemoteStore{Epochs: epochs})
	}
	if code := note(used(0, 0, math.MaxInt32)); code != protocol.InvalidRequest {
		t.Errorf("the last epoch: %s", code.Name())
	}
	code := note(used(0, 0, 1<<20), used(0, 0, 0), used(1, 3, 9), used(1, 0, -1), used(2, 0, 0), protocol.UsedEpoch{})
	p := c.partition("t", 0)
	if code != protocol.None || p.LeaderEpoch <= 1<<20 || p.Leader != 1 || len(c.delta.Partitions) != 1 {
		t.Errorf("%s: %+v, changed %v", code.Name(), p, c.delta.Partitions)
	}
}

func TestRemoteMetadataSurvivesSnapshotsAndRecovery(t *testing.T) {
	c := newTiering(t, withStore)
	store := protocol.RemoteStore{ID: "a", Sequence: 3}
	_ = c.note(protocol.NoteRemoteStore{Store: store})
	empty := c.img.Sizes()
	c.expect(c.create("t", tierOn), "")
	c.expect(c.alter("t", deletesRemote, true), "")
	restored, _ := image.Empty().Apply(c.img.MetadataOffset, logged(t, slices.Collect(c.img.Records)))
	rebuilt, err := Rebuild(c.img, "other")
	if err != nil || restored.Hash() != c.img.Hash() {
		t.Fatalf("a snapshot changes the hash, or: %v", err)
	}
	for _, img := range []*image.Image{restored, rebuilt} {
		topic, _ := img.Topic("t")
		if topic.RemoteGeneration != 1 || img.RemoteStore() != store || img.Sizes() != c.img.Sizes() {
			t.Errorf("generation %d, %+v, sizes %v", topic.RemoteGeneration, img.RemoteStore(), img.Sizes())
		}
	}
	c.apply(&image.TopicDeleted{ID: c.topic("t").ID})
	if c.img.Sizes() != empty || empty.Total() == 0 {
		t.Errorf("sizes %v without the topic, %v before it", c.img.Sizes(), empty)
	}
}

func TestRestartOfTheQuorumSkipsEpochsOfTieredTopics(t *testing.T) {
	c := newTiering(t, withStore)
	c.expect(c.create("plain", ""), "")
	untiered := c.img
	c.expect(c.create("tiered", tierOn), "")
	c.now.Rand = func() uint64 { t.Error("a random number is drawn"); return 0 }
	storeless := c.now
	storeless.Static = nil
	if records := StartTerm(untiered, storeless, Election{ID: 2, RaftTerm: 3, Unanimous: true}); len(records) != 1 {
		t.Errorf("a cluster without a store begins a term with %v", records)
	}
	StartTerm(c.img, c.now, Election{ID: 2, RaftTerm: 3}) // a failover
	before := c.img
	for id, want := range map[uint64]protocol.LeaderEpoch{2: 502, 77: 577, math.MaxUint64: 615} {
		c.img = before
		c.apply(StartTerm(c.img, c.now, Election{ID: id, RaftTerm: 3, Unanimous: true})...)
		p := c.partition("tiered", 1)
		if p.LeaderEpoch != want || p.Leader != 1 || p.PossibleLossEpoch() != 0 || len(c.delta.Partitions) != 4 {
			t.Errorf("term %d: %+v, changed %v", id, p, c.delta.Partitions)
		}
		if got := c.partition("plain", 1).LeaderEpoch; got != want || c.img.ActiveStore().ForkEpoch != want {
			t.Errorf("a topic that can become tiered has epoch %d", got)
		}
	}
}
