// Package share is the rules of one share group (KIP-932) at its coordinator: who its members are and which partitions each shall fetch from, and
// what is stored of its share-partitions.
//
// It does not decide which record goes to whom: that is with the leaders of the partitions (group/internal/delivery), which have the coordinator store what
// they decided. It is pure: a Group belongs to one actor, and changes its hard state only in Replay (group/internal/step). Opening and saving the state of a
// share-partition goes beside its steps, as offset commits do: Beside and Committed.
//
// # Members
//
// Several members may fetch from one partition, so nobody waits for anybody: a heartbeat tells a member at once what it shall have. The group epoch grows
// when members come or go, change what they subscribe to, or topics change. A member that says an earlier epoch is told its assignment. What it was told last
// is not stored: there is nobody to be fenced by it.
//
// # Share-partitions
//
//	leader epoch  of the leader that opened the state last. An earlier one cannot open it any more.
//	state epoch   names one opening of the state. It is another one when the state is opened again, or an administrator moves or removes it: whoever still has the
//	              old one is refused, and opens it again. So no two mix what they know.
//	version       numbers the states that were saved since the opening. One that arrives late, after it was sent again, changes nothing.
//
// # Records
//
// In __consumer_offsets, beside those of other groups, so that a group and all that belongs to it is one coordinator's, and goes with one append: kinds 10
// and 11 as Kafka writes them, and one of our own for what Kafka keeps in __share_group_state:
//
//	key    int16   1000          far from Kafka's kinds, which passes over it
//	       string  group id
//	       uuid    topic
//	       int32   partition
//	value  int16   0             version
//	       int32   state epoch
//	       int32   leader epoch
//	       int64   version
//	       int64   start         -1: not decided
//	       then for each run, up to the end:
//	       uvarint offsets       that it has, beginning where the last one ended
//	       uvarint how it fares  bit 0: done; 1-16: deliveries; 17-18: why it waits for its dead letter; 19: its back-off is over. Who does not know
//	                             the last three delivers it again, which loses nothing
//
// It is whole each time, where Kafka has snapshots and updates: a compacted log then keeps what counts, and who does not know whether an append arrived
// repeats it. Contiguous records that fare alike cost three bytes.
//
// Source: KIP-932; ShareGroup, GroupMetadataManager.shareGroupHeartbeat, ShareCoordinatorShard, SimpleAssignor of Kafka 4.4.
package share
