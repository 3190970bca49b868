package controller

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

const tableOn = "iceberg.enable=true "

func TestIcebergSettingsAreValidatedOnCreateAndAlter(t *testing.T) {
	for _, row := range []struct {
		static, topic, settings, refusal string
	}{
		{withStore, "t", tableOn, ""},
		{"iceberg.storage.url=file:///tables", "t", tableOn, ""},
		{"iceberg.rest.url=http://127.0.0.1:23181", "t", tableOn, ""},
		{"", "t", "iceberg.enable=false iceberg.mode=upsert", ""},
		{"", "t", tableOn, config.IcebergURL},
		{withStore, protocol.OffsetsTopic, tableOn, "internal topic"},
		{withStore, protocol.SchemasTopic, tableOn, "internal topic"},
		{withStore, "t", "iceberg.table.name=a/b", "ASCII letters"},
		{withStore, "t", "iceberg.partition.by=bucket(id)", "bucket needs a positive number"},
	} {
		t.Run(row.topic+" "+row.settings, func(t *testing.T) {
			c := newTiering(t, row.static)
			c.expect(c.create(row.topic, row.settings), row.refusal)
			c = newTiering(t, row.static)
			c.expect(c.create(row.topic, ""), "")
			c.expect(c.alter(row.topic, row.settings, false), row.refusal)
		})
	}
}

func TestAnIcebergTableBelongsToOneTopic(t *testing.T) {
	const same, taken = "iceberg.table.name=a_b ", "belongs to the topic a.b"
	c := newTiering(t, withStore)
	c.expect(c.create("a.b", tableOn), "")
	c.expect(c.create("c", tableOn+same), taken)
	c.expect(c.create("c", same), "")
	c.expect(c.alter("c", tableOn, false), taken)
	c.expect(c.create("d", tableOn), "")
	c.expect(c.alter("d", same, false), taken)
	c.expect(c.alter("a.b", same, false), "")
	c.expect(c.alter("a.b", "iceberg.enable", false), "")
	c.expect(c.alter("c", tableOn, false), "")
	c.now.Static = nil
	c.expect(c.alter("c", "iceberg.table.name=e", false), "")
}

func TestOneRequestCannotGiveAnIcebergTableToTwoTopics(t *testing.T) {
	c := newTiering(t, withStore)
	var create protocol.CreateTopics
	var alter protocol.AlterConfigs
	for _, name := range []string{"a", "b"} {
		c.expect(c.create(name, tableOn), "")
		create.Topics = append(create.Topics, protocol.NewTopic{Name: "new-" + name, Partitions: 1,
			ReplicationFactor: 1, Configs: parseSettings(tableOn + "iceberg.table.name=x")})
		alter.Resources = append(alter.Resources, protocol.AlterResource{Type: protocol.ResourceTopic, Name: name,
			Ops: []protocol.AlterOp{{ConfigEntry: protocol.ConfigEntry{Key: config.IcebergTable, Value: "y"}}}})
	}
	created := c.decide(&create).Answer.(*protocol.TopicsCreated).Topics
	altered := c.decide(&alter).Answer.(*protocol.ConfigsAltered).Resources
	c.expect(created[0].Fault, "")
	c.expect(created[1].Fault, "belongs to the topic new-a")
	c.expect(altered[0].Fault, "")
	c.expect(altered[1].Fault, "belongs to the topic a")
}

func TestARestoredTopicKeepsItsTableUnlessAnotherHasTheName(t *testing.T) {
	for other, want := range map[string]string{"x": "", "y": tableOn} {
		c := newTiering(t, withStore)
		c.create(other, tableOn)
		c.restore(tableOn+"iceberg.table.name=x", "")
		c.expectKept(want + "iceberg.table.name=x")
	}
}
