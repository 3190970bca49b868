package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Table properties.
const (
	topicKey   = "troupe.topic"
	topicIDKey = "troupe.topic.id"
	restoreKey = "troupe.restore.id"
	modeKey    = "troupe.mode"
)

// writer writes one topic to its table.
type writer struct {
	lake   *Lake
	task   connect.SinkTask
	topic  string
	name   catalog.Name
	values *values

	topicID    string
	starts     []connect.OffsetRange // of all partitions, for a table that does not exist yet
	partitions map[int32]*progress
	// lostAt is when the topic was seen to lack its first records, in Unix milliseconds, or 0.
	lostAt int64
	// flattened says that auto has chosen append mode for change events without their envelope.
	flattened bool

	table   *table.Table // nil until it exists
	rows    *buffer
	binding *binding
	upserts *upserts // nil in append mode
	dead    deadLetters
	batch   batch
	erasure erasure
	rebuild *rebuild // nil unless table is a draft
	charged charge

	commits, failures int64
	maintenanceError  error
}

// progress is how far a partition is. Invariant: committed <= read.Next, and the batch has the records between.
type progress struct {
	committed int64
	read      rules.Position
}

func (l *Lake) tableNameOf(c connect.Config, topic string) string {
	return l.vendor.TableName(cmp.Or(c.Text(tableName), strings.ReplaceAll(topic, ".", "_")))
}

func newWriter(lake *Lake, task connect.SinkTask, topic string) *writer {
	name := lake.tableNameOf(task.Config, topic)
	w := &writer{
		lake: lake, task: task, topic: topic, name: catalog.Name{Namespace: lake.namespace, Table: name},
		partitions: map[int32]*progress{},
	}
	w.values = newValues(w)
	return w
}

// open adds partitions, and their first offsets to starts.
func (w *writer) open(ctx context.Context, partitions []int32, starts map[connect.Partition]int64) (err error) {
	if err = w.checkTopic(ctx); err != nil {
		return err
	}
	if err = w.beginRebuild(ctx); err != nil {
		return err
	}
	if w.table != nil {
		err = w.table.Refresh(ctx)
	} else if err = w.load(ctx); errors.Is(err, catalog.ErrNoTable) {
		err = nil
	}
	if err == nil && w.table != nil {
		err = w.keepOwner(ctx)
	}
	if err != nil {
		return err
	}
	w.starts, err = w.task.Topics.Offsets(ctx, w.topic)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(w.starts, func(r connect.OffsetRange) bool { return r.Start < 0 })
	if i >= 0 && w.table == nil {
		return connect.Retriable(fmt.Errorf("partition %d of the topic is unavailable", i))
	}
	if w.lostAt == 0 && slices.ContainsFunc(w.starts, func(log connect.OffsetRange) bool { return log.Start > 0 }) {
		w.lostAt = now()
		w.noteLateStart()
	}
	for _, partition := range partitions {
		log := connect.OffsetRange{Start: -1, End: -1}
		if int(partition) < len(w.starts) {
			log = w.starts[partition]
		}
		starts[connect.Partition{Topic: w.topic, Partition: partition}], err = w.begin(partition, log)
		if err != nil {
			return err
		}
	}
	return nil
}

// noteLateStart tells a table without a commit if the topic has lost its first records.
func (w *writer) noteLateStart() {
	if w.lostAt > 0 && w.upserts != nil && w.table.Checkpoint.Sequence == 0 {
		w.upserts.noteLoss(rules.ReasonGap, w.lostAt)
	}
}

// begin returns the offset at which a partition is read.
func (w *writer) begin(partition int32, log connect.OffsetRange) (int64, error) {
	at := rules.Position{Next: max(0, log.Start)}
	if w.table != nil {
		at = w.table.Checkpoint.Offsets[partition]
	}
	w.partitions[partition] = &progress{committed: at.Next, read: at}
	switch {
	case log.End >= 0 && at.Next > log.End:
		return 0, &StopError{fmt.Sprintf("the table has partition %d up to offset %d, but its log ends at %d: "+
			"the log has lost records, or was restored from a backup", partition, at.Next, log.End), startOver}
	case at.Next < log.Start:
		return log.Start, w.deleted(partition, log.Start)
	case at.Last != nil && at.Last.Offset >= log.Start:
		return at.Last.Offset, nil
	}
	return at.Next, nil
}

