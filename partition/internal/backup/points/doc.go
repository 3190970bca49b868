// Package points has the rules and the formats of backups. It is pure. docs/backup-format.md describes the objects.
//
// A series is the backup of one cluster. It is a log of entries, each of which changes the Catalog: the uploaded
// records of every partition, as a Log of the chunks and pages of tiered storage. An entry with a Point is a restore
// point.
//
// # Invariants
//
//   - Objects are immutable. Creating the next entry is the commit, so two writers cannot both continue a series.
//   - A Log is a range of one history of its partition. If the partition has other records now, the Log starts again.
//   - An object's name has a ticket: the sequence of the first entry that can refer to it. No entry introduces a ticket
//     below the Floor of the entry before it, and none refers to an object that an earlier one has dropped. So an
//     object below the Floor of a catalog that does not reach it is reached by no later one. As an exception, a log
//     of the latest restore point can return: see Stale.
//   - In a restore point, a transaction is committed in all its partitions or in none: see Resolve. A partial
//     point names the partitions for which that may not hold.
package points
