package transform

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

var replaceFieldKeys = connect.Classify(connect.KeyRenamed, "Kafka before 4.0.", `blacklist=exclude whitelist=include`)

var unwrapKeys = slices.Concat(
	connect.Classify(connect.KeyImplemented, "Debezium before 3.2. They count unless "+tombstoneMode+" is changed.", `
		drop.tombstones delete.handling.mode`),
	connect.Classify(connect.KeyUnsupported, "Use add.fields, add.headers or "+tombstoneMode+".", `
		add.source.fields operation.header=false drop.deletes=true`),
)

var outboxKeys = slices.Concat(
	connect.Classify(connect.KeyRenamed, "Debezium 1.x.", `
		debezium.op.invalid.behavior=table.op.invalid.behavior table.field.event.payload.id=table.field.event.key
		debezium.expand.json.payload=table.expand.json.payload`),
	connect.Classify(connect.KeyHarmless, "It does not change the message.", `table.field.event.type`),
	connect.Classify(connect.KeyIgnored, "No tracing spans are created.", `tracing.*`),
	connect.Classify(connect.KeyUnsupported, "Use table.fields.additional.error.on.missing.", `
		table.field.additional.missing=error`),
	connect.Classify(connect.KeyUnsupported, "Set table.expand.json.payload=false to keep the payload as it is.", `
		table.json.payload.empty.array.behavior=ignore`),
)

func withKeys(keys connect.Keys, plugins []connect.TransformPlugin) []connect.TransformPlugin {
	for i := range plugins {
		plugins[i].Keys = keys
	}
	return plugins
}
