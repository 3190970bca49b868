package sql

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Sink writes records into the tables of a database.
var Sink = connect.Plugin{
	Class:   "sql-sink",
	Aliases: []string{"io.confluent.connect.jdbc.JdbcSinkConnector", "io.aiven.connect.jdbc.JdbcSinkConnector", debeziumSink},
	Version: "1.0",
	Doc:     "Writes records into tables of PostgreSQL, MySQL, MariaDB or SQLite, each exactly once.",
	Settings: slices.Concat(connectionSettings, connect.Settings{
		{Name: "insert.mode", Type: connect.Text, Default: insert, Importance: connect.High, Group: "Writes", Valid: anyCase(insert, upsert, update),
			Doc: "insert adds rows; upsert adds rows or replaces those with the same key; update changes existing rows."},
		{Name: "batch.size", Type: connect.Int, Default: "3000", Group: "Writes", Valid: connect.AtLeast(1), Doc: "Maximum number of records per transaction."},
		{Name: "delete.enabled", Type: connect.Boolean, Default: "false", Group: "Writes",
			Doc: "Whether tombstones and Debezium delete events delete the row with their key. Requires pk.mode=record_key. If false, they are skipped."},
		{Name: "table.name.format", Type: connect.Text, Default: "${topic}", Group: "Data Mapping", Valid: validTableFormat,
			Doc: "The table, or schema.table, with ${topic} or ${source.table}, ${source.schema} and ${source.db}."},
		{Name: "pk.mode", Type: connect.Text, Default: "none", Importance: connect.High, Group: "Data Mapping", Valid: anyCase("none", "kafka", "record_key", "record_value"),
			Doc: "Source of the primary key: none, the Kafka coordinates (topic, partition, offset), the record key or the record value."},
		{Name: "pk.fields", Type: connect.List, Empty: true, Group: "Data Mapping",
			Doc: "Primary key fields; all fields if empty. With pk.mode=kafka, three column names; for a primitive key, one column name."},
		{Name: "fields.whitelist", Type: connect.List, Empty: true, Group: "Data Mapping",
			Doc: "Value fields to write in addition to the key; all fields if empty."},
		{Name: "field.include.list", Type: connect.List, Group: "Data Mapping",
			Doc: "Value fields to write, as FIELD or TOPIC:FIELD."},
		{Name: "field.exclude.list", Type: connect.List, Group: "Data Mapping",
			Doc: "Value fields to exclude, as FIELD or TOPIC:FIELD."},
		{Name: "db.timezone", Type: connect.Text, Default: "UTC", Group: "Data Mapping", Valid: validZone,
			Doc: "Time zone for writing timestamps to columns without a time zone."},
		{Name: "narrowing.enabled", Type: connect.Boolean, Default: "false", Group: "Data Mapping",
			Doc: "Let the database round or truncate a value that its column cannot hold exactly."},
		{Name: "truncate.enabled", Type: connect.Boolean, Default: "false", Group: "Writes",
			Doc: "Whether a truncate event deletes all rows. Its topic should have one partition."},
		{Name: "quote.sql.identifiers", Type: connect.Text, Default: "always", Group: "DDL Support",
			Valid: anyCase("always", "never"), Doc: "Whether to quote identifiers. With never, PostgreSQL names are lower case."},
		{Name: "quote.identifiers", Type: connect.Boolean, Group: "DDL Support",
			Doc: "false means quote.sql.identifiers=never, and is the default for Debezium's connector class."},
		{Name: "schema.evolution", Type: connect.Text, Default: "none", Group: "DDL Support",
			Valid: anyCase("none", "basic"), Doc: "basic enables auto.create and auto.evolve."},
		{Name: "auto.create", Type: connect.Boolean, Default: "false", Group: "DDL Support", Doc: "Whether missing tables are created."},
		{Name: "auto.evolve", Type: connect.Boolean, Default: "false", Group: "DDL Support", Doc: "Whether missing columns are added."},
		{Name: "offsets.table", Type: connect.Text, Default: "troupe_connect_offsets", Importance: connect.Low, Group: "Writes",
			Doc: "Table that stores the sink's offsets, in the same transactions as its rows. If empty, none is used and records may be duplicated after a failure."},
	}),
	Keys:         sinkKeys,
	Review:       reviewURL,
	KeepsNulls:   true,
	Verify:       verify,
	Check:        checkSink,
	Sink:         func() connect.Sink { return &sink{} },
	AlterOffsets: alterOffsets,
	ResetOffsets: resetOffsets,
}

