// Package streams processes streams of records as Kafka Streams does, as a library in a Go program: typed, with tables, windows and joins, and testable without a
// broker.
//
//	b := streams.New("shop")
//	orders := streams.From(b, streams.Topic[string, Order]{Name: "orders"})
//	perUser := streams.GroupBy(orders, func(_ string, o Order) string { return o.User })
//	perMinute := streams.In(perUser, streams.Tumbling(time.Minute).Grace(10*time.Second))
//	sums := streams.Aggregate(perMinute, "totals", func(sum int, o Order) int { return sum + o.Amount })
//	streams.To(streams.Updates(sums), totals)
//
// The functions take down what is to be done in a Builder, and process nothing. A Driver runs it in a test.
// The example below is a whole program.
//
// # Streams and tables
//
// A Stream is records one after the other, a Table the latest value of each key; Updates and ToTable go from one to the other. Where keys have changed, grouping
// and joins send records through a topic of the application's own first, so that those of one key meet. That cuts the Topology into Parts; a Task
// is one of them at work on one partition. String, Mermaid and SVG show it.
//
// Stores have names, and so have joins that may need such a topic: internal topics are called APPLICATION-NAME-changelog and APPLICATION-NAME-repartition,
// as with Kafka Streams, whatever else changes in the program.
//
// A GlobalTable is in no part: every instance has all of it, so that JoinGlobal finds a row by any key without such a topic.
//
// # Time
//
// The time of a record is its timestamp. A window is closed when a record came by whose timestamp is its end and the grace; what comes later for it
// is dropped, and counted (Task.Dropped). Nothing waits for the time of the day but timers by WallClock; when that jumps ahead they ring once, and when it jumps back they wait.
// A record from a clock that is far ahead closes all windows of its task. One without a timestamp, or with one beyond 2^62, cannot be read.
//
// A table has what came last. A versioned one (ToVersionedTable) has what is newest, and remembers for a while what was before: a record of a stream meets the row of its own time.
//
// # Null
//
// Functions of the application are only asked about values that there are. A record without a value deletes in a table; on the way there it passes whatever keeps its
// key, and ends where a key is made of the value. No aggregate and no join of streams takes it. Missing sides of left and outer joins are nil.
//
// # What differs from Kafka Streams
//
//   - Each update is told; there is no cache that leaves some out (statestore.cache.max.bytes=0).
//   - What is late is told by the timestamps in the store, so that a restart changes no answer.
//   - A record that finds no partner in a left or outer join is told alone when nothing can come for it any more, the grace included, and then is in no pair.
//   - Windows whose end belongs to them (sliding, session) are told by UntilWindowCloses when the time is past that end, and so once.
//   - Records without a value are in no windowed aggregate, as in none without windows.
//   - A join by a foreign key tells that a row is gone only if it was there, and with the timestamp of what deleted it.
//   - What a suppression has held back is told without headers, and so is a record that has waited for a partner in vain.
//   - A row of a global table that cannot be read ends the tasks that ask for it, when they do; the table goes on.
//   - After a version that came out of order the changelog gets the newest one again, so that compaction leaves that.
//   - A deletion in a versioned table that has the timestamp of the row it deletes is remembered: no older version brings the key back.
//
// Two faults of Kafka Streams are here, too, since an application that is taken over shall have the same results. A record that is too late for the sliding window that ends with
// it, but not for all that it is in, may be missing in some and be counted in a later one. A join whose window reaches to one side only misses a partner at its far end once
// a record of that partner's stream has come by that is newer by the window and the grace. A longer grace keeps both away.
//
// Not done: a grace for the stream in a join with a versioned table (KIP-923), versioned aggregates and global tables, regular expressions as sources.
//
// # Non-obvious
//
//   - Everything that a task remembers is in its stores (package state), or can be made of them. A variable in a function of the application is not.
//   - Global tables are outside of that: a record that is processed again after a failure may meet a newer row.
//   - Package streams is pure: no clock, no goroutine, nothing to wait for.
//   - Within a part nodes are started children first, so that each has whom to give its records to.
//
// Source: Kafka Streams 4.4, by class where a function follows one; KIP-99 (global tables), KIP-213 (foreign keys), KIP-450 (sliding windows), KIP-633 (grace),
// KIP-889 and KIP-914 (versioned tables), KIP-962 (null keys in left joins).
package streams
