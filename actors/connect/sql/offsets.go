package sql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// offsets is the table in which sinks keep, beside what they write, how far they have: a row for each partition, with the task that may write. The package doc
// has the argument why that makes each record count once.
type offsets struct {
	dialect          *dialect
	table            string // "": none, and after a failure records may be written again
	connector, owner string
}

// unread is the offset of a partition of which nothing was written yet.
const unread = -1

var errTaken = errors.New("another task has taken over the partition")

// create makes the table, unless it is there.
func (o *offsets) create(ctx context.Context, db *sql.DB) error {
	if o.table == "" {
		return nil
	}
	names, err := o.dialect.names(ctx, db, o.table)
	if err != nil || len(names) > 0 {
		return err
	}
	_, failed := db.ExecContext(ctx, fmt.Sprintf("CREATE TABLE %s (connector %s NOT NULL, topic %[2]s NOT NULL, topic_partition INTEGER NOT NULL, owner %[2]s NOT NULL, "+
		"next_offset BIGINT NOT NULL DEFAULT %d, PRIMARY KEY (connector, topic, topic_partition))", o.dialect.identifier(o.table), o.dialect.exact, unread))
	// Another task may have been faster.
	if names, err = o.dialect.names(ctx, db, o.table); err == nil && len(names) == 0 {
		return fmt.Errorf("cannot create the sink's offsets table %s (offsets.table): %w", o.table, o.dialect.passing(failed))
	}
	return err
}

// claim makes the task the owner of partitions. It waits for the transaction in which the owner before is writing.
func (o *offsets) claim(ctx context.Context, tx *sql.Tx, partitions []connect.Partition) error {
	claimed := map[connect.Partition]int64{}
	for _, p := range partitions {
		claimed[p] = unread
	}
	return o.put(ctx, tx, claimed, "owner")
}

// save moves offsets of partitions that read has locked.
func (o *offsets) save(ctx context.Context, tx *sql.Tx, next map[connect.Partition]int64) error {
	return o.put(ctx, tx, next, "owner", "next_offset")
}

func (o *offsets) put(ctx context.Context, tx *sql.Tx, next map[connect.Partition]int64, changed ...string) error {
	l := &layout{table: o.dialect.identifier(o.table), columns: append([]string{"connector", "topic", "topic_partition"}, changed...), keys: 3}
	var rows []*row
	for _, p := range slices.SortedFunc(maps.Keys(next), inOrder) {
		rows = append(rows, &row{layout: l, values: []any{o.connector, p.Topic, int64(p.Partition), o.owner, next[p]}[:len(l.columns)]})
	}
	err := batches(ctx, tx, o.dialect, rows, len(l.columns), func(l *layout, rows int) string { return o.dialect.insert(l, rows, true) })
	return o.dialect.passing(err)
}

// read answers the next offsets of partitions, or errTaken if the task no longer owns one of them. Nobody can take them before the transaction ends. Each row
// is asked for by its key: MySQL locks whatever it looks at, and tasks would wait for each other.
func (o *offsets) read(ctx context.Context, tx *sql.Tx, partitions []connect.Partition) (map[connect.Partition]int64, error) {
	d := o.dialect
	query := fmt.Sprintf("SELECT next_offset FROM %s WHERE connector = %s AND topic = %s AND topic_partition = %s AND owner = %s%s",
		d.identifier(o.table), d.parameter(0), d.parameter(1), d.parameter(2), d.parameter(3), d.locking)
	next := map[connect.Partition]int64{}
	for _, p := range slices.SortedFunc(slices.Values(partitions), inOrder) {
		var offset int64
		switch err := tx.QueryRowContext(ctx, query, o.connector, p.Topic, int64(p.Partition), o.owner).Scan(&offset); {
		case errors.Is(err, sql.ErrNoRows):
			return nil, fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, errTaken)
		case err != nil:
			return nil, d.passing(err)
		}
		next[p] = offset
	}
	return next, nil
}

// inOrder is the one order in which all tasks lock partitions, so that two of them never wait for each other.
func inOrder(a, b connect.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// alterOffsets moves the offsets of a sink that does not run. Without an offset a partition begins where the consumer group does.
func alterOffsets(config connect.Config, altered []connect.SourceOffset) error {
	next := map[connect.Partition]int64{}
	for _, a := range altered {
		partition, err := strconv.ParseInt(fmt.Sprint(a.Partition["kafka_partition"]), 10, 32)
		offset := int64(unread)
		if err == nil && a.Offset != nil {
			offset, err = strconv.ParseInt(fmt.Sprint(a.Offset["kafka_offset"]), 10, 64)
		}
		if err != nil {
			return fmt.Errorf("the offset %v of the partition %v: %w", a.Offset, a.Partition, err)
		}
		next[connect.Partition{Topic: fmt.Sprint(a.Partition["kafka_topic"]), Partition: int32(partition)}] = offset
	}
	return byHand(config, func(ctx context.Context, tx *sql.Tx, o *offsets) error { return o.save(ctx, tx, next) })
}

// resetOffsets forgets all offsets of a sink that does not run.
func resetOffsets(config connect.Config) error {
	return byHand(config, func(ctx context.Context, tx *sql.Tx, o *offsets) error {
		_, err := tx.ExecContext(ctx, fmt.Sprintf("DELETE FROM %s WHERE connector = %s", o.dialect.identifier(o.table), o.dialect.parameter(0)), o.connector)
		return err
	})
}

// byHand changes the table of offsets in one transaction, if the sink has one.
func byHand(config connect.Config, change func(context.Context, *sql.Tx, *offsets) error) error {
	config = fromDebezium(config)
	db, d, err := connection(config)
	if err != nil {
		return err
	}
	defer db.Close()
	o := &offsets{dialect: d, table: config.Text("offsets.table"), connector: config.Text("name"), owner: "nobody"}
	if o.table == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := o.create(ctx, db); err != nil {
		return err
	}
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: d.isolation})
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := change(ctx, tx, o); err != nil {
		return err
	}
	return tx.Commit()
}
