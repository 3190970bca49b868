package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Sink writes records into objects.
var Sink = connect.Plugin{
	Class:   "s3-sink",
	Aliases: []string{"io.confluent.connect.s3.S3SinkConnector"},
	Version: "1.0",
	Doc:     "Writes topics exactly once to Amazon S3, MinIO or a compatible store, as JSON, bytes, Avro or Parquet.",
	Settings: slices.Concat(storeSettings, accessSettings, connect.Settings{
		{Name: "flush.size", Type: connect.Int, Required: true, Importance: connect.High, Group: "Connector", Valid: connect.AtLeast(1),
			Doc: "Number of records per partition after which its objects are committed."},
		{Name: "rotate.interval.ms", Type: connect.Long, Default: "-1", Importance: connect.High, Group: "Connector",
			Doc: "Rotation interval in milliseconds, by record timestamp: the first record past it starts new objects. -1 disables it."},
		{Name: "rotate.schedule.interval.ms", Type: connect.Long, Default: "-1", Group: "Connector",
			Doc: "Rotation interval in milliseconds, by wall clock, even if no records arrive. Records may then be duplicated after a failure. -1 disables it."},
		{Name: "format.class", Type: connect.Class, Default: "io.confluent.connect.s3.format.json.JsonFormat", Importance: connect.High, Group: "Storage",
			Valid: class("JsonFormat", "ByteArrayFormat", "ParquetFormat", "AvroFormat"),
			Doc:   "JsonFormat and ByteArrayFormat write a line for each value. ParquetFormat and AvroFormat need schemas."},
		{Name: "avro.codec", Type: connect.Text, Default: "null", Importance: connect.Low, Group: "Storage",
			Valid: connect.OneOf("null", "deflate", "snappy"), Doc: "How Avro blocks are compressed."},
		{Name: "json.decimal.format", Type: connect.Text, Default: "BASE64", Importance: connect.Low, Group: "Storage",
			Valid: connect.OneOf("BASE64", "NUMERIC", "base64", "numeric"), Doc: "How JsonFormat writes decimals."},
		{Name: "s3.compression.type", Type: connect.Text, Default: "none", Importance: connect.Low, Group: "S3", Valid: connect.OneOf("none", "gzip", "zstd"),
			Doc: "How lines are compressed."},
		{Name: "parquet.codec", Type: connect.Text, Default: "snappy", Importance: connect.Low, Group: "Storage",
			Valid: connect.OneOf("snappy", "gzip", "zstd", "none"), Doc: "How columns are compressed."},
		{Name: "format.bytearray.extension", Type: connect.Text, Default: ".bin", Importance: connect.Low, Group: "Storage",
			Doc: "File extension for ByteArrayFormat objects."},
		{Name: "behavior.on.null.values", Type: connect.Text, Default: "fail", Importance: connect.Low, Group: "S3", Valid: connect.OneOf("fail", "ignore"),
			Doc: "Whether a null value is an error or is skipped."},
		{Name: "s3.part.size", Type: connect.Int, Default: "26214400", Importance: connect.Low, Group: "S3", Valid: connect.AtLeast(partMin),
			Doc: "Bytes of an object to buffer in memory before uploading them."},
		{Name: "partitioner.class", Type: connect.Class, Default: "io.confluent.connect.storage.partitioner.DefaultPartitioner", Importance: connect.High, Group: "Partitioner",
			Valid: class("DefaultPartitioner", "FieldPartitioner", "TimeBasedPartitioner", "HourlyPartitioner", "DailyPartitioner"),
			Doc:   "Directory layout of a topic: by partition, by fields or by time."},
		{Name: "partition.field.name", Type: connect.List, Empty: true, Group: "Partitioner", Doc: "Fields that FieldPartitioner partitions by."},
		{Name: "partition.duration.ms", Type: connect.Long, Default: "-1", Group: "Partitioner", Doc: "Time span of each TimeBasedPartitioner directory."},
		{Name: "path.format", Type: connect.Text, Empty: true, Group: "Partitioner",
			Doc: "Directory name format of TimeBasedPartitioner, such as 'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH."},
		{Name: "timezone", Type: connect.Text, Default: "UTC", Group: "Partitioner", Doc: "Time zone for directory names."},
		{Name: "timestamp.extractor", Type: connect.Text, Default: "Record", Group: "Partitioner", Valid: class("Record", "RecordField", "Wallclock"),
			Doc: "Source of timestamps: the record, a field of its value, or the wall clock. With the wall clock, records may be duplicated after a failure."},
		{Name: "timestamp.field", Type: connect.Text, Default: "timestamp", Group: "Partitioner", Doc: "Timestamp field for RecordField."},
	}),
	Check: func(ctx context.Context, config connect.Config) map[string][]string {
		if _, err := partitionerOf(config); err != nil {
			return map[string][]string{"partitioner.class": {err.Error()}}
		}
		return check(ctx, config, false)
	},
	Keys:       sinkKeys,
	KeepsNulls: true,
	Sink:       func() connect.Sink { return &sink{} },
}

