// Package testkit gives tests loopback ports and polling, so that they can run beside each other on a busy machine,
// and in-memory connections that fail as sockets do.
//
// It imports nothing of troupe, so the tests of every layer can use it. Clusters are in simulations/troupetest.
package testkit
