package config

// peerKeys concern the other nodes of the cluster. They are all ours: Kafka's brokers find each other by the voters of their controller.
var peerKeys = []Key{
	{Name: "peer.listeners", Type: String, Default: "", Valid: address, Enforced: true,
		Doc: "Address where other nodes of the cluster reach this one, as host:port; empty is none, and a cluster of one node."},
	{Name: "peer.advertised.listeners", Type: String, Default: "", Valid: address, Enforced: true,
		Doc: "Address told to other nodes, if it differs from peer.listeners."},
	{Name: "peer.security.protocol", Type: String, Default: "PLAINTEXT", Valid: oneOf("PLAINTEXT", "SSL"), Enforced: true,
		Doc: "Whether the nodes of a cluster speak TLS with each other, the same on all; of the ssl settings those for this alone begin with listener.name.peer."},
	{Name: "peer.secret", Type: Password, Null: true, Enforced: true,
		Doc: "Secret that the nodes of a cluster share; a node with another one, or none, is turned away; without one whoever reaches peer.listeners may say to be a node."},
	{Name: "peer.secret.accepted", Type: Password, Null: true, Enforced: true,
		Doc: "Second secret that other nodes may connect with, while peer.secret is introduced or rotated."},
	{Name: "peer.secret.required", Type: Boolean, Default: "true", Enforced: true,
		Doc: "Whether a node with a peer.secret refuses nodes without one; false only while the secret is introduced."},
	{Name: "peer.security.protocol.mixed", Type: Boolean, Default: "false", Enforced: true,
		Doc: "Whether peer.listeners accepts both TLS and plaintext, while peer.security.protocol is changed."},
	{Name: "peer.client.secret", Type: Password, Null: true, Enforced: true,
		Doc: "Secret by which applications made of actors (transport/native) are let in at peer.listeners, the same on all nodes; it does not let them say to be a node, and without it none are let in where there is a peer.secret."},
	{Name: "peer.client.principal", Type: String, Default: "User:applications", Valid: principal, Enforced: true,
		Doc: "Principal of all who come with the peer.client.secret: its ACLs say what they may do where there is an authorizer, its quotas how much they may use."},
	{Name: "peer.join", Type: List, Default: "", Valid: addresses, Enforced: true,
		Doc: "Addresses of peer.listeners of any nodes of the cluster, as host:port separated by commas; with empty directories a node joins the cluster that it finds there, and later it only finds the others by them."},
	{Name: "peer.bootstrap.expect", Type: Int, Default: "0", Valid: atLeast(0), Enforced: true,
		Doc: "So many nodes with empty directories that see each other (peer.join) found one cluster; with 0 they only look for one that is there."},
}