func checkSink(ctx context.Context, config connect.Config) map[string][]string {
	config = fromDebezium(config)
	mode, key := config.Text("insert.mode"), config.Text("pk.mode")
	wrong := map[string][]string{}
	if mode != insert && key == "none" {
		wrong["pk.mode"] = append(wrong["pk.mode"], fmt.Sprintf("insert.mode=%s finds rows by their key: set pk.mode to record_key or record_value", mode))
	}
	if config.Bool("delete.enabled") && key != "record_key" {
		wrong["delete.enabled"] = append(wrong["delete.enabled"], "deletes use the record key: set pk.mode=record_key")
	}
	if n := len(config.List("pk.fields")); key == "kafka" && n != 0 && n != 3 {
		wrong["pk.fields"] = append(wrong["pk.fields"], "pk.mode=kafka needs three names, for topic, partition and offset, or none")
	}
	return add(wrong, answers(ctx, config))
}

// sink is one task. What it is given is in the database when Put returns.
type sink struct {
	task      connect.SinkTask
	db        *sql.DB
	dialect   *dialect
	mapper    *mapper
	offsets   *offsets
	mode      string
	batch     int
	described time.Time // when the mapper last forgot its tables
	// put is behind the records of each partition that were put without an error, here or by the tasks before. They never come again.
	put map[connect.Partition]int64
}

// Start implements connect.Sink.
func (s *sink) Start(ctx context.Context, task connect.SinkTask) error {
	config := fromDebezium(task.Config)
	db, d, err := connection(config)
	if err != nil {
		return err
	}
	s.task, s.db, s.dialect, s.mode, s.batch = task, db, d, config.Text("insert.mode"), int(config.Int("batch.size"))
	zone, _ := connect.ParseZone(config.Text("db.timezone")) // the status has the error
	m := &mapper{
		naming: namingOf(config, d), fitter: fitter{d, cmp.Or(zone, time.UTC), config.Bool("narrowing.enabled")},
		log: task.Log, mode: s.mode, pkMode: config.Text("pk.mode"), pkFields: config.List("pk.fields"),
		deletes: config.Bool("delete.enabled"), truncates: config.Bool("truncate.enabled"),
		layouts: map[schemas]*layout{}, topics: map[string]string{},
	}
	s.mapper, m.tables = m, &tables{
		db: db, dialect: d, create: config.Bool("auto.create"), evolve: config.Bool("auto.evolve"), fold: m.fold,
		known: map[string]*storedTable{}, written: map[string][]string{},
	}
	if m.pkMode == "none" && (s.mode != insert || m.deletes) {
		return errors.New("upserts, updates and deletes need a key: set pk.mode")
	}
	s.offsets = &offsets{dialect: d, table: config.Text("offsets.table"), connector: task.Connector, owner: rand.Text()}
	s.put = map[connect.Partition]int64{}
	return s.offsets.create(ctx, db)
}

// Open implements connect.Sink.
func (s *sink) Open(ctx context.Context, partitions []connect.Partition) (map[connect.Partition]int64, error) {
	if s.offsets.table == "" || len(partitions) == 0 {
		return nil, nil
	}
	at := map[connect.Partition]int64{}
	return at, s.transact(ctx, func(tx *sql.Tx) error {
		if err := s.offsets.claim(ctx, tx, partitions); err != nil {
			return err
		}
		next, err := s.offsets.read(ctx, tx, partitions)
		for p, offset := range next {
			if s.put[p] = offset; offset != unread {
				at[p] = offset
			}
		}
		return err
	})
}

