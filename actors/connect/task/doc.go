// Package task does what one task of a connector does, from its settings to records in topics and back: Run. Which tasks there are, and where they run, is
// decided by package worker. The settings have the names and the meaning that they have in Kafka Connect:
//
//	name=orders
//	connector.class=postgres-sink
//	topics=orders
//	value.converter=JsonConverter
//	value.converter.schemas.enable=false
//	transforms=route
//	transforms.route.type=RegexRouter
//	errors.tolerance=all
//	errors.deadletterqueue.topic.name=orders-dead
//	errors.deadletterqueue.context.headers.enable=true
//
// SourceSettings and SinkSettings describe them.
//
// # Sources
//
// Records go through the transforms and the converters to the producer, at most buffer.memory bytes of them at a time. Offsets move when a record and all that
// were read before it are in their topics, every offset.flush.interval.ms, so that after a failure some records come twice. With exactly.once.source.support=enabled
// in the worker, and a source that can, records and offsets are written in one transaction: readers with isolation.level=read_committed have each record once. A
// task that believes to run, and does not any more, is fenced by its transactional id, GROUP-CONNECTOR-TASK, before the next one reads offsets. Source: KIP-618.
//
// # Sinks
//
// The tasks of a sink are the consumer group connect-NAME. Offsets are committed after a flush, and before partitions go to another task; they never pass a record
// that is neither put, nor left out by a transform, nor tolerated by errors.tolerance and then, if there is a dead letter queue, in it. A sink that keeps offsets
// beside what it writes begins there instead. Unlike Kafka Connect's a sink reads only what is committed, unless consumer.override.isolation.level says otherwise.
//
// # What goes wrong
//
// A task that fails says why in its status, with the place of the record that is to blame:
//
//	the record at offset 5 of orders-0: VALUE_CONVERTER (org.apache.kafka.connect.json.JsonConverter): …
//
// errors.tolerance=all goes on without such records, and keeps the others in their order (round.go); a setting that would lose records or their order, as producer.override.acks=1, is refused.
package task
