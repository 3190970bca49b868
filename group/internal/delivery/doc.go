// Package delivery is the state of one share group (KIP-932) in one partition. It decides which records a member
// acquires, how long they stay locked, what follows an acknowledgement, a departure or a lock timeout, and when a
// record is complete.
//
// It decides, too, which requests fit the share session of a member with a node (Session).
//
// It does not decide who is a member (group/share), reads no log, and stores nothing: it is told what the log holds, and says as a
// protocol.ShareState what must last. It is pure: a Partition and a Session belong to one actor.
//
//	    start                                end
//	      |                                   |
//	done  | acquired | available | done | ... |  not looked at yet
//
// A run is offsets next to each other that fare alike, so what costs is not how many records are in flight but how differently they fare.
//
//	available --> acquired --accepted-------------------------------------------> done
//	    ^            |  |------rejected------------------------> dead --letter----^
//	    |            released, lock ended, member gone: too often --^
//	    +- resting <-+ else
//
// Without a back-off nothing rests, and without a dead-letter topic what would be dead is done.
//
// # Key order
//
// Records are looked at before they are given out (Learn): of each that has a key a hash is kept until it is done, 16 bytes for at most LocksMax records. One that
// has an earlier one with its hash is behind, and is not given out. Keys that collide wait for one another, which is slower and never wrong. None of this is stored:
// the next leader reads the keys again, from the start, and gives out nothing beyond what it has read.
//
// # Invariants
//
//   - The runs are in order and without gaps from start to end. The first is not done, and no two neighbours could be one.
//   - A record that is done is never given to anybody again; start and end do not fall.
//   - The delivery count of a record never falls: not when its lock ends, nor when its member gives it back or goes away.
//     Only a delivery that was never sent is not counted (Withdraw).
//   - What State says, and New makes of it, differs in locks and rests only: what was acquired has come back, with its count, and a rest begins anew.
//   - With key order a record is given out only when all earlier ones of its key are done; the state that says so is the one that says that it was given out.
//   - The delivery limit discards a record only after a delivery during which its member held no other record of the
//     share-partition. Package group/internal/isolation extends that to all partitions.
//
// # Not as in Kafka
//
//   - That a record was acquired is stored before it is delivered, and not only when that ends: its count survives the broker.
//   - A record whose dead letter cannot be written waits for it. Kafka tries a few times, and then is done with it all the same.
//   - Key order and back-off.
//   - A last delivery is isolated at every limit, and from what the member already holds. If a leader change interrupts
//     it, it is repeated with a higher count.
//
// docs/queues.md has the full list, and simulations/compat/queues compares the rest with a Kafka broker.
//
// Source: SharePartition, InFlightBatch, InFlightState; KIP-932, KIP-1206 (batches or exactly so many records), KIP-1222 (renewal), KIP-1191 (dead letters).
package delivery
