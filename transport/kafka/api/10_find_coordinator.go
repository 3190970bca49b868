package api

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// FindCoordinator: v0-6. Which broker coordinates a group or a transactional id.
//
// Behaviour:
//   - The internal topic is made if it is missing, and the coordinator has loaded when it is named: Kafka answers
//     COORDINATOR_NOT_AVAILABLE first, and the requests that follow may meet a coordinator that still loads; some clients do not retry.
//   - While the broker that coordinates is fenced that is COORDINATOR_NOT_AVAILABLE, at once.
//   - If it was just lost, the answer waits for who coordinates next, as that of Metadata does.
//   - The broker is named by the address Metadata names it by.
//   - Any number of keys is answered at once: one question for each partition of the internal topic, however many keys are in it.
//
// Version history:
//   - v1: transactional ids (KIP-98); v3: flexible; v4: many keys (KIP-699); v5: TRANSACTION_ABORTABLE (KIP-890)
//   - v6: share partitions (KIP-932)
//
// Skipped: the coordinators of share partitions, which no client asks for: COORDINATOR_NOT_AVAILABLE.
//
// Source: KafkaApis.handleFindCoordinatorRequest, FindCoordinatorResponse.

const (
	findCoordinatorSinceKeys  = 4
	findCoordinatorSinceShare = 6

	coordinatorGroup       = 0
	coordinatorTransaction = 1
	coordinatorShare       = 2

	// coordinatorWait is how long a client waits for the internal topic to be made and its partition to be loaded.
	coordinatorWait = 15 * time.Second
)

func handleFindCoordinator(c *Call) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	if !c.read(req) {
		return
	}
	keys := req.CoordinatorKeys
	if c.Version < findCoordinatorSinceKeys {
		keys = []string{req.CoordinatorKey}
	}
	found := make([]kmsg.FindCoordinatorResponseCoordinator, len(keys))
	all := &join{left: len(keys) + 1, done: func() { c.coordinatorsFound(found) }}
	rows := make([]int, len(keys))
	for i := range keys {
		rows[i] = i
	}
	c.findCoordinators(req.CoordinatorType, keys, rows, func(i int, id protocol.NodeID, code protocol.Code) {
		found[i] = c.coordinatorRow(keys[i], id, code)
		if req.CoordinatorType < coordinatorGroup || req.CoordinatorType > coordinatorShare {
			found[i].ErrorMessage = textOrNull(code.Text())
		}
		all.one()
	})
	all.one()
}

// findCoordinators calls done once for each of the rows of keys, now or later, under the session's lock. There may be hundreds of
// thousands, as when somebody describes all groups of a cluster, and few coordinators: those of one partition are asked about together. As
// long as the internal topic is missing nobody knows which are, and the first makes it for all.
func (c *Call) findCoordinators(kind int8, keys []string, rows []int, done func(int, protocol.NodeID, protocol.Code)) {
	partition := c.Conn.Coordinators.GroupPartition
	if kind == coordinatorTransaction {
		partition = c.Conn.Coordinators.TransactionPartition
	}
	together := map[int32][]int{}
	var order []int32
	for _, i := range rows {
		if code := c.checkCoordinatorKey(kind, keys[i]); code != protocol.None {
			done(i, protocol.NoNode, code)
			continue
		}
		at, _ := partition(keys[i]) // -1 while there is none
		if together[at] == nil {
			order = append(order, at)
		}
		together[at] = append(together[at], i)
	}
	for _, at := range order {
		same := together[at]
		c.findCoordinator(kind, keys[same[0]], func(id protocol.NodeID, code protocol.Code) {
			done(same[0], id, code)
			if rest := same[1:]; at < 0 && code == protocol.None {
				c.findCoordinators(kind, keys, rest, done)
			} else {
				for _, i := range rest {
					done(i, id, code)
				}
			}
		})
	}
}

// checkCoordinatorKey says why nobody coordinates the key.
func (c *Call) checkCoordinatorKey(kind int8, key string) protocol.Code {
	switch {
	case kind == coordinatorShare && c.deniedCluster(protocol.ACLClusterAction).Failed():
		return protocol.ClusterAuthorizationFailed
	case kind == coordinatorShare && c.Version >= findCoordinatorSinceShare && sharePartition(key):
		return protocol.CoordinatorNotAvailable
	case kind != coordinatorGroup && kind != coordinatorTransaction:
		return protocol.InvalidRequest
	case kind == coordinatorGroup:
		return c.denied(protocol.ACLDescribe, protocol.ACLGroup, key)
	}
	return c.denied(protocol.ACLDescribe, protocol.ACLTransaction, key)
}

func (c *Call) coordinatorsFound(found []kmsg.FindCoordinatorResponseCoordinator) {
	out := kmsg.NewPtrFindCoordinatorResponse()
	if c.Version >= findCoordinatorSinceKeys {
		out.Coordinators = found
		c.reply(out)
		return
	}
	f := &found[0]
	out.ErrorCode, out.NodeID, out.Host, out.Port = f.ErrorCode, f.NodeID, f.Host, f.Port
	message := protocol.Code(f.ErrorCode).Text() // "NONE" if there is none, as in Kafka
	out.ErrorMessage = &message
	c.reply(out)
}

// findCoordinator calls done once, now or later, under the session's lock. kind is coordinatorGroup or coordinatorTransaction.
func (c *Call) findCoordinator(kind int8, key string, done func(protocol.NodeID, protocol.Code)) {
	find := c.Conn.Coordinators.EnsureGroup
	if kind == coordinatorTransaction {
		find = c.Conn.Coordinators.EnsureTransaction
	}
	wait := coordinatorWait
	if c.Conn.isolated() {
		wait, done = isolatedCoordinatorWait, c.redirectOnFailure(done)
	}
	conn, host := c.Conn, c.Conn.Host
	answer := func(id protocol.NodeID, code protocol.Code) { host.Post(func() { done(id, code) }) }
	find(key, wait, func(id protocol.NodeID, code protocol.Code) {
		if slices.Contains(conn.Images.Load().Lost, id) {
			conn.AwaitSuccessors(func() { find(key, wait, answer) })
		} else {
			answer(id, code)
		}
	})
}

// sharePartition reports whether the key names one: GROUP:TOPIC-ID:PARTITION. Source: SharePartitionKey.validate.
func sharePartition(key string) bool {
	parts := strings.Split(key, ":")
	if len(parts) < 3 {
		return false
	}
	id, err := base64.RawURLEncoding.DecodeString(parts[len(parts)-2])
	_, notNumber := strconv.ParseInt(parts[len(parts)-1], 10, 32)
	return err == nil && len(id) == len(protocol.TopicID{}) && notNumber == nil
}

func (c *Call) coordinatorRow(key string, id protocol.NodeID, code protocol.Code) kmsg.FindCoordinatorResponseCoordinator {
	row := kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1, ErrorMessage: new(string)}
	node, ok := c.Conn.Images.Load().Node(id)
	var a Address
	if ok {
		a, ok = c.Conn.address(c.Conn.Peer, node)
	}
	if code == protocol.None && !ok {
		code = protocol.CoordinatorNotAvailable
	}
	if row.ErrorCode = c.failed(code); code == protocol.None {
		row.NodeID, row.Host, row.Port = int32(id), a.Host, a.Port
	}
	return row
}
