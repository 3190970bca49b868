// Package window is the flow control of replication between two nodes: how many fetch requests are outstanding, when
// the leader may respond, and how many bytes may be in flight. It is pure, and knows nothing of partitions.
//
// Each request gets one response, in order. On a short link one request is outstanding: the records that arrive until
// the next one share a response, which saves CPU. On a long link that wait would add up to a round trip to every batch,
// so the Follower keeps several requests waiting at the Leader, and bounds the bytes with a protocol.PullCredit.
//
// A credit replaces the previous one and counts from the responses that the follower had not received when it sent the
// request. The two sides therefore share no counter that a restart or a lost message could leave inconsistent.
//
// Invariants on a long link, each of which the last response may exceed:
//
//   - The bytes in flight are at most InFlightBytesMax.
//   - The bytes in flight and the unsettled bytes at the follower together are at most UnsettledBytesMax.
//
// Records are settled once the follower has stored them as their topic's durability requires, or has discarded them.
package window
