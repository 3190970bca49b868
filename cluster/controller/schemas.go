package controller

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// claimedByRegistry reports whether the built-in schema registry has written to a topic.
func claimedByRegistry(topic string, settings []protocol.ConfigEntry) bool {
	return topic == protocol.SchemasTopic && config.HasSchemasMarker(settings)
}

// storesSchemas reports whether a topic is the log of the built-in registry, as opposed to an external one. The
// listener alone does not tell, because the active controller need not have one.
func (d *decider) storesSchemas(topic string, settings []protocol.ConfigEntry) bool {
	return claimedByRegistry(topic, settings) ||
		topic == protocol.SchemasTopic && len(d.defaults().List("schema.registry.listeners")) > 0
}

func checkSchemasMarker(topic string, settings []protocol.ConfigEntry) protocol.Fault {
	if topic != protocol.SchemasTopic && config.HasSchemasMarker(settings) {
		return fault(protocol.InvalidConfig, protocol.SchemasMarker+" applies only to the topic _schemas.")
	}
	if topic != protocol.SchemasTopic && config.HasSchemasReadOnly(settings) {
		return fault(protocol.InvalidConfig, protocol.SchemasReadOnly+" applies only to the topic _schemas.")
	}
	return protocol.Fault{}
}
