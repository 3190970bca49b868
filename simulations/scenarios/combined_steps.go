package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// play takes random steps. Few random sequences leave a majority of stale nodes behind, so most seeds steer there and
// take random steps before, between and after.
func (c *combined) play() {
	c.breakRequests()
	c.randomSteps(3)
	if c.draw.Chance(0.7) {
		c.startStaleNodesFirst()
	} else if c.draw.Chance(0.3) {
		c.loseLastInSyncReplica()
	}
	c.randomSteps(4)
}

func (c *combined) randomSteps(most int) {
	steps := []func(){
		c.useClients, c.useClients, c.createTopic, c.reassign, c.reassign, c.wait, c.wait, c.electUnclean, c.removeNode,
		c.crashDuringWrite, c.startStopped, c.restartAll, c.reconnect,
		func() { c.replaceDisk(c.anyNode()) }, c.fillDisk,
		func() { c.isolate(c.anyNode()) }, func() { c.stopNode(c.anyNode()) }, func() { c.start(c.anyNode()) },
		func() { c.takeSnapshot(c.anyNode()) }, func() { c.restoreSnapshot(c.anyNode()) },
	}
	if c.bucket != nil {
		steps = append(steps, c.breakStore, c.breakStore)
	}
	for range c.draw.IntN(most + 1) {
		steps[c.draw.IntN(len(steps))]()
		c.check()
	}
}

// startStaleNodesFirst restores nodes from snapshots, and starts them with a node that missed the last changes.
func (c *combined) startStaleNodesFirst() {
	nodes := c.shuffled(c.nodes)
	lagging, restored := nodes[0], nodes[1:2+c.draw.IntN(4)/3]
	for _, n := range restored {
		c.takeSnapshot(n)
	}
	if c.draw.Chance(0.2) {
		c.isolate(lagging)
	} else {
		c.stopNode(lagging)
	}
	if c.draw.Chance(0.5) {
		c.reassign()
	}
	c.randomSteps(2)
	c.useClients()
	for _, n := range c.shuffled(nodes[1:]) {
		c.stopNode(n)
	}
	for _, n := range restored {
		c.restoreSnapshot(n)
	}
	c.reconnect()
	for i, n := range nodes {
		if i <= len(restored) || i < len(nodes)-1 && c.draw.Chance(0.5) {
			c.start(n)
		}
	}
	for range 12 {
		c.restartExited()
		c.until(500*time.Millisecond, func() bool { return c.controller() != nil })
	}
	for _, step := range []func(){c.wait, c.useClients} {
		if c.draw.Chance(0.6) {
			step()
			c.check()
		}
	}
}

// loseLastInSyncReplica leaves only a stale replica of a topic that allows unclean elections.
func (c *combined) loseLastInSyncReplica() {
	nodes := c.shuffled(c.nodes)
	stale, last := nodes[0], nodes[1]
	c.createTopicOn([]int32{int32(last.id), int32(stale.id)},
		"unclean.leader.election.enable=true", "min.insync.replicas=1")
	c.stopNode(stale)
	c.wait()
	c.useClients()
	c.stopNode(last)
	c.start(stale)
	c.randomSteps(2)
	if c.draw.Chance(0.6) {
		c.replaceDisk(last)
	}
	c.wait()
}

func (c *combined) anyNode() *node { return c.nodes[c.draw.IntN(len(c.nodes))] }

func (c *combined) wait() {
	pause := c.draw.Duration(0, 4*time.Second).Round(time.Millisecond)
	c.note("wait %v", pause)
	c.sleep(pause)
	c.restartExited()
}

func (c *combined) stopNode(n *node) {
	delete(c.refused, n)
	if n.host.Process() != nil {
		c.stop(n)
	}
}

// startStopped starts the stopped nodes in any order, at times with clients and long pauses in between.
func (c *combined) startStopped() {
	for _, n := range c.shuffled(c.nodes) {
		if n.host.Process() != nil {
			continue
		}
		if c.any(func(n *node) bool { return n.life != nil }) && c.draw.Chance(0.2) {
			c.count("staggered starts")
			c.wait()
			c.useClients()
		}
		c.start(n)
	}
}

func (c *combined) restartAll() {
	for _, n := range c.shuffled(c.nodes) {
		c.stopNode(n)
	}
	c.startStopped()
}

