// Package replication holds the two actors that copy logs between brokers. The puller is the replica fetcher: it
// fetches for all followers on its broker. The feeder serves those fetches from the leaders' views, and sends their
// ISR changes to the controller. Replica actors, in package partition, use the messages exported here.
// Package window has their flow control.
package replication

import "github.com/troupe-broker/troupe/actors"

// control is embedded in the messages that a full mailbox must not refuse.
type control = actors.Unrefused