// deleted moves a partition to its log start offset.
func (w *writer) deleted(partition int32, start int64) error {
	at := w.partitions[partition]
	if start <= at.read.Next {
		return nil
	}
	gap := fmt.Sprintf("offsets %d to %d of partition %d were deleted from the topic before the table had them",
		at.read.Next, start-1, partition)
	switch {
	case w.table == nil:
		at.committed, w.lostAt = start, now()
	case w.task.Config.Text(onDataLoss) != "continue" && w.rebuild == nil: // a rebuild checks before its switch
		return &StopError{gap, "set " + onDataLoss + "=continue to accept the loss, or " + startOver}
	default:
		w.batch.skipped += start - at.read.Next
		w.warn(gap)
		w.upserts.noteLoss(rules.ReasonGap, now())
	}
	at.read = rules.Position{Next: start}
	return nil
}

// warn keeps a warning with the table.
func (w *writer) warn(text string) {
	if !slices.Contains(w.batch.warnings, text) && !slices.Contains(w.table.Checkpoint.Warnings, text) {
		w.batch.warnings = append(w.batch.warnings, text)
		connect.Warn(w.task.Log, "table %s: %s", w.name, text)
	}
}

// checkTopic makes sure that all records so far are of one topic.
func (w *writer) checkTopic(ctx context.Context) error {
	id, err := w.task.Topics.ID(ctx, w.topic)
	if w.topicID == "" {
		w.topicID = id
	}
	if err == nil && id != w.topicID {
		return fmt.Errorf("%w: the topic was deleted and created again", rules.ErrFenced)
	}
	return err
}

// openTable refuses a table that is not the topic's.
func (w *writer) openTable(ctx context.Context, name catalog.Name) (*table.Table, error) {
	c := table.Config{
		Catalog: w.catalog(), Files: w.lake.files, Name: name, Retention: retentionOf(w.task.Config),
		Target: w.targetSize(), Maintenance: w.lake.memory.maintenance,
		Now: w.lake.now,
	}
	if name == w.name { // a new one would lack what the topic has deleted, and the cause may be an unmounted volume
		c.Vanished = connect.Retriable(fmt.Errorf("the table %s has disappeared: put it back, or turn iceberg.enable "+
			"off and on, or restart the task, to build a new one from the topic's earliest record", name))
	}
	return table.Open(ctx, c, func(m *format.Metadata) error {
		problem := "the table " + name.String()
		switch p := m.Properties; {
		case p[topicIDKey] == w.topicID && p[restoreKey] == w.lake.restore:
			return w.checkOwner(ctx, m)
		case p[topicIDKey] == w.topicID:
			problem += " belongs to another cluster with this topic, of which one was restored from a backup"
		case p[topicIDKey] == "":
			problem += " exists and was not created for a topic"
		case p[topicKey] == w.topic:
			problem += " belongs to an earlier topic of this name, which was deleted"
			return &StopError{problem, startOver + ", or " + newTable}
		default:
			problem += " belongs to another topic"
		}
		return &StopError{problem, newTable + ", or drop that table"}
	})
}

func (w *writer) load(ctx context.Context) error {
	t, err := w.openTable(ctx, w.name)
	if err != nil {
		return err
	}
	if err := w.endRebuilds(ctx, t); err != nil {
		return err
	}
	if warning := w.lake.warning(); warning != "" {
		connect.Warn(w.task.Log, "%s", warning)
	}
	mode, wanted := t.Properties[modeKey], w.task.Config.Text(modeSetting)
	if wanted != auto && wanted != mode {
		return &StopError{fmt.Sprintf("the table was created in %s mode, and %s is %s", mode, modeSetting, wanted),
			"set " + modeSetting + " back, or " + startOver}
	}
	if mode == upsertMode {
		settings, err := w.task.Topics.Settings(ctx, w.topic)
		if err != nil {
			return err
		}
		w.upserts = newUpserts(w, settings, t.Checkpoint.Time)
		t.RowsMax = keyedRowsMax
	}
	w.table, w.rows = t, newBuffer(w, t, t)
	if w.upserts != nil {
		w.upserts.loadCopy()
	}
	w.noteLateStart()
	return nil
}