func (c *combined) isolate(n *node) {
	c.note("isolate %d", n.id)
	for _, other := range c.nodes {
		c.world.Wire(n.host, other.host).Cut, c.world.Wire(other.host, n.host).Cut = other != n, other != n
	}
}

func (c *combined) reconnect() { (&nemesis{run: c.run}).mend() }

func (c *combined) takeSnapshot(n *node) {
	running := n.host.Process() != nil
	if running && c.draw.Chance(0.3) {
		c.stopNode(n)
		defer c.start(n)
	}
	c.note("snapshot %d", n.id)
	c.snapshots[n] = c.files(n, anyFile)
	for dir := range strings.SplitSeq(c.plan.LogDirs, ",") { // a log without records is an empty directory
		entries, _ := n.host.Disk.Inspect(".").ReadDir(dir[1:]) // a new disk has none
		for _, e := range entries {
			if e.IsDir {
				c.snapshots[n][dir[1:]+"/"+e.Name+"/"] = nil
			}
		}
	}
}

func (c *combined) restoreSnapshot(n *node) {
	if snapshot := c.snapshots[n]; snapshot != nil {
		c.count("disks restored")
		c.overwrite(n, "restore", snapshot)
	}
}

func (c *combined) replaceDisk(n *node) {
	if !c.wiped {
		c.wiped = true
		c.count("disks replaced")
		c.overwrite(n, "wipe", nil)
	}
}

// overwrite stops a node and replaces its files. The cluster is not to blame for records that were nowhere else.
func (c *combined) overwrite(n *node, verb string, files diskFiles) {
	c.stopNode(n)
	c.sleep(200 * time.Millisecond) // the other nodes flush what they have
	c.check()
	c.note("%s %d", verb, n.id)
	for name, b := range c.files(n, anyFile) {
		if strings.Contains(name, "set-aside/") {
			c.reported.addFrom(b)
		}
	}
	n.host.Disk.Capacity = 0
	c.restore(n, ".", files)
	left := c.onDisks(c.nodes)
	c.addUploaded(left)
	for _, r := range c.absent(left) {
		c.count("records destroyed by the operator")
		c.excused[r.serial] = true
	}
	for _, serial := range c.schemaIDs {
		c.excused[serial] = !left[serial]
	}
}

func (c *combined) fillDisk() {
	n := c.anyNode()
	c.note("fill %d", n.id)
	c.count("full disks")
	n.host.Disk.Capacity = max(n.host.Disk.Used()+c.draw.Between(0, 8<<10), 4096)
}

// request sends an admin request to the active controller, if there is one.
func (c *combined) request(req kmsg.Request) kmsg.Response { return c.call(c.controller(), req) }

func (c *combined) drawReplicas() (ids []int32) {
	for _, n := range c.shuffled(c.nodes)[:[]int{c.minISR, 2, 3, 3, 3, 3}[c.draw.IntN(6)]] {
		ids = append(ids, int32(n.id))
	}
	return ids
}

func (c *combined) createTopic() {
	replicas, settings := c.drawReplicas(), []string(nil)
	if c.draw.Chance(0.2) {
		settings = append(settings, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01")
	}
	if c.draw.Chance(0.1) {
		settings = append(settings, "unclean.leader.election.enable=true")
	}
	c.createTopicOn(replicas, settings...)
}

func (c *combined) createTopicOn(replicas []int32, settings ...string) {
	c.written++
	t := &trackedTopic{name: fmt.Sprint("topic-", c.written)}
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: -1, ReplicationFactor: -1}
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	if c.bucket != nil {
		settings = append(settings, tieredSettings...)
	}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	c.note("create %s on %v with %v", t.name, replicas, settings)
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	if r, ok := c.request(req).(*kmsg.CreateTopicsResponse); ok && r.Topics[0].ErrorCode == 0 {
		t.key.Topic = r.Topics[0].TopicID
		c.topics = append(c.topics, t)
	}
}

// reassign moves a partition or cancels its move, and mostly lets the move finish.
func (c *combined) reassign() {
	if len(c.topics) == 0 {
		return
	}
	t, replicas := c.topics[c.draw.IntN(len(c.topics))], c.drawReplicas()
	if c.draw.Chance(0.15) {
		replicas = nil
	}
	c.note("reassign %s to %v", t.name, replicas)
	c.until(3*time.Second, func() bool { return c.controller() != nil })
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis, req.Topics = 1000, []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: t.name, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
	}}
	c.request(req)
	if c.draw.Chance(0.7) {
		c.sleep(200 * time.Millisecond)
	}
}

