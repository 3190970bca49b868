package registry

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// clientKeys are those of Confluent's registry client, which also accepts them below schema.registry.
var clientKeys = slices.Concat(
	connect.Classify(connect.KeyHarmless, "Tuning of the Java client.", `
		url.randomize http.connect.timeout.ms http.read.timeout.ms retries.max.wait.ms missing.* ssl.protocol
		ssl.enabled.protocols ssl.*store.type`),
	connect.Classify(connect.KeyUnsupported, "Use basic.auth.user.info or bearer.auth.token.", `
		basic.auth.credentials.source=URL|USER_INFO bearer.auth.credentials.source=STATIC_TOKEN bearer.auth.*`),
	connect.Classify(connect.KeyUnsupported, "Set SSL_CERT_FILE or HTTPS_PROXY in the worker's environment.", `
		ssl.endpoint.identification.algorithm=https ssl.* proxy.host proxy.port=-1 request.header.*`),
)

var converterKeys = slices.Concat(
	connect.Classify(connect.KeyRenamed, "", `schema.registry.bearer.auth.token=bearer.auth.token`),
	clientKeys, clientKeys.Prefixed("schema.registry."),
	connect.Classify(connect.KeyHarmless, "Caches, and options that do not apply to a converter.", `
		converter.type schemas.enable schemas.cache.config max.schemas.per.subject latest.cache.* propagate.schema.tags
		latest.compatibility.strict id.compatibility.strict schema.reflection execution.environment rule.metrics.enable
		rule.service.loader.enable validation.rules.executor.class validation.rules.fail.fast specific.*`),
	connect.Classify(connect.KeyUnsupported, "Schemas are identified by a prefix, and rules are not executed.", `
		use.schema.id=-1 use.schema.guid use.latest.with.metadata schema.format rule.executors* rule.actions*
		validation.rules.execution=disabled context.name.strategy=NullContextNameStrategy
		*.schema.id.serializer=PrefixSchemaIdSerializer
		*.schema.id.deserializer=DualSchemaIdDeserializer|PrefixSchemaIdDeserializer`),
	connect.Classify(connect.KeyUnsupported, "Use the name adjustment settings of the source connector.", `
		scrub.invalid.names=false`),
)

var avroKeys = slices.Concat(converterKeys,
	connect.Classify(connect.KeyHarmless, "Values are the same either way; enums are read as strings.", `
		avro.reflection.allow.null discard.type.doc.default avro.use.logical.type.converters
		avro.remove.java.properties`),
	connect.Classify(connect.KeyIgnored, "The branches of a union are named by their types, without namespaces.", `
		enhanced.avro.schema.support=false generalized.sum.type.support=false`),
	connect.Classify(connect.KeyUnsupported, "The Avro schema is always derived from the record's.", `
		use.latest.version=false allow.optional.map.keys=false flatten.singleton.unions=true
		avro.fail.on.trailing.data=false`),
)

var protobufKeys = slices.Concat(converterKeys,
	connect.Classify(connect.KeyIgnored, "The latest schema of the subject is used, and none is registered.", `
		auto.register.schemas=false use.latest.version=true normalize.schemas=false reference.* skip.known.types=true`),
	connect.Classify(connect.KeyHarmless, "Values are the same either way.", `
		enhanced.protobuf.schema.support generalized.sum.type.support derive.type connect.meta.data`),
	connect.Classify(connect.KeyUnsupported, "The manual of the connectors describes how messages are mapped.", `
		int.for.enums=false optional.for.nullables=false optional.for.proto2=true wrapper.for.nullables=false
		wrapper.for.raw.primitives=true generate.struct.for.nulls=false generate.index.for.unions=true
		*.subject.name.strategy=TopicNameStrategy|AssociatedNameStrategy`),
	connect.Removed("confluent.field_meta always applies: delete the key, and adapt the "+
		"sink to decimals, int8 and int16.", "use.field.meta=true"),
)

var jsonKeys = slices.Concat(converterKeys,
	connect.Classify(connect.KeyHarmless, "They apply to Java objects, which a converter does not use.", `
		json.fail.unknown.properties json.write.dates.iso8601 json.schema.spec.version json.oneof.for.nullables
		json.key.type json.value.type json.type.allowed.packages json.schema.scan.packages type.property
		json.default.property.inclusion json.envelope.detection json.validate.before.domain.rules
		connect.meta.data`),
	connect.Classify(connect.KeyIgnored, "Output is compact, and each schema is read in the draft that it names.", `
		json.indent.output=false ignore.modern.dialects=false`),
	connect.Classify(connect.KeyUnsupported, "The manual of the connectors describes how schemas are mapped.", `
		generalized.sum.type.support=false flatten.singleton.unions=true schema.backup.enabled=false`),
)
