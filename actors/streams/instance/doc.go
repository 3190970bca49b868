// Package instance runs applications of package streams with the topics of any Kafka from 2.8 on, troupe included.
//
//	app, err := instance.Start(ctx, shop, instance.Config{Brokers: []string{"localhost:9092"}})
//	...
//	err = app.Stop(ctx)
//
// Any number of instances, in one process or many, share the work: each task, a part of the topology at one partition, is done by one of them.
//
// # Exactly once
//
// Records written, changes of stores and the offsets of what they were made of are one transaction, every CommitInterval. Whoever reads the results with
// read_committed sees each record count once, whatever dies meanwhile. A task that another instance takes over begins with the stores as they were committed, which it reads from the changelog
// topics. An instance that the group has given up cannot commit: its transaction names the generation of the group (KIP-447).
//
// With Config.Stores the stores stay on disk, and only what is new is read from the changelogs. With Config.Workers an instance works on several tasks at a time.
// Get asks a table, and Handler serves the topology (as text, mermaid or SVG) and metrics.
//
// Reset has an application begin anew.
//
// With AtLeastOnce records may count twice after a failure, and none is lost.
//
// # Global tables
//
// An instance reads what is committed in all partitions of their topics into memory, once for all of its workers, and joins the group when it has come to where they
// ended at its start; a transaction that is open there is waited for. Start does not wait for that, GetGlobal does. From then on the tables follow their topics, each
// instance at its own pace.
//
// # Applications of Kafka Streams
//
// Group, internal topics and what is in them have the names and formats of Kafka Streams. So an application in Java can be taken over: written again with the same
// name, and the same names of its stores, it goes on with the counts, windows and sessions where the other stopped. All of the old instances stop before the
// first new one starts. What suppression holds back then, and what waits for a partner in left and outer joins of streams, is not taken over, nor are joins by
// foreign keys.
//
// # What goes wrong
//
//   - A record that cannot be read ends its task, unless Config.Poison leaves it out (Skip) or puts it elsewhere (DeadLetter).
//   - An error or a panic in a function of the application ends the task: its partitions wait, the others go on, and the log says which record it was. With
//     Config.RetryAfter it is tried again: the cause may pass. Nothing that the task did since the last commit remains. So it is with a record that the brokers refuse, since it is too large, say.
//   - Config.Poison is not asked about global tables: a row that cannot be read ends the tasks that need it, until a later record replaces it and they are tried again.
//   - After an error the topics of global tables are read anew. Meanwhile tasks go on with the rows that were there.
//   - Topics that are missing, and joined topics with different numbers of partitions, are errors of Start.
//   - An instance that dies is replaced when the group misses it: after 45 s, or what kgo.SessionTimeout in Config.Client says. One that stops is at once.
//   - Without brokers an instance waits, and begins again where it was.
//
// # Non-obvious
//
//   - The group waits for the end of a transaction before it takes partitions away, so that rebalances repeat no work.
//   - Of several partitions that a task reads the record with the lowest timestamp is next. If one has nothing there, though it should have more, it is waited
//     for, a second at most.
//   - What is committed is what was processed, not what was read.
//   - A store that is new is restored beside the other tasks, which go on.
//
// Source: StreamThread, StreamTask, TaskManager, StoreChangelogReader, StreamsPartitionAssignor of Kafka Streams 4.4; KIP-429, KIP-447, KIP-695.
package instance
