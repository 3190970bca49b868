// Package native makes actors in other processes clients of a cluster: they produce, and consume in groups, by the messages of actors/client, over
// links like those between nodes (transport/peer).
//
//	cluster, err := native.Connect(ctx, native.Config{Addresses: []string{"a:9092", "b:9092"}})
//	producer, err := cluster.System().Spawn(client.Produce(client.Production{Routes: cluster.Routes()}))
//
// cmd/example is a whole program. Applications with their own protoactor-go system use transport/protoclient.
//
// # What a client is
//
// It belongs to no cluster's metadata: it has no node.id, nobody dials it, it hosts nothing and does not vote, and nodes forget it with its
// connections. It links to every node, asks one of them where partitions are led (protocol.FollowRoutes) and is answered as soon as that changes, by
// what changed. Records go to leaders and commands of members to coordinators, without a detour.
//
// Of a node it reaches one actor, the router (NewRouter), which takes what a client has to say and nothing else: no message of raft or of a replica,
// no record for an internal topic, and of the commands for the controller only that which makes the topics of a streams application (actors/streams/ensemble). These it knows by
// their names, -changelog and -repartition at the end; the latter are the only ones whose records a client can delete.
// Where Terms.AutoCreate allows it, a client can also create other topics, with the default settings.
// It checks batches as connections do for Kafka's clients.
//
// # Identity
//
// On a Kafka listener a client authenticates like any other, by Config.SASL or a certificate in Config.TLS, and then
// switches the connection to the native protocol. It has the ACLs and quotas of that principal, and uses the listener's
// advertised addresses. Its connections and memory count among those of Kafka's clients.
//
// With Config.Rack its consumers read from followers in their rack, which a node names with the leaders (KIP-392).
//
// # When something ends
//
//   - A node: what it was asked is answered by the link, and asked again of the next leader or coordinator, as soon as the client hears of it. A
//     batch keeps its sequence, so none is appended twice. If it was the node that tells where leaders are, another one does; likewise if that one
//     is cut off from the others, which shows when it has had no news for 30 s and another node has some.
//   - All nodes: actors wait, producers for their DeliveryTimeout. Links are dialed until somebody answers.
//   - The client in good order (Close): its consumers leave their groups. In any other way they are members that are not heard of any more, whose
//     partitions go to others after the session timeout.
//   - A consumer that was fenced meanwhile tells its actors by PartitionRevoked with Lost, and joins again.
package native
