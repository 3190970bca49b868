// Package peer links the nodes of a cluster: it brings messages of actors to the routers of other nodes, and the answers back.
//
//	links, err := peer.Listen(system, peer.Config{...})   once for a node; the system's address is Self.Address()
//	links.Connect(node, "host:port")                      keeps a link from now on; Changed says what becomes of it
//	ctx.Request(changed.Peer.Router("controller"), ...)   as of any actor
//
// A link belongs to the node that dialed it: its messages go out, their answers come back. Two nodes that both have something to say have two
// links. So nobody has to decide whose connection counts when both dial at once, and a node knows by its own link whether it reaches another.
//
// What a sender may rely on:
//
//   - Every command is answered once: by its router, or by the link. A refusal other than actors.RefusedLost says that it was not carried out:
//     there is no link, the queue is full, the node has started anew since. Lost says that nobody knows. Nothing is ever sent twice.
//   - A message that is no command is told nothing if it is lost after it was written. Changed says that this may have happened.
//   - Only the routers that a node names can be reached from outside, by PIDs with its node.id and incarnation. Return addresses never leave
//     their node: at the other end the session asks, and its answer finds back by the number of the message.
//   - An application that is no node (Identity.Client) has links, and none come back: it reaches one router, whatever it says, and the cluster
//     does not know of it. It connects to a Kafka listener (listener.go); the peer port refuses it.
//   - Deadlines cross as the time that is left (actors/codec), after waiting here: what a message took to travel is all they lose.
//   - What a lane brings to a router is in order, also from one connection to the next: what comes late comes never. The two lanes of a link overtake one another. What
//     needs an order across them carries epochs or positions. What is too large for a frame goes in parts, and meanwhile messages to other routers,
//     and answers, pass it.
//
// Each lane is a connection with an actor at either end (link, session), so that heartbeats never stand behind records. Bytes are cut and
// decoded where they arrive, beside the actors. Both directions have a window of bytes, which the reader gives back as it takes them: queues
// fill up at the sender, where their end is an answer.
//
//	connection = "troupe\n", then frames; the same in both directions
//	frame      = length of the rest (uint32)  kind (uint8)  body; integers are big endian
//	greeting     codec frame                      who is there: greeting.go
//	message      number (uint64; 0: wants no answer)  length of name (uint8)  name of the router  codec frame
//	reply        number  codec frame
//	unanswered   number                           there will be no answer
//	credit       bytes (uint64)                   were taken
//	ping, pong   number
//	part, last   bytes                            of a message or reply too large for a frame of its lane
//	reauthenticate  number                        the client's SASL session is about to expire: reauthentication.go
//
// Nothing here has a goroutine, lock or clock of its own: env.Net has them, or the simulator in its place.
package peer