// class takes classes by their last part.
func class(names ...string) func(string) error {
	valid := connect.OneOf(names...)
	return func(value string) error { return valid(lastPart(value)) }
}

// objectsMax bounds the objects that one partition writes at once; more directories complete them earlier.
const objectsMax = 100

// sink is one task.
type sink struct {
	task       connect.SinkTask
	store      *store
	format     objectFormat
	directory  partitioner
	dir        string
	partSize   int
	flushSize  int
	interval   time.Duration // rotate.interval.ms
	schedule   time.Duration // rotate.schedule.interval.ms
	failOnNull bool
	partitions map[connect.Partition]*partition
}

// partition is a partition with the objects that are being written for it. All are completed together, and only then its offset is committed: so whoever begins
// at the offset finds the same records, cuts them in the same places and gives the objects the same names, which replaces those that a task before could
// complete but not commit.
type partition struct {
	files map[string]*file // by directory
	// records counts those in files, of which the first was at begun by its timestamp, and was put at put by the clock.
	records int
	begun   int64
	put     time.Time
	next    int64 // the offset behind the last record that was taken
	last    int64 // the same for the last Put without an error: what is before it never comes again
	safe    int64 // the offset that may be committed; 0: none yet
	ending  bool  // files are being completed, and take no more records
}

// file is an object with what encodes values into it.
type file struct {
	offset  int64 // of the first record
	object  *object
	encoder encoder
	schema  *connect.Schema
	closed  bool
}

// Start implements connect.Sink.
func (s *sink) Start(_ context.Context, task connect.SinkTask) (err error) {
	config := task.Config
	s.task, s.dir, s.partitions = task, config.Text("topics.dir"), map[connect.Partition]*partition{}
	s.partSize, s.flushSize, s.failOnNull = int(config.Int("s3.part.size")), int(config.Int("flush.size")), config.Text("behavior.on.null.values") == "fail"
	s.interval, s.schedule = config.Millis("rotate.interval.ms"), config.Millis("rotate.schedule.interval.ms")
	if s.store, err = newStore(config); err != nil {
		return err
	}
	s.store.log = task.Log
	if s.directory, err = partitionerOf(config); err != nil {
		return err
	}
	s.format, err = formatOf(config)
	return err
}

// Open implements connect.Sink: the group's offsets are those of complete objects.
func (s *sink) Open(_ context.Context, partitions []connect.Partition) (map[connect.Partition]int64, error) {
	for _, id := range partitions {
		s.partitions[id] = &partition{files: map[string]*file{}}
	}
	return nil, nil
}

// Put implements connect.Sink.
func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	for i := range records {
		r := &records[i]
		p := s.partitions[r.Original]
		if r.Offset < p.last {
			return fmt.Errorf("%s-%d has a record at offset %d, but was already written up to %d: this is a different topic, and its objects would overwrite the old topic's. "+
				"Choose another topics.dir, or move the old objects", r.Original.Topic, r.Original.Partition, r.Offset, p.last)
		}
		if r.Offset < p.next { // taken before a failure
			continue
		}
		if err := s.take(ctx, p, r); err != nil {
			return err
		}
		p.next = r.Offset + 1
	}
	if err := s.settle(ctx); err != nil {
		return err
	}
	for _, p := range s.partitions {
		p.last = p.next
	}
	return nil
}

// take adds a record to its object. After an error the same record is taken again.
func (s *sink) take(ctx context.Context, p *partition, r *connect.Record) error {
	if r.Value.Value == nil {
		if s.failOnNull {
			return s.report(r, errors.New("the value is null; behavior.on.null.values=ignore skips such records"))
		}
		return nil
	}
	directory, err := s.directory(r)
	if err != nil {
		return s.report(r, err)
	}
	if s.full(p, r, directory) {
		if err := s.complete(ctx, p); err != nil {
			return err
		}
	}
	f := p.files[directory]
	if f == nil {
		f = &file{offset: r.Offset, object: &object{store: s.store, key: objectName(s.dir, directory, r, s.format.extension)}, schema: r.Value.Schema}
		f.object.firstTimestamp = r.Timestamp
		if f.encoder, err = s.format.begin(f.object, r.Value.Schema); err != nil {
			return s.report(r, err)
		}
	}
	if f.object.kept.Len() >= s.partSize {
		if err := s.send(ctx, f.object); err != nil {
			return err
		}
	}
	if err := f.encoder.write(r.Value); err != nil {
		return s.report(r, err)
	}
	if l, ok := f.encoder.(*line); ok && l.split {
		connect.Warn(s.task.Log, "values of %s contain line feeds, so readers such as s3-source split them: "+
			"use AvroFormat for such values", r.Topic)
	}
	if p.records == 0 {
		p.begun, p.put = r.Timestamp, time.Now()
	}
	p.files[directory] = f
	p.records++
	return nil
}

