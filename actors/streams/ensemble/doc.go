// Package ensemble runs applications of package streams as actors. It knows the broker by client.Routes alone and has no goroutine, so the same code works inside a node
// (cmd/node), in another process (transport/native), and in the simulator, where a seed repeats it.
//
//	topology, err := shop.Build()
//	...
//	instance, err := cluster.System().Spawn(ensemble.Perform(topology, ensemble.Config{Routes: cluster.Routes()}))
//
// Any number of instances share the work. With other brokers than troupe, or stores that are larger than memory, package instance is the way.
//
// # Who does what
//
//	member       is the instance in its streams group (KIP-1071), creates internal topics, and starts and ends tasks
//	 ├ task      one for each part and partition: restores its stores, reads, starts runs, commits
//	 ├ runner    executes the runs of tasks, which call the application's functions, outside the dispatcher's pool
//	 ├ producer  of package client: what the tasks commit at the same time is one transaction
//	 └ globals   reads the topics of global tables, if there are any; the member joins when they are read to their ends
//
// # Slow functions
//
// Functions of the application may block. At most 8 tasks of an instance run at once, each for 50 ms plus its current
// record. A task's transaction begins after its records are processed, so their time does not count towards
// Config.TransactionTimeout, and heartbeats continue. A rebalance waits 5 minutes for a record, and then fences the
// instance. Side effects repeat only after a transaction has failed for another reason.
//
// # Exactly once
//
// A task commits what it made, the changes of its stores and its offsets by one protocol.Transact, and does nothing until it knows what became of that. After an abort its stores
// are as committed, and it takes the same records again. The offsets name the member epoch at which it was given the task, so a task that the group has taken away commits nothing.
//
// Whoever is given a task goes these steps, in this order:
//
//  1. It asks for the offsets until no transaction with any of them is undecided. From then on no earlier owner can commit: its offsets would be refused.
//  2. It finds the ends of the changelogs, and so behind all that earlier owners have committed. Had it asked before, a transaction could commit offsets whose changes it misses.
//  3. It reads what is committed up to these ends. The markers there may come later than that of the offsets, and an earlier owner may have left a transaction open: both are waited for.
//
// # Keyed applications
//
// PerformKeyed runs durable actors with the same members, tasks, changelogs and transactions. Its tasks have the next
// records handled ahead, in parallel by key, and apply the results in the order of their offsets.
//
// # What goes wrong
//
//   - An unreadable record, or an error or panic in a function of the application, fails its task unless a handler of
//     the Builder or Config.Poison skips it. Nothing remains of what the task did since its last commit. Its partitions
//     wait and the other tasks continue: see Config.RetryAfter. Skipped and late records are logged (streams.SkipLog).
//   - A record that the broker rejects fails its task, even with a production error handler.
//   - Missing topics and joined topics with different partition counts are waited for, with a
//     warning. Other errors of streams.Topology.Layout end the instance, and so does streams.FromPattern.
//   - A store whose changelog is missing or empty although its input was consumed ends the instance, unless it has
//     StoreConfig.AllowEmpty. The missing changelog is not created, so the next start refuses too.
//   - Truncated logs are detected by leader epochs (KIP-320), also across restarts. For an input the task reports the
//     loss and resumes at the divergence; a global table is reloaded; see Config.StopOnDataLoss. A changelog that has
//     lost committed state fails its task, at the restore or at the next write, with streams.ErrStateMissing.
//   - An instance that dies is replaced after streams.session.timeout.ms, one that stops at once. One that was not heard of for so long ends its tasks and joins again.
//   - A group that runs another topology or protocol, and a lacking right to the group or to transactions, end the instance (protocol.ConsumerEnded).
//
// # Non-obvious
//
//   - The metadata of the offsets says where the changelogs ended with that commit, and in which leader epochs. Their
//     leaders are asked as well, but a former leader can report an old end. That takes about 36 bytes of
//     offset.metadata.max.bytes for each store of a part.
//   - An offset that was committed without a leader epoch cannot show a truncation. If it is beyond the end of its log,
//     the task logs a warning and waits for the log to reach it.
//   - A task ends only when its transaction is decided, and is the member's until then: so two lives of a task never have one under way at the same time.
//   - The member has an entry for every task that the coordinator may think it has, also while no actor works on it, and gets new ones only by the answer to a heartbeat.
//
// Not done: stores on disk, standby copies, queries of tables, static members, reading from followers. Topics of global tables that are made anew need a new instance.
//
// Source: KIP-1071, KIP-320, KIP-447, KIP-1251; StreamThread, StreamTask, StoreChangelogReader,
// StreamsMembershipManager of Kafka 4.4.
package ensemble