// describeEvery is how often the sink reloads a table's columns to detect schema changes.
const describeEvery = 2 * time.Second

// Put implements connect.Sink.
func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	for _, r := range records {
		if at := s.put[r.Original]; r.Offset < at {
			return fmt.Errorf("%s-%d has a record at offset %d, but was already written up to %d: this is a different topic. To write it from the beginning, stop the connector and run "+
				"troupe connect offsets %s --reset", r.Original.Topic, r.Original.Partition, r.Offset, at, s.task.Connector)
		}
	}
	if time.Since(s.described) > describeEvery {
		s.described = time.Now()
		clear(s.mapper.layouts)
		clear(s.mapper.tables.known)
	}
	for batch := range slices.Chunk(records, s.batch) {
		rows, err := s.rows(ctx, batch)
		if err != nil {
			return err
		}
		if err := s.commit(ctx, batch, rows); err != nil {
			return err
		}
	}
	if s.offsets.table != "" {
		for _, r := range records {
			s.put[r.Original] = r.Offset + 1
		}
	}
	return nil
}

func (s *sink) rows(ctx context.Context, records []connect.Record) (rows []*row, err error) {
	for i := range records {
		r, err := s.mapper.row(ctx, &records[i])
		if fault, bad := errors.AsType[*recordFault](err); bad {
			err = s.task.Report(records[i], &connect.RecordError{Record: records[i], Err: fault.error})
		}
		if err != nil {
			return nil, err
		}
		if r != nil {
			rows = append(rows, r)
		}
	}
	return rows, nil
}

// commit writes the rows of records, and hands those over that the database refuses. A deferred constraint refuses the transaction, and says nothing before: then each
// half gets one of its own, as it would if the batch had ended there.
func (s *sink) commit(ctx context.Context, records []connect.Record, rows []*row) error {
	err := s.write(ctx, records, rows, s.apply)
	if _, bad := errors.AsType[*recordFault](err); bad {
		err = s.write(ctx, records, rows, s.bisect)
	}
	fault, bad := errors.AsType[*commitFault](err)
	if !bad {
		return err
	}
	switch rows = slices.DeleteFunc(rows, func(r *row) bool { return r.refused }); len(rows) {
	case 0:
		return err
	case 1:
		if err := s.refuse(rows[0], fault.error); err != nil {
			return err
		}
		return s.write(ctx, records, nil, s.apply)
	}
	half, at := len(rows)/2, 0
	for &records[at] != rows[half].record {
		at++
	}
	if err := s.commit(ctx, records[:at], rows[:half]); err != nil {
		return err
	}
	return s.commit(ctx, records[at:], rows[half:])
}

// commitFault is a transaction that the database refuses at its end, for what is in its rows.
type commitFault struct{ error }

func (s *sink) refuse(r *row, why error) error {
	r.refused = true
	return s.task.Report(*r.record, &connect.RecordError{Record: *r.record, Err: why})
}

// write has rows written that are not in the database yet, and the offsets of all records with them.
func (s *sink) write(ctx context.Context, records []connect.Record, rows []*row, how func(context.Context, *sql.Tx, []*row) error) error {
	next := map[connect.Partition]int64{}
	for _, r := range records {
		next[r.Original] = r.Offset + 1
	}
	return s.transact(ctx, func(tx *sql.Tx) error {
		if s.offsets.table == "" {
			return how(ctx, tx, rows)
		}
		at, err := s.offsets.read(ctx, tx, slices.Collect(maps.Keys(next)))
		if err != nil {
			return err
		}
		for p, written := range at {
			next[p] = max(next[p], written)
		}
		// A commit whose answer was lost may have written them.
		fresh := slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return r.record.Offset < at[r.record.Original] })
		if err := how(ctx, tx, fresh); err != nil {
			return err
		}
		return s.offsets.save(ctx, tx, next)
	})
}

