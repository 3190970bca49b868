// Package sql moves records into the tables of PostgreSQL, MySQL, MariaDB and SQLite, with the settings of Confluent's JDBC connectors.
//
//	connector.class=sql-sink
//	topics=orders
//	connection.url=postgres://db:5432/shop
//	connection.user=app
//	connection.password=${file:/etc/troupe/secrets:shop}
//	insert.mode=upsert
//	pk.mode=record_key
//	delete.enabled=true
//	auto.create=true
//
// Records need a schema (JsonConverter with schemas.enable=true, or Avro, or Protobuf). Change events of Debezium are recognised by their schema and unwrapped:
// rows that were created, read or updated are written, those that were deleted go if delete.enabled is set. Large values that an update did not touch, and
// for which its event has __debezium_unavailable_value, stay as they are. Numerics and arrays of floats have no room for that: postgres-cdc names them in a header, Debezium
// does not. Then, and for keys that change, the table needs REPLICA IDENTITY FULL.
//
// The source asks tables for rows that are new or have changed, and writes each table to the topic of its name:
//
//	connector.class=sql-source
//	connection.url=mysql://db:3306/shop
//	mode=timestamp+incrementing
//	timestamp.column.name=updated_at
//	incrementing.column.name=id
//	topic.prefix=shop.
//
// It does not see deletes, nor what was between two changes of a row; a connector that reads the database's log does.
//
// # Each record once
//
// The sink keeps the offsets of its partitions in a table of the same database (offsets.table), and moves them in the transaction that writes the rows. So rows
// and offsets are both there or neither is, whoever is killed. A task goes on where the table says, not where the consumer group does.
//
// A task that has lost a partition, and does not know it yet, must not write behind the next one. Each row of the table names the task that owns it:
//
//   - Every transaction begins by reading the rows of its partitions as far as they name its own task, with a lock (SELECT … FOR UPDATE; in SQLite a transaction locks the
//     database). If one is missing the partition is another's now, and the task ends without writing.
//   - A task that is given a partition first puts its name into the row. For that it has to wait until the transaction of the task before has ended, so the offset that
//     it reads then is behind everything that one ever wrote. After that the one before does not find its name any more.
//   - The answer to a commit can get lost. The same records are then put again, and those below the offset are left out: it is read behind the lock, and so after
//     that commit came to an end, one way or the other.
//   - A machine that vanishes in a transaction holds the lock until the server gives it up, after a minute.
//
// A topic that is deleted and made again has the offsets of the old one again. The task ends with an error that says so; troupe connect offsets NAME --reset
// has the sink begin anew.
//
// Dead letters are not part of the transaction: after a failure one can be there twice.
//
// # Each row once
//
// With mode=timestamp+incrementing and mode=incrementing an offset is a place between two rows, so nothing is read twice where the worker runs the source
// exactly once. With mode=timestamp there is no such place between rows with the same time: after a failure they are read again, and never left out. Rows of a
// second are read when it is over, since many databases keep no more than seconds. Where times have no zone, and the clocks of db.timezone are put back, rows of the hour that
// comes twice are read when it is over for the second time.
//
// A row that becomes visible after later ones were read is not seen: a transaction that took long, or a number that was drawn earlier.
// timestamp.delay.interval.ms waits for these; with mode=incrementing nothing does.
//
// # What goes wrong
//
// The sink refuses a key that could address several rows (guard.go) and a value that its column would round (fit.go).
//
// A row that the database refuses is found by halving the batch; the others are written. It is an error of its record (errors.tolerance). Deadlocks, restarts,
// full disks and read-only databases are tried again. What only another configuration helps against ends the task: no right to write, or no such column.
// Deferred constraints are checked where a batch or a half ends, so a row that needs a later record can be refused.
//
// PostgreSQL stores no NUL characters in text, MySQL neither infinity nor NaN; such a record is to blame. Times are stored in db.timezone; decimals keep all their
// digits, in SQLite as text.
//
// A time in SQLite that ends in a zone, as +02:00, has that zone in its record; but a Z counts as none, so db.timezone is to be UTC for such times. Which rows are new is
// found by what the clocks show: timestamp.column.name needs times of one zone, that of db.timezone.
//
// While rows of an SQLite database are read nobody can write to it, unless it has journal_mode=WAL.
package sql
