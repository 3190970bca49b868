// Package client makes the actors of an application clients of troupe: they consume topics in groups, and produce, by messages.
//
// It needs of the broker what Routes tells and nothing else, so the same client works inside a node (cmd/node gives the routes) and
// from another process (transport/native does).
//
// # Consuming
//
// Consume makes an actor, the consumer, that is one member of a group of the consumer protocol (KIP-848) on behalf of one or more actors
// of the application. To the group it is a member like any other: it shares partitions with Kafka's clients and with other native
// consumers, it is listed and described, and its offsets are those of the group. Among its own actors it shares what it owns: one actor
// per partition, the one with the least to do, and it stays with it.
//
//	consumer                      an actor of the application
//	PartitionAssigned  ─────────▶ it reads the partition from Offset on
//	Delivered          ─────────▶ records, in order
//	                   ◀───────── Acknowledge: done with everything before Next
//	RevokePartition    ─────────▶ no more of it; acknowledge what you have
//	                   ◀───────── Acknowledge of the rest, or Release
//	PartitionRevoked   ─────────▶ committed; the lease is over
//
// What an actor may rely on:
//
//   - Records of a partition come in the order of their offsets, without gaps but for those of the log (compaction, markers, aborted
//     transactions under read_committed), under one lease at a time.
//   - Credit: never more than Credit records, or CreditBytes and one record, are delivered to an actor and not acknowledged, over all its
//     partitions. An actor that is slow gets less; nothing piles up but one read per partition.
//   - At least once: what was acknowledged is committed, soon, and before the partition is given up; what was not is delivered again, to
//     whoever reads the partition next. No record is committed that was not acknowledged, but those before the end at which Latest begins.
//   - In good order a partition is delivered to nobody else before its actor acknowledged, released, or let RevokeWait pass. Nobody can
//     promise that to a member the coordinator has fenced (it was not heard of for a session): it loses its partitions with Lost set,
//     and what it acknowledges from then on is not committed.
//   - Where a log loses records that were read (an unclean election, a power loss with durability=os), the lease ends with Lost set, and the next
//     begins where the logs part, or before it with what was not acknowledged. Reads and commits carry the leader epoch for that (KIP-320).
//   - An actor that ends hands its partitions to the others of the same consumer; with the last of them the consumer leaves the group.
//
// # Producing
//
// Produce makes an actor, the producer, that takes ProduceRecords from any actor and answers each with the offsets when they are
// acknowledged by all in-sync replicas. What arrives while a partition's batch is under way becomes its next batch: one per partition at
// a time, so a retry cannot overtake. The producer is idempotent: a producer id, a sequence per partition, and retries of the same
// sequence until DeliveryTimeout. When it is not known what became of a batch it gave up, the producer goes on under a new id.
// A batch that is larger than its topic's max.message.bytes is split.
// Records for a topic that is not known wait for it for two seconds: it may just have been made elsewhere.
//
// # Transactions
//
// A producer with a TransactionalID takes Transact instead: one message is one transaction, of records for any topics and of what they were made of
// (Delivered, of whatever consumers of this system). All of it is committed or nothing, whoever dies meanwhile; there is nothing to begin, and who wants to
// abort does not send it. An actor that copies needs no more than that:
//
//	case *protocol.Delivered:
//		ctx.Send(producer, &protocol.Transact{Produce: made(m.Records), Done: []*protocol.Delivered{m}})
//
// It may have as many under way as its consumer gives it credit for. Those that wait are committed together. One that fails has its records delivered again,
// from where the group is, and so has what came after it. A newer producer with the same id ends the older one, which tells its Owner (ProducerEnded)
// and answers PRODUCER_FENCED; it begins when the transaction that was open has been aborted. Who shall copy exactly once reads with ReadCommitted.
//
// # Members of other kinds
//
// Who is a member of a group by itself, as the tasks of streams/ensemble are, reads with a Reader and sends Transact with Placed. It is told where its records are (Written)
// before it names its offsets, so that these can say it.
//
// Share makes a member of a share group. A Dispatcher stands between either kind of member and handlers that may fail
// or work in parallel; its rules are in internal/dispatch.
//
// # Non-obvious
//
//   - A partition is taken only on the answer to a heartbeat: one under way may say that the partition is given up, and the coordinator may
//     then give it to another.
//   - Leases, not epochs, tell late acknowledgements: a partition may come back, or change hands among the consumer's own actors, within
//     one member epoch.
//   - A Delivered that a full mailbox refused ends the lease, because those sent after it may have arrived; so does a PartitionAssigned.
//     The PartitionRevoked may find that mailbox full, too: a new PartitionAssigned says as well that the lease before is over.
//   - Offsets that went into transactions are committed by nothing else, or an older one could come last. Where the group is only its coordinator knows
//     then, and only when the transaction is over: until then its partitions are given to no other actor.
//   - A Transact may be refused before its producer sees it, and the next one not: a consumer lets nobody commit what lies behind a gap.
//   - The rules (lane, history, crew, isolation, partitioner, sequence) send nothing and wait for nothing, and are tested as such.
//
// Not done: commits with metadata. A Reader detects a truncated log
// only with Cursor.TrackEpochs: otherwise it skips the records that were written in place of the lost ones.
//
// Source: KIP-848, KIP-98, KIP-447, KIP-890; TransactionManager, ConsumerMembershipManager, CompletedFetch, BuiltInPartitioner, RecordAccumulator of Kafka 4.3.
package client