// transact marks errors that may pass.
func (s *sink) transact(ctx context.Context, do func(*sql.Tx) error) error {
	tx, err := s.db.BeginTx(ctx, &sql.TxOptions{Isolation: s.dialect.isolation})
	if err != nil {
		return s.dialect.passing(err)
	}
	defer tx.Rollback()
	if err := do(tx); err != nil {
		return err
	}
	err = tx.Commit()
	if code, _ := s.dialect.code(err); code != "" && s.dialect.blame(err) == onRecord {
		return &commitFault{err}
	}
	return s.dialect.passing(err)
}

// apply writes rows together. A *recordFault says that one of them, or the connection, is to blame.
func (s *sink) apply(ctx context.Context, tx *sql.Tx, rows []*row) error {
	for _, step := range steps(rows, s.mode) {
		if err := step.write(ctx, tx, s.dialect, s.mode); err != nil {
			if s.dialect.blame(err) == onRecord {
				return &recordFault{err}
			}
			return s.dialect.passing(err)
		}
	}
	return nil
}

// bisect writes rows of which some cannot be written, and hands these over. That the transaction can go on behind a failure is what tells a bad row from a bad
// connection. Halves also end at single rows, so whatever can be written one after the other is.
func (s *sink) bisect(ctx context.Context, tx *sql.Tx, rows []*row) error {
	if len(rows) == 0 {
		return nil
	}
	if _, err := tx.ExecContext(ctx, "SAVEPOINT troupe"); err != nil {
		return s.dialect.passing(err)
	}
	err := s.apply(ctx, tx, rows)
	fault, bad := errors.AsType[*recordFault](err)
	if err != nil && !bad {
		return err
	}
	if bad {
		if _, err := tx.ExecContext(ctx, "ROLLBACK TO SAVEPOINT troupe"); err != nil {
			return s.dialect.passing(err)
		}
	}
	if _, err := tx.ExecContext(ctx, "RELEASE SAVEPOINT troupe"); err != nil || !bad {
		return s.dialect.passing(err)
	}
	if len(rows) == 1 {
		return s.refuse(rows[0], s.blameColumn(ctx, rows[0], fault.error))
	}
	half := len(rows) / 2
	if err := s.bisect(ctx, tx, rows[:half]); err != nil {
		return err
	}
	return s.bisect(ctx, tx, rows[half:])
}

// Flush implements connect.Sink: everything is written.
func (s *sink) Flush(context.Context) (map[connect.Partition]int64, error) { return nil, nil }

// Close implements connect.Sink. Partitions stay this task's until another one claims them.
func (s *sink) Close(context.Context, []connect.Partition) error { return nil }

// Stop implements connect.Sink.
func (s *sink) Stop() {
	if s.db != nil {
		s.db.Close()
	}
}

// debeziumSink has other names for some settings.
const debeziumSink = "io.debezium.connector.jdbc.JdbcSinkConnector"

// fromDebezium is config with the names that this package uses.
func fromDebezium(config connect.Config) connect.Config {
	own := maps.Clone(config)
	for theirs, ours := range map[string]string{
		"connection.username": "connection.user", "primary.key.mode": "pk.mode", "primary.key.fields": "pk.fields", "collection.name.format": "table.name.format",
	} {
		if value, ok := config[theirs]; ok && config.Text("connector.class") == debeziumSink {
			own[ours] = value
		}
	}
	if strings.EqualFold(config.Text("schema.evolution"), "basic") {
		own["auto.create"], own["auto.evolve"] = "true", "true"
	}
	own["insert.mode"], own["pk.mode"] = strings.ToLower(own["insert.mode"]), strings.ToLower(own["pk.mode"])
	return own
}

func anyCase(values ...string) func(string) error {
	return func(value string) error { return connect.OneOf(values...)(strings.ToLower(value)) }
}