// createTable creates a table of the topic for rows of a shape.
func (w *writer) createTable(ctx context.Context, name catalog.Name, row *columns.Shape, mode string,
	c rules.Checkpoint,
) error {
	schema, err := columns.NewSchema(row)
	if err != nil {
		return err
	}
	return w.catalog().Create(ctx, name, schema, w.propertiesOf(name, mode, c, w.rebuiltBy(name)))
}

// propertiesOf returns those of a new table.
func (w *writer) propertiesOf(name catalog.Name, mode string, c rules.Checkpoint, rebuiltBy string) map[string]string {
	properties := map[string]string{
		topicKey: w.topic, topicIDKey: w.topicID, modeKey: mode, rules.CheckpointKey: c.Encode(),
		"write.parquet.compression-codec": "zstd",
	}
	if mode == upsertMode {
		properties[defaultPartitionKey] = unpartitioned
	}
	if w.lake.restore != "" {
		properties[restoreKey] = w.lake.restore
	}
	if stamp := w.lake.stamp(); stamp != "" && name == w.name { // its dead letters follow it
		properties[ownerKey] = stamp
	}
	if rebuiltBy != "" {
		properties[rules.RebuiltKey] = rebuiltBy
	}
	return properties
}

// create creates the table for its first records.
func (w *writer) create(ctx context.Context, records []connect.Record) error {
	mode, err := w.chooseMode(ctx, records)
	if err != nil {
		return err
	}
	c := rules.Checkpoint{Offsets: map[int32]rules.Position{}}
	for partition, log := range w.starts {
		c.Offsets[int32(partition)] = rules.Position{Next: log.Start}
	}
	for partition, at := range w.partitions {
		c.Offsets[partition] = rules.Position{Next: at.committed}
	}
	if err := w.createTable(ctx, w.name, columns.RowShape(nil), mode, c); err != nil {
		return err
	}
	if slices.ContainsFunc(w.starts, func(log connect.OffsetRange) bool { return log.Start > 0 }) {
		w.task.Log.Warn("the new Iceberg table lacks the records that the topic has already deleted",
			"table", w.name.String())
	}
	if err = w.load(ctx); errors.Is(err, catalog.ErrNoTable) {
		return connect.Retriable(err)
	}
	return err
}

func (w *writer) chooseMode(ctx context.Context, records []connect.Record) (string, error) {
	if mode := w.task.Config.Text(modeSetting); mode != auto {
		return mode, nil
	}
	settings, err := w.task.Topics.Settings(ctx, w.topic)
	if err != nil || isCompacted(settings) {
		return upsertMode, err
	}
	if records == nil { // only the rebuild of an empty topic
		return cmp.Or(w.rebuild.old.Properties[modeKey], appendMode), nil
	}
	i := slices.IndexFunc(records, func(r connect.Record) bool { return r.Topic == w.topic && r.Value.Value != nil })
	if i < 0 || records[i].Key.Value == nil {
		return appendMode, nil
	}
	r := w.values.raw(&records[i])
	if plainOperation(r.Value) != "" && !isConverted(records[i].Value) {
		return upsertMode, nil
	} else if kind := w.task.Config.Text(formatSetting); kind == asBytes || kind == asText {
		return appendMode, nil
	}
	v, err := w.values.decode(ctx, records[i].Value, r)
	if errors.Is(err, connect.ErrRetriable) {
		return "", err
	} else if w.copiesDatabase(v) {
		return upsertMode, nil
	}
	return appendMode, nil
}

func isCompacted(topic connect.Config) bool {
	return slices.Contains(topic.List("cleanup.policy"), "compact")
}