func (c *combined) electUnclean() {
	for _, p := range c.leaderless() {
		c.note("elect %s", p.Topic)
		c.gaveUp = true
		req := &kmsg.ElectLeadersRequest{Version: 2, ElectionType: 1, TimeoutMillis: 1000}
		req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
		if r, ok := c.request(req).(*kmsg.ElectLeadersResponse); ok && len(r.Topics) > 0 &&
			r.Topics[0].Partitions[0].ErrorCode == 0 {
			c.count("unclean elections")
		}
	}
}

// removeNode unregisters a node. It may be started again later, with its disk.
func (c *combined) removeNode() {
	n := c.anyNode()
	c.stopNode(n)
	c.sleep(500 * time.Millisecond)
	c.note("remove %d", n.id)
	r, ok := c.request(&kmsg.UnregisterBrokerRequest{BrokerID: int32(n.id)}).(*kmsg.UnregisterBrokerResponse)
	if ok && r.ErrorCode == 0 {
		c.count("nodes removed")
	}
}

// useClients writes to every topic, at times as a new idempotent producer, and at times registers a schema.
func (c *combined) useClients() {
	c.note("write")
	c.until(2*time.Second, func() bool { return c.controller() != nil && len(c.leaderless()) == 0 })
	for _, t := range c.topics {
		producer := c.drawProducer()
		for range 1 + c.draw.IntN(4) {
			r, req := c.newRecord(t, producer)
			if c.send(c.anyLeader(t), t, r, req) != nil {
				break
			}
			if producer.Idempotent {
				producer.BaseSequence++
			}
		}
	}
	if c.draw.Chance(0.3) {
		c.registerSchema()
	}
}

// anyLeader returns a node that takes itself for the leader, or nil.
func (c *combined) anyLeader(t *trackedTopic) *node {
	nodes := c.shuffled(c.nodes)
	if i := slices.IndexFunc(nodes, func(n *node) bool { return n.leads(t.key) }); i >= 0 {
		return nodes[i]
	}
	return nil
}

func (c *combined) drawProducer() record.Options {
	if c.controller() == nil || c.draw.Chance(0.5) {
		return record.Options{}
	}
	r, ok := c.call(c.anyNode(), &kmsg.InitProducerIDRequest{Version: 2}).(*kmsg.InitProducerIDResponse)
	if !ok || r.ErrorCode != 0 {
		return record.Options{}
	}
	if c.producerIDs[r.ProducerID] {
		c.fail("producer ID %d was issued twice", r.ProducerID)
	}
	c.producerIDs[r.ProducerID] = true
	return record.Options{Idempotent: true, ProducerID: r.ProducerID, Epoch: r.ProducerEpoch}
}

func (c *combined) registerSchema() {
	n, done := c.controller(), false
	if n == nil {
		return
	}
	c.written++
	serial := c.written
	command := state.Command{Action: state.Register, Subject: fmt.Sprint("value-", serial)}
	command.Content.Text = fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, c.written)
	n.life.broker.Schemas().WriteAsync(command.Encode(), func(response []byte, err error) {
		done = true
		if v := state.DecodeResult(response).Registered; err == nil && v != nil {
			// Nothing can tell of an ID once the operator has overwritten every copy of it.
			if other, ok := c.schemaIDs[v.ID]; ok && !c.excused[other] {
				c.fail("schema ID %d was issued twice", v.ID)
			}
			c.schemaIDs[v.ID] = serial
		}
	})
	c.until(500*time.Millisecond, func() bool { return done })
}

// crashDuringWrite leaves a leader with a record that may not be committed.
func (c *combined) crashDuringWrite() {
	for _, t := range c.topics {
		if n := c.anyLeader(t); n != nil {
			c.note("crash %d during a write", n.id)
			power := c.draw.Chance(0.5)
			crash := c.world.After(c.draw.Exp(2*time.Millisecond), func() { n.crash(power) })
			_ = c.produce(n, t) // tracked only if it is acknowledged
			c.world.Cancel(crash)
			n.crash(power)
			return
		}
	}
}
