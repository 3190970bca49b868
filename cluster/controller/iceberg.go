package controller

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// checkIceberg checks a change of a topic's settings from has to will. A table that is already on can be altered even
// if this node has no store.
func (d *decider) checkIceberg(topic string, has, will []protocol.ConfigEntry) protocol.Fault {
	if !config.IsIceberg(will) {
		return protocol.Fault{}
	}
	name := config.IcebergTableName(topic, will)
	switch {
	case config.IsIceberg(has) && config.IcebergTableName(topic, has) == name:
		return protocol.Fault{}
	case config.IsIceberg(has):
	case staysLocal(topic):
		return fault(protocol.InvalidConfig, "The internal topic "+topic+" cannot have an Iceberg table: leave "+
			config.IcebergEnable+" unset.")
	case !d.defaults().HasIceberg():
		return fault(protocol.InvalidConfig, fmt.Sprintf("Node %d has no store for Iceberg tables. Set %s, %s or %s "+
			"on every node and restart them.", d.now.Self, config.IcebergURL, config.RemoteURL, config.IcebergRESTURL))
	}
	if other, taken := d.tableOwners()[name]; taken {
		return fault(protocol.InvalidConfig, fmt.Sprintf("The Iceberg table %s belongs to the topic %s: choose "+
			"another %s.", name, other, config.IcebergTable))
	}
	return protocol.Fault{}
}

// tableOwners maps the names of Iceberg tables to their topics, including those that this command has claimed.
func (d *decider) tableOwners() map[string]string {
	if d.tables == nil {
		d.tables = map[string]string{}
		for t := range d.img.EachTopic {
			if config.IsIceberg(t.Config) {
				d.tables[config.IcebergTableName(t.Name, t.Config)] = t.Name
			}
		}
	}
	return d.tables
}

// claimTable keeps the rest of a command from using the table name in a topic's accepted settings.
func (d *decider) claimTable(topic string, settings []protocol.ConfigEntry) {
	if config.IsIceberg(settings) {
		d.tableOwners()[config.IcebergTableName(topic, settings)] = topic
	}
}
