// Package cluster is the controller: the actor that commits changes of the cluster's metadata and publishes them on
// every node.
//
// Every node has one. It is the node's member of raft (Controller) and has two parts: the broker's, on every node, makes what is committed take
// effect there and knows who the controller of the cluster is; the decider exists on the node that leads raft, for as long as it leads.
//
// It decides the order of metadata changes and when they become visible, nothing else. What a command means is decided by
// cluster/controller, what a record means by cluster/image, how records survive by cluster/raft, what a setting means by cluster/config.
//
// # The way of a command
//
//	mailbox -> waiting -> decided, one after the other, each against the image as the ones before it left it
//	        -> one entry for all of them -> committed: on disk, folded into the image
//	        -> HostPartitions to the local host -> PartitionsHosted
//	        -> image published, answers sent
//
// So two commands can never both create one topic, and a client reads its own writes (T36): what an answer names can be produced to. Whatever
// Metadata shows can be, too (T35), but for logs that take longer than beginMax to open: their partitions answer a retriable error until then.
// What an image takes away here is gone before it is seen. The host carries out changes beside each other, and a slow one holds up answers, not
// images. A command that changes nothing is answered when everything decided before it is in force.
//
// A node that does not lead answers a command with who does. Nothing is proposed on behalf of another node: commands are decided against the
// image of the leader.
//
// # Start
//
// The log is recovered off the turn. Which of its entries are committed a node learns from the leader, which it asks: it publishes its first
// image when it has everything that was committed then, so what a node shows never goes back over a restart. A leader knows it once an entry
// of its own is committed behind them: an empty one is proposed first. Then it upgrades the metadata of an earlier
// release, and registers, which founds the cluster if there is none; then it
// decides commands. A leader that is elected again does the same, except that a registration of this very process stands.
//
// Before the first image is published the host gets everything this node leads.
//
// # Brokers
//
// A node that does not lead registers with the controller (registrar) as soon as it can reach it, is fenced until it has opened its logs, and from
// then on sends heartbeats. The controller (sessions) fences who is silent for broker.session.timeout.ms, and at once whose process the links say is
// gone. In the same entry others who are in sync lead what it led (controller.Settle); a partition that nobody else can lead stays with its leader, which
// may go on serving those who reach it, while clients are told that it has none. A broker that is about to stop says so, and gives up what it leads the
// same way while it is still there (Leave). A heartbeat says what is in force on the broker; answers wait for that, a second at most, so what one broker has
// answered can be asked of any other.
//
// # An entry of the log
//
//	 0 16  incarnation of the proposer  with the number it says whose proposal was committed
//	16  8  number of the proposal
//	24     records                      see cluster/controller
//
// # Bounds
//
// commandsMax commands wait at most; those beyond are refused, and their senders told to try again. An entry is closed after batchMax
// commands or once it has recordsMax records. If more partitions than that need another leader, the rest follows in the next entry.
//
// # Non-obvious
//
//   - What a leader had proposed when it lost the lead may still be committed by the next. Its sender is told REQUEST_TIMED_OUT, which says
//     that nobody knows. What was not proposed, or what raft dropped, is NOT_CONTROLLER: surely not done.
//   - A member of raft is the directory that its log is in (MemberID), not its node's number: who comes back with an empty directory is somebody
//     else and cannot break what the lost one had promised. Registrations tell which node a member belongs to.
//   - Links to other nodes are no part of this package: Peers has them, LinkChanged brings news.
//   - Settings of the broker reach a running node the same way: a change resolves every topic again and sends those that differ to
//     the host, and Images.Broker changes together with the image.
package cluster
