// Package mysql is the connector mysql-cdc: every change of the tables of a MySQL or MariaDB server, after the rows that are there, in the events of Debezium's
// connectors for these, whose settings it has.
//
//	{
//	  "name": "shop",
//	  "config": {
//	    "connector.class": "mysql-cdc",
//	    "database.hostname": "db.example.org",
//	    "database.user": "cdc",
//	    "database.password": "${file:/etc/troupe/secrets:shop}",
//	    "topic.prefix": "db",
//	    "table.include.list": "shop.orders,shop.customers"
//	  }
//	}
//
// The rows of shop.orders are then in the topic db.shop.orders, by their primary keys. It is found as io.debezium.connector.mysql.MySqlConnector and
// io.debezium.connector.mariadb.MariaDbConnector too, and goes on at the beginning of the transaction that an offset of these is in.
//
// # What the server needs
//
// MySQL 8.0 or MariaDB 10.5, or later, with log_bin, binlog_format=ROW, binlog_row_image=FULL and binlog_row_metadata=FULL; a replica also log_slave_updates. By the last
// of the four the log says what a table looked like in front of each change. So DDL is read only to warn of it, and there is no topic with the history of schemas to lose.
// The user needs SELECT, REPLICATION SLAVE and REPLICATION CLIENT, and for a snapshot of MySQL RELOAD or LOCK TABLES. Nothing is written to the server.
// The server hides tables on which the user has no right, so a snapshot lacks them. Its log does not: such a table is warned of when it changes.
//
// # What is promised
//
// First, a snapshot has all rows as they were at one place in the log (op r), as far as their engine has transactions. MySQL holds up writers for the moment in which
// that place is noted; MariaDB does not. Then come the changes behind it, in the order in which transactions committed. An offset names a place between two changes, also
// within a transaction: with exactly-once support each event is in its topic once. A snapshot that is interrupted begins anew, and so
// does one that finds a table rebuilt or replaced. It begins with the deletes since the first one (removals.go).
//
// A table or a transaction of any size takes little memory beside its largest row. Nothing of a transaction is passed on before its end was seen (transaction.go says
// why), so one of more than some megabytes is read twice.
//
// # What goes wrong
//
// The server purges its log whoever has read it (binlog_expire_logs_seconds). A connector that was stopped for longer fails and says so; snapshot.mode=when_needed begins
// with a snapshot then. Where only other tables change, a heartbeat moves the offset into each new file, also without heartbeat.interval.ms.
//
// Offsets are places in the files of one server, not GTIDs. After a fail-over, or RESET MASTER, the connector sees that the file is another one, and does as above. Without
// sync_binlog=1 a loss of power takes the end of the log, which may have been read.
//
// What the log does not have as rows has no events: what foreign keys cascade to, and what a session does with sql_log_bin=0 or another binlog_format (the last is
// warned of). An XA transaction counts when it is prepared, as with Debezium, also if it is rolled back then. One that was prepared before a snapshot began is
// neither in that nor in the log behind it: at its commit the connector does as if the log were purged, whichever tables it has changed, which it cannot know (xa.go).
// A table is refused by its name if it keeps its history (MariaDB's system versioning), or has a COMPRESSED column or a rare character set.
//
// # What is unlike Debezium
//
// Schemas have no defaults, and BOOLEAN is the TINYINT that it is stored as: the log has neither. A TIMESTAMP has as many digits as its type in a snapshot too. JSON in
// changes of MySQL has its members sorted by name. There are no events about schemas (include.schema.changes), no statements in events (include.query), and no incremental
// snapshots. Certificates are PEM files, not key stores.
//
// # Where things are decided
//
// tablemap.go and catalog.go: what a table looks like. cell.go and column.go: what values become. transaction.go: which changes count. position.go: what an offset means.
// What rows and changes become is in package debezium. The protocol and the formats of the log are read by go-mysql; decoder.go and lengths.go: what it is trusted with;
// package packets: how much it may read.
package mysql