func (s *sink) report(r *connect.Record, err error) error {
	return s.task.Report(*r, &connect.RecordError{Record: *r, Err: err})
}

// full says that the objects are complete before the record: by what is in records alone, or since completing them has begun and failed.
func (s *sink) full(p *partition, r *connect.Record, directory string) bool {
	if p.records == 0 {
		return false
	}
	f := p.files[directory]
	return p.ending || p.records >= s.flushSize || f == nil && len(p.files) >= objectsMax ||
		f != nil && f.object.full() ||
		s.interval > 0 && r.Timestamp-p.begun >= s.interval.Milliseconds() ||
		f != nil && s.format.whole && f.schema != r.Value.Schema && !reflect.DeepEqual(f.schema, r.Value.Schema)
}

// complete makes all objects of a partition appear, in the order of their offsets, on which the source relies.
func (s *sink) complete(ctx context.Context, p *partition) error {
	p.ending = true
	for _, f := range slices.SortedFunc(maps.Values(p.files), func(a, b *file) int { return cmp.Compare(a.offset, b.offset) }) {
		if !f.closed {
			if err := f.encoder.close(); err != nil {
				return err
			}
			f.closed = true
		}
		if err := f.object.complete(ctx); err != nil {
			return err
		}
	}
	p.files, p.records, p.safe, p.ending = map[string]*file{}, 0, p.next, false
	return nil
}

// settle completes what is due, and uploads parts while too much is in memory: the largest first.
func (s *sink) settle(ctx context.Context) error {
	var open []*object
	kept := 0
	for _, p := range s.partitions {
		if p.records >= s.flushSize || p.records > 0 && s.schedule > 0 && time.Since(p.put) >= s.schedule {
			if err := s.complete(ctx, p); err != nil {
				return err
			}
		}
		for _, f := range p.files {
			open = append(open, f.object)
			kept += f.object.kept.Len()
		}
	}
	slices.SortFunc(open, func(a, b *object) int { return cmp.Compare(b.kept.Len(), a.kept.Len()) })
	for _, o := range open {
		size := o.kept.Len()
		if size < partMin || size < s.partSize && kept < 4*s.partSize {
			break
		}
		if err := s.send(ctx, o); err != nil {
			return err
		}
		kept -= size - o.kept.Len()
	}
	return nil
}

// largeUploadsMax bounds the uploads whose parts have s3.part.size. An upload cannot change to smaller parts when
// memory is short, so the others use partMin.
const largeUploadsMax = 4

// send uploads the full parts that an object has buffered, and chooses their size before the first.
func (s *sink) send(ctx context.Context, o *object) error {
	if o.partSize == 0 {
		large := 0
		for f := range s.files {
			if f.object.partSize > partMin {
				large++
			}
		}
		if o.partSize = partMin; o.kept.Len() >= s.partSize && large < largeUploadsMax {
			o.partSize = s.partSize
		}
	}
	return o.sendFullParts(ctx)
}

// files yields the open files of all partitions.
func (s *sink) files(yield func(*file) bool) {
	for _, p := range s.partitions {
		for _, f := range p.files {
			if !yield(f) {
				return
			}
		}
	}
}

// restartOffsets returns the offsets from which the open objects can be written again.
func (s *sink) restartOffsets() map[connect.Partition]int64 {
	offsets := map[connect.Partition]int64{}
	for id, p := range s.partitions {
		if p.next > 0 {
			offsets[id] = p.next
		}
		for _, f := range p.files {
			offsets[id] = min(offsets[id], f.offset)
		}
	}
	return offsets
}

// Flush implements connect.Sink: what is in objects that are not complete is not committed.
func (s *sink) Flush(ctx context.Context) (map[connect.Partition]int64, error) {
	for f := range s.files {
		if f.object.lost { // the task is about to restart
			return s.restartOffsets(), nil
		}
	}
	if err := s.settle(ctx); err != nil {
		return nil, err
	}
	safe := map[connect.Partition]int64{}
	for id, p := range s.partitions {
		if p.records == 0 {
			p.safe = p.next // behind records that were left out too
		}
		if p.safe > 0 {
			safe[id] = p.safe
		}
	}
	return safe, nil
}

// Close implements connect.Sink. Objects that are not complete are given up: their records come again, to whoever has the partition then.
func (s *sink) Close(ctx context.Context, partitions []connect.Partition) error {
	for _, id := range partitions {
		if p := s.partitions[id]; p != nil {
			for _, f := range p.files {
				f.object.abort(ctx)
			}
		}
		delete(s.partitions, id)
	}
	return nil
}

// Stop implements connect.Sink.
func (s *sink) Stop() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	s.Close(ctx, slices.Collect(maps.Keys(s.partitions)))
	s.store.close()
}
