package task

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Keys classifies the keys that Kafka Connect has for every connector, apart from SourceSettings and SinkSettings.
var Keys = slices.Concat(
	connect.Classify(connect.KeyImplemented, "Settings of the topics that a source creates.", `topic.creation.*.*`),
	connect.Classify(connect.KeyHarmless, "There is one version of each plugin, and no licence.", `
		task.class *.plugin.version confluent.license confluent.topic confluent.topic.*`),
	connect.Classify(connect.KeyIgnored, "It is a setting of the worker.", `
		topic.creation.enable=true config.providers* internal.*.converter* offset.flush.*`),
	connect.Classify(connect.KeyIgnored, "Topics are created with the settings of producer.override.", `
		admin.override.*`),
	clientKeys.Prefixed("producer.override."),
	clientKeys.Prefixed("consumer.override."),
)

var clientKeys = slices.Concat(
	connect.Classify(connect.KeyImplemented, "As in the Java clients.",
		strings.Join(slices.Sorted(maps.Keys(options)), " ")+" buffer.memory max.poll.records ssl.* sasl.* security.*"),
	connect.Classify(connect.KeyHarmless, "Tuning and monitoring of the Java clients.", `
		batch.size retries retry.backoff.* reconnect.backoff.* request.timeout.ms default.api.timeout.ms max.block.ms
		max.in.flight.requests.per.connection *.buffer.bytes connections.max.idle.ms socket.connection.* metadata.*
		client.dns.lookup compression.*.level metric* enable.metrics.push auto.include.jmx.reporter check.crcs
		partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms partition.assignment.strategy
		group.protocol group.remote.assignor auto.commit.interval.ms allow.auto.create.topics confluent.monitoring.*`),
	connect.Classify(connect.KeyUnsupported, "The worker decides this, and cannot run Java classes.", `
		partitioner.class=DefaultPartitioner partitioner.ignore.keys=false transactional.id enable.auto.commit=false
		interceptor.classes=MonitoringProducerInterceptor|MonitoringConsumerInterceptor exclude.internal.topics=true
		*.serializer=ByteArraySerializer *.deserializer=ByteArrayDeserializer`),
)
