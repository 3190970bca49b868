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
//	member       is the instance in its streams group (KIP-1071), has the internal topics made, and starts and ends the tasks that it is given
//	 ├ task      one for each part and partition: restores its stores, reads, processes by timestamp, rings timers, commits
//	 ├ producer  of package client: what the tasks commit at the same time is one transaction
//	 └ globals   reads the topics of global tables, if there are any; the member joins when they are read to their ends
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
// # What goes wrong
//
//   - A record that cannot be read ends its task, unless Config.Poison says otherwise. So does an error or a panic in a function of the application, and a record that the brokers
//     will never take. Nothing remains of what the task did since its last commit; its partitions wait, the other tasks go on. See Config.RetryAfter.
//   - Topics that are missing or do not fit each other are waited for, as is level 2 of the cluster, and the log says so.
//   - An instance that dies is replaced after streams.session.timeout.ms, one that stops at once. One that was not heard of for so long ends its tasks and joins again.
//   - A group that runs another topology or protocol, and a lacking right to the group or to transactions, end the instance (protocol.ConsumerEnded).
//
// # Non-obvious
//
//   - The metadata of the offsets says where the changelogs ended with that commit. Their leaders are asked as well, but one that was replaced and does not know it tells an end of the past.
//     That takes about 32 bytes of offset.metadata.max.bytes for each store of a part.
//   - A task ends only when its transaction is decided, and is the member's until then: so two lives of a task never have one under way at the same time.
//   - The member has an entry for every task that the coordinator may think it has, also while no actor works on it, and gets new ones only by the answer to a heartbeat.
//   - Functions of the application run in turns of actors: they must not block.
//
// Not done: stores on disk, standby copies, queries of tables, static members, reading from followers. Topics of global tables that are made anew need a new instance.
//
// Source: KIP-1071, KIP-447, KIP-1251; StreamThread, StreamTask, StoreChangelogReader, StreamsMembershipManager of Kafka 4.4.
package ensemble
