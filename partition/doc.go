// Package partition holds one actor per partition replica, the host that owns them, the flusher of a log directory, and the
// routing table by which everybody else finds a partition without asking anyone.
//
// What it decides: when a log is flushed (keeper.go), when its producers are written down (snapshot.go) and its start moves (logstart.go), what a node does
// with a partition whose log failed (host.go) or is wanted in another log directory (future.go). What it does not decide: how what waits is flushed together (partition/internal/flushing),
// what a replica takes, answers and shows (partition/internal/replica), idempotence (partition/producer), anything about files (partition/storage).
//
// A partition's actor (actor.go) has two halves. The machine, replica.Machine, has the role: it is given what is asked of the partition and
// decides. The keeper has the log, and does to it what any role needs. The actor passes on what the one wants of the other.
//
// # One turn
//
// Receive has the machine decide about a Produce: it assigns the offsets and patches the batch. EndTurn has the keeper write all the
// batches of the turn by one storage.Log.Append (a copy into its tail) and ask the flusher to commit them,
// and the machine give the buffers back
// and park the acknowledgements; then it publishes a new View and answers whoever waited for that. A refused write (a full disk) leaves no
// trace: see replica.Machine.NotAppended. Batches that the tail has no memory for wait in backpressure.go.
//
// # Reading
//
// Reads do not pass through the actor. Handle.View is an atomic pointer to an immutable View, good on any goroutine, and a reader
// that finds nothing parks with Handle.Await or protocol.AwaitRecords.
// A Handle is looked up in the Table for every request and not kept: a
// partition that failed and recovered has a new Handle with a new PID. For other nodes, which have no Table of this one, NewRouter looks it up.
//
// # Replicas on other nodes
//
// A replica that follows copies its leader's log, by way of two actors of its node that all its partitions share:
//
//	follower's node   replica -- where it stands --> puller == one session for each node ==> feeder   leader's node
//	                  replica <----- batches ------- puller <====== answers, batched ======= feeder <-- has grown -- leader
//
// The puller (puller.go) has one or more requests outstanding at each node
// that leads something followed here; the feeder (feeder.go) answers it when there is
// something, read through the leader's View. So what is idle costs nothing. Followers in sync come first: producers wait for them. Those behind
// get a bounded piece with every answer, and no more than their disk keeps up with. A follower stores batches as they are. It tells the
// leader where it is, on its disk and in all, and that moves the high watermark. Before the first batch of a leader epoch, and whenever an answer does not
// continue the log, both find the last epoch that they share, and what the follower has beyond is cut (follow.go), outside the turn. One whose log ends
// before that of its leader begins has it begin anew there, with what the leader knows of the producers before: their records are gone, and a late retry would be
// new to it when it leads. (Apache Kafka has that only for tiered logs, KIP-405.) So does one whose last records the leader has nothing left to compare with.
//
// For all leaders of a node together the feeder asks the controller for other in-sync sets (insync.go).
// The files of both actors are in internal/replication.
//
// # Failing
//
// What passes (storage.Passing: no space, no descriptors, no memory) is an answer, or puts a flush off. Where a log cannot go on from it, it
// goes offline, and the host opens it again through recovery as soon as the system lets it. Any other write or flush error takes the log
// offline for good: everything parked is answered with KAFKA_STORAGE_ERROR, View.Err says so, the actor stops, and the partition stays
// offline until the node restarts. A panic is a bug: the actor stops the same way and the host opens the log again through recovery, a
// bounded number of times. Damage that a reader comes across, or that keeps a log from being opened, is repaired from other replicas (repair.go); they
// also take over from a log that is offline for good, and from all of a directory that cannot be written any more.
//
// # Invariants (names from Kafka's replication protocol)
//
//	I-OFFSETS  the batches of one append are contiguous and start at the log end; an offset is never given twice
//	I-HW       the high watermark never falls within a leader epoch and never passes the log end
//	I-HWDUR    durability=disk: the high watermark never passes what is flushed
//	I-BOUNDS   LogStartOffset <= LastStableOffset <= HighWatermark <= LogEndOffset in every published View
//	I-RELEASE  the buffer of every Produce is released exactly once
//
// # Files it owns in a log directory
//
// The host owns the per-directory checkpoints (recovery points, log starts, the clean shutdown marker); a partition owns what is
// in its own directory, through its storage.Log.
//
// # Corrupt logs
//
// Opening a log, reading it and the background scrub (scrub.go) report corruption to the host. It patches the log with
// batches of any other replica (patch.go); failing that, the replica leaves the ISR, sets its log aside and fetches it
// again (repair.go). Corruption beyond the checkpoint gets one round of patching before it counts as a torn tail.
package partition
