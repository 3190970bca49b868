// Package s3 writes topics into objects of Amazon S3, MinIO and others like them, and reads them back, with the settings and the names of Confluent's S3
// connectors.
//
//	connector.class=s3-sink
//	topics=orders
//	s3.bucket.name=archive
//	s3.region=eu-central-1
//	format.class=ParquetFormat
//	partitioner.class=HourlyPartitioner
//	flush.size=100000
//	rotate.interval.ms=3600000
//
// An object is called topics/TOPIC/DIRECTORY/TOPIC+PARTITION+OFFSET.EXTENSION, by the offset of its first record. JsonFormat and ByteArrayFormat have a line
// for each value, which s3.compression.type compresses with gzip or zstd; ParquetFormat needs values with a schema, of 10,000 columns and 100 levels at most.
// AvroFormat writes container files, and needs a schema too.
//
// # Each record once
//
// An object appears as a whole or not at all. The offset of a partition is committed when all objects with records before it are complete. Where objects end
// follows from the records alone: from their number (flush.size), their timestamps (rotate.interval.ms), their schemas and directories. So a task that begins
// again at the committed offset makes the same objects, and replaces those that were complete but not committed.
//
// That does not hold with rotate.schedule.interval.ms and with timestamp.extractor=Wallclock, which ask the clock, nor when these settings change: after a
// failure records can then be in two objects. Without the former, the last records of a topic that gets no more stay in the topic.
//
// # What goes wrong
//
// What is in objects that are not complete is read again after a restart, so a topic has to keep its records for longer than it takes to complete an object. A
// server that answers 503, or stalls, is asked again; one that refuses the credentials or has no such bucket ends the task. In memory there are at most
// s3.part.size bytes of an object, and about four times as many of all, unless there are so many objects that each has less than 5 MiB. Uploads that nobody
// completed are left where a task is killed: let the bucket expire them.
//
// If the server has lost a multipart upload (NoSuchUpload), the task restarts at the first record of the open objects.
// All parts of an upload but the last have one size: s3.part.size for up to four uploads at a time, otherwise 5 MiB.
//
// A topic that is deleted and made again begins at offset 0 again, so its objects replace those of the old one. A running task stops before that; one that
// begins later cannot know.
//
// # Reading
//
// The source reads what s3-sink wrote into the same topics and partitions, and goes on where it was within an object. An object counts when it, or a later one, was there
// in two listings, so it takes up to two s3.poll.interval.ms until it is read. Keys and headers of records are not in objects. Parquet is read if it is compressed as
// the sink can, and has no DELTA_BYTE_ARRAY; an object is checked as a whole before its first row is.
package s3
