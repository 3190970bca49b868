// Package group runs the coordinators of groups and of transactional ids as actors. It decides nothing of Kafka's protocols: rules are
// in group/whole and group/txn. It decides where a coordinator lives, in which order its records reach
// the log, and what happens to it when that log does not answer.
//
//	Host                        one a node: follows the metadata, spawns a shard for each partition of an internal topic led here
//	  shard                     one a partition and leader epoch: loads its log, routes commands, appends for its children
//	    groupActor              one a group: its machine
//	    transactionActor        one a transactional id: its machine, and the markers it sends
//	shares                      one a node: where the clients of share groups fetch
//	  sharing                   one a share group that has members here: its share sessions, and a machine for each share-partition led here
//
// A command goes from the connection to the shard (Directory finds it without a lock), from there to the child, which steps its machine.
// What must last goes back to the shard as records. The shard collects the records of all its children and appends them as one batch, a
// Produce with acks=all to the partition's actor like everybody else's. When that is committed the child replays the records, which is
// what loading does too, and only then lets the answers go.
//
// # Invariants
//
//	I-SHARD   an active shard has replayed every record of its log below next, and is its only writer: each append begins at next. A
//	          batch found elsewhere means that there is something in the log that the shard has not seen: it loads again.
//	I-EPOCH   a shard loads and appends in one leader epoch of its partition, and its markers carry it. Who leads next, be it the same node,
//	          has a new shard: the partition refuses what the former one still sends.
//	I-FATE    the fate of an append is never guessed. It is committed (replay), certainly not in the log (NotAppended), or unknown: then
//	          every child ends, answers what it holds with an error that clients take up again, and the log is read anew.
//	I-ORDER   what a child hands to its shard is appended in that order, and settled in that order.
//	I-SHARE   what a share-partition's leader decided is in its coordinator's log before a member hears of it; the log takes it from the leader that opened
//	          the state last, and from no other.
//	I-ANSWER  every command is answered exactly once: by its machine, by a child that stops or fails, or by a mailbox that refuses it.
//
// # Bounds
//
//	appendsMax        batches of a shard under way; what comes meanwhile waits and shares the next batch
//	loadsMax          shards that load beside each other
//	waitingMax        commands that wait for a shard to load: beyond it CoordinatorLoadInProgress
//	heldMax           commands a child holds back while records of its machine are under way: beyond it CoordinatorLoadInProgress
//	resumeMax         of those, what a group decides in one message; the rest follows by a timer
//	commitsMax        offset commits of one group under way: beyond it CoordinatorLoadInProgress
//	housekeepingBatch children that a shard sweeps or suspends at a time
//	childrenMax       coordinators of one shard: beyond it CoordinatorNotAvailable
//	population        groups, transactional ids, and what members say, of a node: group.coordinator.max.groups and the like
//	                  (beyond it idle transactional IDs are evicted, and large users are refused)
//	sharePartitionsMax  what share sessions name, and share-partitions, of a node: beyond it ShareSessionLimitReached
//	commitSizeMax     bytes of the records of one offset commit: beyond it InvalidCommitOffsetSize, as for one that repeats a long id too often (group/internal/step)
//	IndivisibleMax    bytes of records that must be in the log together (package step): beyond it GroupMaxSizeReached
//
// # Non-obvious
//
//   - Children are spawned for any id that a command names, and retire as soon as nothing of them is in the log and nobody waits: so
//     "no such group" is decided by the machine of an empty group, not by a second set of rules.
//   - A child may retire only if the shard has sent it nothing it has not seen: shard and child count messages (retire; recount for those that were refused).
//   - The internal topics are created on demand, when the first client looks for its coordinator, not when a node starts.
//   - A coordinator on another node is asked whether it is ready before a client hears of it: nodes see a new internal topic one after the other.
//   - Actors ask the coordinators and partitions of other nodes as they ask those here, through routers (Config.Reach); what was lost they ask
//     again. Clients that came to the wrong node are told so: that is why Directory has both Transaction and ReachTransaction.
//   - Batches keep to the topic's max.message.bytes: a large commit is several of them, with one answer when the last is in. Only what must
//     be in the log as a whole, the assignment of a large group, comes as one larger batch, which readers know from limits that were lowered.
//   - Offset commits of a transaction have batches of their own, with the producer's id and epoch and no sequence; the marker that ends it
//     takes its place in the same queue, so what was handed in before it is before it in the log.
//   - The state of a share-partition is sent whole: when nobody knows whether it arrived it is sent again. It goes beside the steps of the group's machine, as commits do.
//   - A panic of one child ends that child: the shard waits until nothing of it is under way, reads its records alone from the log and
//     spawns it again. The others do not notice.
//
// Source: CoordinatorRuntime, GroupCoordinatorService, GroupCoordinatorShard, TransactionStateManager, AutoTopicCreationManager.
package group
