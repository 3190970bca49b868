// Package postgres is the connector postgres-cdc: every change of the tables of a PostgreSQL database, after the rows that are there, in the events of Debezium's
// connector for PostgreSQL, whose settings it has.
//
//	{
//	  "name": "shop",
//	  "config": {
//	    "connector.class": "postgres-cdc",
//	    "database.hostname": "db.example.org",
//	    "database.user": "cdc",
//	    "database.password": "${file:/etc/troupe/secrets:shop}",
//	    "database.dbname": "shop",
//	    "topic.prefix": "shop",
//	    "table.include.list": "public.orders,public.customers",
//	    "slot.name": "shop"
//	  }
//	}
//
// The rows of public.orders are then in the topic shop.public.orders, by their primary keys. A configuration for io.debezium.connector.postgresql.PostgresConnector
// works as it is, and goes on at its offsets.
//
// # What the database needs
//
// wal_level=logical, PostgreSQL 12 or later, and a role with LOGIN, REPLICATION and SELECT on the tables. The connector makes a publication, for all tables as a
// superuser or for those it reads as their owner (publication.autocreate.mode=filtered), and a replication slot. A table without a primary key needs REPLICA IDENTITY
// FULL to be updated at all; with it, events also have the whole row before the change.
//
// # What is promised
//
// First, a snapshot has all rows as they were at one moment (op r). What the slot has of transactions that the snapshot has seen is left out, so each change counts
// once. Then come the changes in the order in which transactions committed. An offset names a place between two changes, also within a transaction: with exactly-once
// support each event is in its topic once. A snapshot that is interrupted begins anew.
// ALTER TABLE and TRUNCATE of its tables wait until it is complete.
//
// A row of any size and a transaction of any size take little memory beside the largest row: the server keeps transactions until they have committed, and then sends
// them piece by piece.
//
// # Reading tables again
//
// With signal.data.collection=public.signals and a table of this name, with the columns id, type and data, anybody who may write to it can have tables read again
// while changes go on:
//
//	INSERT INTO signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["public.orders"], "additional-conditions":
//	  [{"data-collection": "public.orders", "filter": "created > ''2024-01-01''"}]}')
//
// Its rows come in pieces of about 8 MiB at most, as events with op r, none of them older than the changes in front of it. stop-snapshot, pause-snapshot and resume-snapshot do what they
// say. No table of the database is written to. A table whose filter the server refuses is passed over, with an error in the log. A filter is SQL that runs as
// database.user: who may send signals has the rights of that role. A surrogate-key is the name of a column by which rows are read; records keep their keys.
// Its values have to be unique and not null, as with Debezium: otherwise rows are missing.
// A signal is passed over, with a warning, if its data has
// more than 128 KiB, if its regular expressions are none or cost too much, or if the tables that wait would have more than 400 KiB with their filters: they are in the offset.
//
// # What goes wrong
//
// The server keeps all log that the connector has not read: a connector that is stopped for long, or deleted without its slot, fills the disk. max_slot_wal_keep_size
// bounds that. The connector warns of both in its log; a slot that has lost log is an error that says so, and snapshot.mode=when_needed begins with a snapshot then.
// Changes follow when its offset is committed; for a moment that takes two slots. Drop the slot of a connector that is no longer wanted: SELECT pg_drop_replication_slot('shop').
//
// A repeated snapshot begins with the deletes that the slot has (removals.go). Every start checks that the WAL continues
// from the offset (continuity.go); docs/connect-correctness.md lists the checks and their limits.
//
// The log does not have a large value that an update did not touch, unless the table has REPLICA IDENTITY FULL. Events have unavailable.value.placeholder for it. Where the type
// has no room for that, as in numerics and arrays of floats, they have a zero or a null, and a header __troupe.unavailable with the name of the field.
//
// Money has its point where lc_monetary has it for database.user, after database.initial.statements: ¥1234 is 1234, and 1.234 KWD is 1.234. money.fraction.digits
// is the scale of its schema, unless that would cut digits off: Debezium rounds then. In filters of signals, and as text in values of unknown types (arrays of money), it
// has two digits behind the point all the same: both amounts are $12.34 there.
//
// The log has types by their numbers. One that was dropped before the connector has last connected is unknown to it, also in older changes.
//
// Where only other databases of the server change, the slot moves on all the same.
//
// # Where things are decided
//
// codec*.go and types.go: what values become. position.go: what an offset means. Neither needs a database. What rows and changes become is in
// package debezium.
package postgres
