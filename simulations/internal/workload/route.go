package workload

import (
	"net"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// routes is what a client knows of the cluster: who leads which partition, from Metadata, and who coordinates what, from FindCoordinator.
// It is a hint, as for every client of Kafka: who it is wrong about says so, and then it is asked for again.
type routes struct {
	links        []*link // to the brokers met so far
	home         int     // index in Env.Brokers of the one that is asked what any can answer
	chosen       bool    // home is
	leaders      map[namedPartition]string
	coordinators map[coordinatorKey]string
	brokers      map[int32]string // all there are, by node id
	refreshing   bool             // Metadata is asked for
	finding      bool             // a coordinator is
}

type namedPartition struct {
	topic     string
	partition int32
}

// coordinatorKey is a group (kind 0) or a transactional id (kind 1).
type coordinatorKey struct {
	kind int8
	key  string
}

// route is the connection for a request; nil if it is not known or not there yet.
func (c *client) route(req kmsg.Request) *link {
	switch r := req.(type) {
	case *kmsg.ProduceRequest:
		return c.leader(r.Topics[0].Topic, r.Topics[0].Partitions[0].Partition)
	case *kmsg.FetchRequest:
		return c.leader(r.Topics[0].Topic, r.Topics[0].Partitions[0].Partition)
	case *kmsg.ListOffsetsRequest:
		return c.leader(r.Topics[0].Topic, r.Topics[0].Partitions[0].Partition)
	case *kmsg.DeleteRecordsRequest:
		return c.leader(r.Topics[0].Topic, r.Topics[0].Partitions[0].Partition)
	}
	if key, ok := coordinatorOf(req); ok {
		return c.coordinator(key)
	}
	return c.anyBroker() // changes of metadata, too: every broker passes them on (KIP-590)
}

// coordinatorOf tells whose coordinator a request is for, if it is for one.
func coordinatorOf(req kmsg.Request) (coordinatorKey, bool) {
	group := func(name string) (coordinatorKey, bool) { return coordinatorKey{0, name}, true }
	transaction := func(id string) (coordinatorKey, bool) { return coordinatorKey{1, id}, true }
	switch r := req.(type) {
	case *kmsg.OffsetCommitRequest:
		return group(r.Group)
	case *kmsg.OffsetFetchRequest:
		if len(r.Groups) > 0 {
			return group(r.Groups[0].Group)
		}
		return group(r.Group)
	case *kmsg.OffsetDeleteRequest:
		return group(r.Group)
	case *kmsg.DeleteGroupsRequest:
		return group(r.Groups[0])
	case *kmsg.JoinGroupRequest:
		return group(r.Group)
	case *kmsg.SyncGroupRequest:
		return group(r.Group)
	case *kmsg.HeartbeatRequest:
		return group(r.Group)
	case *kmsg.LeaveGroupRequest:
		return group(r.Group)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return group(r.Group)
	case *kmsg.ShareGroupHeartbeatRequest:
		return group(r.GroupID)
	case *kmsg.AlterShareGroupOffsetsRequest:
		return group(r.GroupID)
	case *kmsg.TxnOffsetCommitRequest:
		return group(r.Group)
	case *kmsg.InitProducerIDRequest:
		if r.TransactionalID != nil {
			return transaction(*r.TransactionalID)
		}
	case *kmsg.AddPartitionsToTxnRequest:
		return transaction(r.TransactionalID)
	case *kmsg.AddOffsetsToTxnRequest:
		return transaction(r.TransactionalID)
	case *kmsg.EndTxnRequest:
		return transaction(r.TransactionalID)
	}
	return coordinatorKey{}, false
}

// to is the connection to a broker; nil if there is none yet.
func (c *client) to(address string) *link {
	i := slices.IndexFunc(c.routes.links, func(l *link) bool { return l.address == address })
	if i < 0 {
		i = len(c.routes.links)
		c.routes.links = append(c.routes.links, &link{c: c, address: address})
	}
	if l := c.routes.links[i]; l.ready() {
		return l
	}
	return nil
}

// anyBroker is the connection for what every broker answers: one of those known from the beginning, until it is lost.
func (c *client) anyBroker() *link {
	brokers := c.stage.env.Brokers()
	if !c.routes.chosen {
		c.routes.chosen = true
		if len(brokers) > 1 {
			c.routes.home = c.rng.IntN(len(brokers))
		}
	}
	return c.to(brokers[c.routes.home%len(brokers)])
}

// lost says that a broker cannot be reached, or hung up: what it did others may do now.
func (c *client) lost(l *link) {
	r := &c.routes
	if brokers := c.stage.env.Brokers(); brokers[r.home%len(brokers)] == l.address {
		r.home++
	}
	for key, address := range r.coordinators {
		if address == l.address {
			delete(r.coordinators, key)
		}
	}
	for key, address := range r.leaders {
		if address == l.address {
			delete(r.leaders, key)
		}
	}
}

// heed learns from an error that somebody else should have been asked.
func (c *client) heed(code protocol.Code) {
	switch code {
	case protocol.NotLeaderOrFollower, protocol.FencedLeaderEpoch, protocol.LeaderNotAvailable, protocol.KafkaStorageError:
		c.refresh()
	case protocol.NotCoordinator, protocol.CoordinatorNotAvailable:
		clear(c.routes.coordinators)
	}
}

// leader is the connection to the leader of a partition. A partition of which Metadata knows no leader, since it is offline, deleted or too
// new, is asked for at any broker, which says what is the matter.
func (c *client) leader(topic string, partition int32) *link {
	at := namedPartition{topic, partition}
	address, asked := c.routes.leaders[at]
	switch {
	case !asked:
		if c.refresh() {
			c.routes.leaders[at] = ""
		}
		return nil
	case address != "":
		return c.to(address)
	case c.routes.refreshing:
		return nil
	}
	return c.anyBroker()
}

// refresh asks for the leaders of all partitions, unless that is under way; false if nobody can be asked.
func (c *client) refresh() bool {
	l := c.anyBroker()
	if c.routes.refreshing || l == nil {
		return c.routes.refreshing
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Version = c.version(req, 1)
	c.routes.refreshing = true
	l.call(req, func(r kmsg.Response, err error) {
		c.routes.refreshing = false
		if err == nil {
			c.learnLeaders(r.(*kmsg.MetadataResponse))
		}
	})
	return true
}

// learnLeaders takes what Metadata says. What it does not say any more stays: to see what becomes of requests for it.
func (c *client) learnLeaders(r *kmsg.MetadataResponse) {
	brokers := map[int32]string{}
	for _, b := range r.Brokers {
		brokers[b.NodeID] = addressOf(b.Host, b.Port)
	}
	c.routes.brokers = brokers
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if address := brokers[p.Leader]; address != "" && t.Topic != nil {
				c.routes.leaders[namedPartition{*t.Topic, p.Partition}] = address
			}
		}
	}
}

func addressOf(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// coordinator is the connection to a coordinator.
func (c *client) coordinator(key coordinatorKey) *link {
	if address := c.routes.coordinators[key]; address != "" {
		return c.to(address)
	}
	if l := c.anyBroker(); l != nil && !c.routes.finding {
		c.routes.finding = true
		l.call(c.findRequest(key), func(r kmsg.Response, err error) {
			c.routes.finding = false
			if err == nil {
				c.found(key, r.(*kmsg.FindCoordinatorResponse))
			}
		})
	}
	return nil
}

func (c *client) findRequest(key coordinatorKey) *kmsg.FindCoordinatorRequest {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version = min(int16(1+c.rng.IntN(3)), c.version(req, 1))
	req.CoordinatorType, req.CoordinatorKey = key.kind, key.key
	return req
}

// found takes an answer of FindCoordinator; false if it names none.
func (c *client) found(key coordinatorKey, r *kmsg.FindCoordinatorResponse) bool {
	c.stage.saw("FindCoordinator", r.ErrorCode)
	if r.ErrorCode != 0 {
		return false
	}
	c.routes.coordinators[key] = addressOf(r.Host, r.Port)
	return true
}
