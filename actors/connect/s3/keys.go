package s3

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

const assumeRoleClass = "AwsAssumeRoleCredentialsProvider"

var storeKeys = slices.Concat(
	connect.Classify(connect.KeyHarmless, "Tuning of the Java client. Transient errors are always retried.", `
		s3.part.retries s3.retry.backoff.ms retry.backoff.ms s3.http.send.expect.continue s3.wan.mode
		schemas.cache.config schema.cache.size shutdown.timeout.ms schema.generator.class`),
	connect.Classify(connect.KeyUnsupported, "Use aws.access.key.id, the AWS environment variables or a role.",
		"s3.credentials.provider.class=DefaultAWSCredentialsProviderChain|DefaultCredentialsProvider|"+
			assumeRoleClass+" s3.credentials.provider.*"),
	connect.Classify(connect.KeyUnsupported, "Use s3.ssea.name.", `s3.sse.customer.key`),
	connect.Classify(connect.KeyUnsupported, "Objects have the default names and one value in each line.", `
		storage.class=S3Storage directory.delim=/ file.delim=+ format.bytearray.separator=\n`),
)

var sinkKeys = slices.Concat(storeKeys,
	connect.Classify(connect.KeyHarmless, "It changes neither the names nor the values of objects.", `
		s3.compression.level s3.elastic.buffer.* max.write.duration.ms s3.send.digest enable.conditional.writes
		enhanced.avro.schema.support connect.meta.data s3.object.behavior.on.tagging.error max.files.scan.limit
		tombstone.encoded.partition keys.format.class headers.format.class`),
	connect.Classify(connect.KeyIgnored, "A new schema begins a new object; records are not projected.", `
		schema.compatibility=NONE`),
	connect.Classify(connect.KeyIgnored, "Names of months and days in path.format are English.", `
		locale=en|US|en-US|en_US|en-GB|en_GB`),
	connect.Classify(connect.KeyIgnored, "Objects of several directories stay open, and ignored nulls are dropped.", `
		rotate.file.on.partition.change=false report.null.values.to.dlq=false`),
	connect.Classify(connect.KeyUnsupported, "Objects have only values: copy the rest there with a transform.", `
		store.kafka.keys=false store.kafka.headers=false`),
	connect.Classify(connect.KeyUnsupported, "Objects have the default names and schemas, and no tags.", `
		s3.object.tagging=false s3.object.tagging.key.value.pairs s3.schema.partition.affix.type=NONE
		filename.offset.zero.pad.width=10 allow.optional.map.keys=false`),
)

var sourceKeys = slices.Concat(storeKeys,
	connect.Classify(connect.KeyHarmless, "The name of an object gives its format, topic and partition.", `
		partitioner.class partition.field.name path.format partition.duration.ms locale timezone timestamp.*
		format.bytearray.extension s3.ssea.name s3.sse.kms.key.id task.batch.size`),
	connect.Classify(connect.KeyUnsupported, "It restores all objects of s3-sink below topics.dir.", `
		mode=RESTORE_BACKUP format.class=JsonFormat|ByteArrayFormat|ParquetFormat|AvroFormat topic.regex.list folders
		behavior.on.error=fail file.discovery.starting.timestamp=0 format.json.schema.enable=false`),
)