// put takes the first of the records. It may be called again for the same one after an error.
func (w *writer) put(ctx context.Context, records []connect.Record) error {
	source := &records[0]
	at := w.partitions[source.Original.Partition]
	r := w.values.raw(source)
	fingerprint := fingerprintOf(source, r)
	if source.Offset < at.read.Next {
		if last := at.read.Last; last != nil && last.Offset == source.Offset && !last.Matches(fingerprint) {
			return &StopError{fmt.Sprintf("offset %d of partition %d is not the record that the table has: the log "+
				"has lost records, or was restored from a backup", source.Offset, r.Partition), startOver}
		}
		return nil
	}
	w.rebuild.observe(r.Partition, fingerprint)
	if w.table == nil {
		if err := w.create(ctx, records); err != nil {
			return err
		}
	}
	if err := w.makeRoom(ctx); err != nil {
		return err
	}
	if w.upserts != nil && source.Offset > at.read.Next {
		w.upserts.noteGap(r)
	}
	err := w.addRecord(ctx, records, r)
	if unfit, ok := errors.AsType[unfitError](err); ok {
		err = w.leaveOut(ctx, r, unfit.error)
	}
	if err != nil {
		return err
	}
	if w.upserts != nil {
		w.upserts.endRecord(r)
	}
	at.read = rules.Position{Next: source.Offset + 1, Last: &fingerprint}
	return nil
}

// unfitError blames the record, which goes to the dead-letter table.
type unfitError struct{ error }

// unfit blames the record for any error that will not pass.
func unfit(err error) error {
	if err == nil || errors.Is(err, connect.ErrRetriable) {
		return err
	}
	return unfitError{err}
}

// add changes the batch only if it succeeds.
func (w *writer) add(ctx context.Context, source *connect.Record, r *columns.Row) error {
	if w.upserts != nil {
		return w.upserts.add(ctx, source, r)
	}
	v, err := w.valueOf(ctx, source, r)
	if err != nil {
		return err
	}
	if !w.flattened && r.Key != nil && lastHeader(r, connectorHeader) != nil && v.shape != nil {
		w.flattened = w.task.Config.Text(modeSetting) == auto && v.shape.Kind == format.Struct &&
			v.shape.Member("after") == nil
	}
	row, err := w.project(ctx, v, r)
	if err == nil {
		_, err = w.rows.add(row, sizeOf(r), nil)
	}
	return err
}

// discard releases the memory of the batch.
func (w *writer) discard() {
	w.rows.reset()
	w.dead.rows.reset()
}

func (w *writer) status() (protocol.TableStatus, map[int32]int64) {
	s := protocol.TableStatus{
		Topic: w.topic, Namespace: w.name.Namespace, Name: w.name.Table, External: w.lake.external,
		State: protocol.TableWaiting, Interval: intervalOf(w.task.Config),
		Commits: w.commits, CommitFailures: w.failures,
	}
	offsets := map[int32]int64{}
	for partition, at := range w.partitions {
		offsets[partition] = at.committed
	}
	t := w.table
	if t == nil {
		w.copyStatus(&s)
		return s, offsets
	}
	for partition, at := range t.Checkpoint.Offsets {
		offsets[partition] = at.Next
	}
	s.State, s.Location, s.Metadata, s.Mode = protocol.TableRunning, t.Location, t.File, t.Properties[modeKey]
	s.Rows, s.Bytes = t.Usage()
	s.Files, s.Skipped, s.LastCommit = int64(len(t.Data)), t.Checkpoint.Skipped, t.Checkpoint.Time
	s.Warnings = slices.Concat(t.Checkpoint.Warnings, w.batch.warnings, w.formatWarnings())
	if warning := w.lake.warning(); warning != "" {
		s.Warnings = append(s.Warnings, warning)
	}
	if warning := w.memoryWarning(); warning != "" {
		s.Warnings = append(s.Warnings, warning)
	}
	if w.erasure.warning != "" {
		s.Warnings = append(s.Warnings, w.erasure.warning)
	}
	if errors.Is(w.maintenanceError, fs.ErrNotExist) {
		s.Warnings = append(s.Warnings, fmt.Sprintf("a file of the table is missing (%v): restore it, or %s",
			w.maintenanceError, startOver))
	} else if w.maintenanceError != nil {
		s.Warnings = append(s.Warnings, "maintenance failed: "+w.maintenanceError.Error())
	}
	if d := w.dead.table; d != nil {
		s.DeadLetters, _ = d.Usage()
		s.DeadLetterLocation = d.Location
		if s.External {
			s.DeadLetterLocation = d.File
		}
	}
	w.copyStatus(&s)
	return s, offsets
}

func now() int64 { return time.Now().UnixMilli() }
