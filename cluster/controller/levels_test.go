package controller

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// atLevelOne starts a controller on metadata without a level record, as release 48bb784 wrote it.
func atLevelOne(t *testing.T) (*image.Image, Now) {
	_, now := joined(t)
	img, _ := image.Empty().Apply(1, []image.Record{&image.ClusterFounded{ClusterID: "c"}})
	img, _ = img.Apply(2, Lead(img, now, "c", &protocol.Registration{Node: 1, Level: 2}))
	if level := img.Feature(image.LevelFeature); level != image.LevelFirst {
		t.Fatalf("existing data starts at level %d", level)
	}
	return img, now
}

func TestLevelTwoChangesWaitForTheUpgrade(t *testing.T) {
	img, now := atLevelOne(t)
	now.Static = []protocol.ConfigEntry{{Key: "default.replication.factor", Value: "3"}}
	feature := func(name string, level int16) any {
		update := protocol.FeatureUpdate{Name: name, Level: level, Way: protocol.Upgrade}
		return &protocol.UpdateFeatures{Features: []protocol.FeatureUpdate{update}}
	}
	set := func(kind protocol.ResourceType, name, key string) any {
		ops := []protocol.AlterOp{{ConfigEntry: protocol.ConfigEntry{Key: key, Value: "5"}}}
		return &protocol.AlterConfigs{Resources: []protocol.AlterResource{{Type: kind, Name: name, Ops: ops}}}
	}
	create := func(factor int16, configs ...protocol.ConfigEntry) any {
		topic := protocol.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: factor, Configs: configs}
		return &protocol.CreateTopics{Topics: []protocol.NewTopic{topic}}
	}
	if d := Decide(img, now, feature("streams.version", 1)); len(d.Records) > 0 {
		t.Error("streams.version was finalised at level 1")
	}
	upgraded, _ := img.Apply(3, Decide(img, now, feature(image.LevelFeature, 2)).Records)
	restart := &protocol.Registration{Node: 1, Level: 2, Incarnation: [16]byte{1}}
	upgraded, _ = upgraded.Apply(4, Lead(upgraded, now, "c", restart))
	for i, command := range []any{
		set(protocol.ResourceBroker, "", "cluster.max.partitions"),
		set(protocol.ResourceGroup, "g", "share.delivery.count.limit"),
		create(1, protocol.ConfigEntry{Key: "max.decompressed.message.bytes", Value: "5"}),
		create(-1),
		&protocol.DeleteTopics{Topics: []protocol.TopicRef{{ID: protocol.TopicID{9}, Stray: true}}},
		&protocol.RegisterBroker{Cluster: "c", Broker: protocol.Registration{Node: 2, Member: 2, Level: 2}},
	} {
		d := Decide(img, now, command)
		response, err := protocol.Table().Encode(nil, d.Answer, 0)
		if err != nil || len(d.Records) > 0 || !strings.Contains(string(response), "troupe cluster upgrade") {
			t.Errorf("command %d at level 1: %d records, %+v, %v", i, len(d.Records), d.Answer, err)
		}
		if d := Decide(upgraded, now, command); len(d.Records) == 0 {
			t.Errorf("command %d at level 2: %+v", i, d.Answer)
		}
	}
}

func TestTheTableFormatJSONNeedsLevelFive(t *testing.T) {
	img, _ := atLevelOne(t)
	for value, want := range map[string]int16{"schema": 4, "json": 5, " json ": 5} {
		change := &image.ConfigChanged{Resource: protocol.ResourceTopic, Key: "iceberg.value.format", Value: value}
		if got, _ := recordLevel(img, change); got != want {
			t.Errorf("%q needs level %d, want %d", value, got, want)
		}
	}
}

// testdata/level1-settings.txt lists the dynamic settings of release 48bb784. It never changes.
func TestEveryDynamicSettingHasItsLevel(t *testing.T) {
	text, err := os.ReadFile("testdata/level1-settings.txt")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(string(text), "\n")
	check := func(scope string, resource protocol.ResourceType, keys []config.Key) {
		for _, k := range keys {
			if resource == protocol.ResourceBroker && k.Update == config.ReadOnly {
				continue
			}
			level := settingLevel(resource, k.Name)
			if slices.Contains(released, scope+" "+k.Name) != (level == image.LevelFirst) {
				t.Errorf("%s setting %s has level %d: correct addedSettings", scope, k.Name, level)
			}
		}
	}
	check("topic", protocol.ResourceTopic, config.TopicKeys())
	check("group", protocol.ResourceGroup, config.GroupKeys())
	check("broker", protocol.ResourceBroker, config.BrokerKeys())
}

func TestRecordTypesAfterLevelOneAreRefused(t *testing.T) {
	const lastID = 13 // in release 48bb784
	img, _ := atLevelOne(t)
	for _, e := range recordTable.Entries() {
		if f := checkLevel(img, e.Message.(image.Record)); e.ID > lastID && !f.Failed() {
			t.Errorf("%T is allowed at level 1", e.Message)
		}
	}
}

func TestLevelOneSnapshotKeepsTombstones(t *testing.T) {
	img, _ := atLevelOne(t)
	for i := range byte(2) {
		id := protocol.TopicID{i + 1}
		records := []image.Record{&image.TopicCreated{Name: "t", ID: id}, &image.TopicDeleted{ID: id}}
		img, _ = img.Apply(img.MetadataOffset+1, records)
	}
	records := Snapshot(img)
	if f := checkLevel(img, records...); f.Failed() {
		t.Error(f.Reason)
	}
	restored, _ := image.Empty().Apply(img.MetadataOffset, records)
	if restored.Hash() != img.Hash() || len(restored.Gone()) != 2 {
		t.Errorf("the restored image differs; tombstones: %v", restored.Gone())
	}
}
