// Package troupetest runs a whole cluster inside a Go test: real nodes on temporary directories, with ports of their own, that end with the test.
//
//	func TestOrdersSurviveABroker(t *testing.T) {
//		cluster := troupetest.Start(t, troupetest.Nodes(3))
//		cluster.CreateTopic("orders", 6)
//		shop := dial(t, cluster, kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("orders"))
//		place(t, shop, "tea")
//		cluster.Kill(cluster.Leader("orders", 0))
//		place(t, shop, "coffee")
//		expect(t, shop, "tea", "coffee")
//	}
//
// Restart brings a node back with its data, Stop ends one in good order, and any Kafka client finds the brokers by Bootstrap. With InMemory it needs
// neither ports nor a disk, and runs on the clock of testing/synctest.
//
// SchemaRegistry returns the URL of a schema registry on the same nodes.
//
// Nodes are those of the binary (cmd/node), with settings for tests: records are acknowledged from the page cache, which a killed node does not
// lose, groups do not wait for more members, and there is no HTTP. Set changes any of them. From three nodes on any one may be missing; of two, the
// second.
//
// It is under simulations because it imports cmd/node, which the broker's other layers must not import.
//
// Kill is the end of a process as far as others can see: see node.Kill. What it cannot show is a loss of power; for that there is the simulator
// (simulations/sim).
package troupetest
