package config

// peerKeys concern the other nodes of the cluster. They are all ours: Kafka's brokers find each other by the voters of their controller.
var peerKeys = []Key{
	{Name: "peer.listeners", Type: String, Default: "", Valid: address, Enforced: true,
		Doc: "Address (host:port) on which this node listens for other nodes; empty for a single-node cluster."},
	{Name: "peer.advertised.listeners", Type: String, Default: "", Valid: address, Enforced: true,
		Doc: "Address advertised to other nodes, if it differs from peer.listeners."},
	{Name: "peer.security.protocol", Type: String, Default: "PLAINTEXT", Valid: oneOf("PLAINTEXT", "SSL"), Enforced: true,
		Doc: "Whether nodes use TLS with each other, the same on all nodes; the ssl settings apply and can be overridden with the prefix listener.name.peer."},
	{Name: "peer.secret", Type: Password, Null: true, Enforced: true,
		Doc: "Shared secret that authenticates nodes; a node with a wrong or missing secret is rejected; if not set, anyone who reaches peer.listeners can connect as a node."},
	{Name: "peer.secret.accepted", Type: Password, Null: true, Enforced: true,
		Doc: "Second secret that other nodes may connect with, while peer.secret is introduced or rotated."},
	{Name: "peer.secret.required", Type: Boolean, Default: "true", Enforced: true,
		Doc: "Whether a node with a peer.secret refuses nodes without one; false only while the secret is introduced."},
	{Name: "peer.security.protocol.mixed", Type: Boolean, Default: "false", Enforced: true,
		Doc: "Whether peer.listeners accepts both TLS and plaintext, while peer.security.protocol is changed."},
	{Name: "native.clients.enable", Type: Boolean, Default: "true", Enforced: true,
		Doc: "Whether native Go clients may use the Kafka listeners, where they authenticate like Kafka clients."},
	{Name: "peer.join", Type: List, Default: "", Valid: addresses, Enforced: true,
		Doc: "The peer.listeners addresses of any cluster nodes, as host:port separated by commas; a node with empty directories joins the cluster it finds there; afterwards they are used only for discovery."},
	{Name: "peer.bootstrap.expect", Type: Int, Default: "0", Valid: atLeast(0), Enforced: true,
		Doc: "Number of nodes with empty directories that must discover each other (peer.join) to bootstrap a cluster; 0 only joins an existing cluster."},
}
