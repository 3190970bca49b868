package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/raft"
)

const (
	// hostingMax bounds how long the local host may take for one change, the recovery of all logs at a start being the longest; after it the
	// node is taken to be broken.
	hostingMax = 6 * time.Hour
	// beginMax is how long an image waits for the partitions that begin here with it. After that it is in force without them: they answer
	// NOT_LEADER_OR_FOLLOWER until their logs are open, and one slow disk does not keep the node from what else was agreed.
	beginMax = 100 * time.Millisecond
	// changesMax bounds the changes in the hands of the host. What is committed beyond it becomes one change when there is room.
	changesMax = 100
)

// failedNamed bounds the partitions that one line of the log names.
const failedNamed = 5

// broker is what every node makes of what the cluster has agreed, whoever decided it: it folds what is committed into the image, has the local
// partition host carry it out, and then makes image and answers visible.
type broker struct {
	cfg *Config
	ctx *actors.Context

	image   *image.Image // everything committed
	handed  *image.Image // what the host was told last; nil before the first
	delta   image.Delta  // from handed to image
	answers []answer     // to what is decided, and not yet handed to the host
	changes []*change    // in the hands of the host, oldest first; at most changesMax
	shown   int          // of them are in force: only their answers wait

	published *image.Image   // nil before the first
	settings  *config.Broker // in it; nil before the first
	values    config.Values  // that they were made of
	unfit     []string       // keys of settings in it that have no effect here
	ready     bool           // the cluster has let this broker in
	applied   int64          // offset of the newest that is in force with everything it hosts here; -1 before the first
	leader    uint64         // member that leads raft, as far as this node knows; 0 is nobody

	logsStalled bool // a log directory is, so the host may never finish a change

	proposed []protocol.ConfigEntry // static settings that wait for the other nodes, as last logged
	rollback string                 // config.RollbackDetected, as last logged
}

// change is a step to a new image. It is in force when everything that ceases here with it has ceased, and what begins has begun or had its
// time; its answers leave when that and everything before it has begun.
type change struct {
	image   *image.Image
	delta   image.Delta
	answers []answer

	ceasing, beginning uint64 // requests that the host has not answered; 0 is none
	patience           actors.TimerID
	late               bool // beginMax has gone
}

// late says that a change has waited long enough for what begins.
type late struct{ *change }

// done are answers to what is in force here up to an offset. A controller that has other brokers waits for them too, at most until a time on the
// monotonic clock.
type done struct {
	offset  int64
	answers []answer
	until   time.Duration
}

// answer is a reply that waits until what it says is in force.
type answer struct {
	command actors.Command
	to      actors.PID
	msg     any
	events  []controller.Event // for the log
}

func newBroker(cfg *Config, ctx *actors.Context) *broker {
	return &broker{cfg: cfg, ctx: ctx, image: image.Empty(), applied: -1}
}

// commit takes the records of one committed entry, and the answers of the decider that wait for it.
func (b *broker) commit(index uint64, records []image.Record, answers []answer) error {
	folded, delta := b.image.Apply(int64(index), records)
	if b.image = folded; b.handed != nil { // before, everything is hosted
		b.delta.Merge(delta)
	}
	b.answers = append(b.answers, answers...)
	return b.belongs()
}

// restore takes a snapshot in the place of everything committed before.
func (b *broker) restore(index uint64, records []image.Record) error {
	b.image, _ = image.Empty().Apply(int64(index), records)
	if b.handed != nil {
		if !b.image.Includes(b.handed.Seen().Position) { // the next start registers, and so reports the rollback
			return fmt.Errorf("%w, or another voter's: the leader's snapshot lacks committed entries", raft.ErrLost)
		}
		b.delta = image.Difference(b.handed, b.image)
	}
	return b.belongs()
}

// belongs is the error if the metadata is not that of the node's cluster, or of a newer one than its build knows.
func (b *broker) belongs() error {
	if id := b.image.ClusterID; id != "" && id != b.cfg.ClusterID {
		return fmt.Errorf("the metadata log belongs to cluster %s, meta.properties says %s: %w",
			id, b.cfg.ClusterID, ErrClusterID)
	}
	if reason := b.image.TooOld(b.cfg.Level); reason != "" {
		return fmt.Errorf("%w: %s", ErrNotTaken, reason)
	}
	// A controller of this release upgrades the metadata before it registers a node.
	self, registered := b.image.Node(b.cfg.Node)
	if registered && self.Incarnation == b.cfg.Incarnation && b.image.Level() < image.LevelOldest {
		return fmt.Errorf("%w, and its controller runs an earlier release", ErrOldLevel)
	}
	return nil
}

// ledBy notes which member leads raft: its node is the controller. Images say so too.
func (b *broker) ledBy(member uint64) {
	b.leader = member
	if b.published != nil {
		b.cfg.Images.ledBy(b.controller())
	}
}

// controller is the node that decides; NoNode if there is none, or if it has not registered yet.
func (b *broker) controller() protocol.NodeID { return b.nodeOf(b.leader) }

// nodeOf is the node of a member of raft, NoNode if none is known.
func (b *broker) nodeOf(member uint64) protocol.NodeID {
	if member == MemberID(b.cfg.Directory) {
		return b.cfg.Node
	}
	for _, n := range b.image.Nodes() {
		if n.Member == member && member != 0 {
			return n.ID
		}
	}
	return protocol.NoNode
}

// publish hands the host what changed, shows what is in force, and returns the answers that wait for nothing more here. The first image waits until
// it is current: a node that was away must not show what it once knew.
func (b *broker) publish(current bool) (out []done) {
	switch {
	case b.handed == nil && !current:
		return nil
	case b.handed != b.image:
		if len(b.changes) < changesMax {
			b.handOver()
		}
	case len(b.changes) > 0:
		last := b.changes[len(b.changes)-1]
		last.answers, b.answers = append(last.answers, b.answers...), nil
	case len(b.answers) > 0:
		out, b.answers = append(out, done{offset: b.applied, answers: b.answers}), nil
	}
	for b.shown < len(b.changes) && b.inForce(b.changes[b.shown]) {
		b.shown++
		b.takeEffect(b.changes[b.shown-1])
	}
	for b.shown > 0 && b.changes[0].complete() {
		b.applied = b.changes[0].image.MetadataOffset
		out = append(out, done{offset: b.applied, answers: b.changes[0].answers})
		b.changes = b.changes[1:]
		b.shown--
	}
	b.mergeComplete()
	return out
}

func (c *change) complete() bool { return c.ceasing == 0 && c.beginning == 0 }

// mergeComplete joins each complete change to the incomplete one that it waits for. Otherwise one log on a hung disk
// would soon use up changesMax.
func (b *broker) mergeComplete() {
	for i := b.shown - 1; i > 0; i-- {
		if c, before := b.changes[i], b.changes[i-1]; c.complete() {
			before.image, before.answers = c.image, append(before.answers, c.answers...)
			b.changes = slices.Delete(b.changes, i, i+1)
			b.shown--
		}
	}
}

// handOver tells the host what the newest image changes here: what ceases apart from what begins, as only that is waited for without a bound.
func (b *broker) handOver() {
	next := &change{image: b.image, delta: b.delta, answers: b.answers}
	b.changes = append(b.changes, next)
	if b.handed == nil {
		hosts := everything(b.cfg.Node, b.cfg.Static, next.image)
		next.beginning = b.ctx.Request(b.cfg.Host, hosts, hostingMax)
	} else {
		hosts := hosting(b.cfg.Node, b.cfg.Static, b.handed, next.image, next.delta)
		if len(hosts.Drop)+len(hosts.Gone)+len(hosts.Moved) > 0 {
			ceasing := &protocol.HostPartitions{MetadataOffset: hosts.MetadataOffset, Drop: hosts.Drop, Gone: hosts.Gone, Moved: hosts.Moved}
			next.ceasing = b.ctx.Request(b.cfg.Host, ceasing, hostingMax)
		}
		if len(hosts.Host) > 0 {
			next.beginning = b.ctx.Request(b.cfg.Host, &protocol.HostPartitions{MetadataOffset: hosts.MetadataOffset, Host: hosts.Host}, hostingMax)
			next.patience = b.ctx.After(beginMax, late{next})
		}
	}
	b.handed, b.delta, b.answers = next.image, image.Delta{}, nil
}

// inForce reports whether a change is, if those before it are. Before the first image there are no clients, and everything is waited for.
// While a log directory is stalled, nothing is waited for: clients must learn who leads instead.
func (b *broker) inForce(c *change) bool {
	if b.logsStalled && b.published != nil {
		return true
	}
	return c.ceasing == 0 && (c.beginning == 0 || c.late && b.published != nil)
}

// hosted notes that the host has carried out a part of a change.
func (b *broker) hosted(m *protocol.PartitionsHosted) {
	i := slices.IndexFunc(b.changes, func(c *change) bool { return c.ceasing == m.ID || c.beginning == m.ID })
	invariant.Check(i >= 0, "the partition host answers %d, which is no change under way", m.ID)
	c := b.changes[i]
	b.reportFailed(m.Failed)
	for _, f := range m.Failed {
		if len(c.answers) == 0 || b.dispensable(f.Partition) {
			continue
		}
		for _, a := range c.answers {
			unusable(a.msg, f)
		}
	}
	if c.ceasing == m.ID {
		c.ceasing = 0
		return
	}
	c.beginning = 0
	b.ctx.Cancel(c.patience)
}

// reportFailed says in one line which partitions a change could not bring into service: a stop during a start, or a lost disk, fails all of them.
func (b *broker) reportFailed(failed []protocol.PartitionFault) {
	if len(failed) == 0 {
		return
	}
	var first []string
	for _, f := range failed[:min(len(failed), failedNamed)] {
		first = append(first, fmt.Sprintf("%v: %s: %s", f.Partition, f.Fault.Code.Name(), f.Fault.Reason))
	}
	b.ctx.Logger().Error("metadata applied, but some partitions are unavailable", slog.Int("partitions", len(failed)), slog.Any("first", first))
}

// dispensable reports whether a partition accepts acks=all without this node's replica.
func (b *broker) dispensable(tp protocol.TopicPartition) bool {
	t, p := b.image.Find(tp)
	if p == nil {
		return false
	}
	others := len(p.ISR)
	if slices.Contains(p.ISR, b.cfg.Node) {
		others--
	}
	settings := resolve(b.image, controller.Values(b.image, b.cfg.Node, b.cfg.Static), t)
	return others >= max(1, settings.MinISR(p.Replicas, p.Adding()))
}

// unusable makes the answer to CreateTopics and CreatePartitions say that a partition cannot be used. The topic is there all the same, as in
// Kafka, whose controller does not wait for the brokers' logs and so has nothing to say.
func unusable(answer any, f protocol.PartitionFault) {
	var rows []protocol.TopicResult
	switch m := answer.(type) {
	case *protocol.TopicsCreated:
		rows = m.Topics
	case *protocol.PartitionsCreated:
		rows = m.Topics
	}
	for i := range rows {
		if r := &rows[i]; r.ID == f.Partition.Topic && !r.Failed() {
			r.Fault = protocol.Fault{
				Code:   f.Fault.Code,
				Reason: fmt.Sprintf("the topic was changed, but its partition %d is unavailable: %s", f.Partition.Partition, f.Fault.Reason),
			}
		}
	}
}

// takeEffect publishes the image of a change.
func (b *broker) takeEffect(c *change) {
	b.published = c.image
	values := controller.Values(b.published, b.cfg.Node, b.cfg.Static)
	if b.settings == nil || !values.Equal(b.values) {
		settings, err := config.NewBroker(values)
		invariant.Check(err == nil, "the settings of broker %d that fit cannot be read: %v", b.cfg.Node, err)
		b.settings, b.values = settings, values
	}
	b.reportUnfit(values)
	b.reportProposed()
	b.reportRollback()
	b.cfg.Images.store(b.published.WithController(b.controller()), b.settings, c.delta)
	if self, _ := b.published.Node(b.cfg.Node); !b.ready && !self.Fenced && b.published.ExpectedNodes() == 0 {
		b.ready = true
		if b.cfg.Ready != nil {
			b.cfg.Ready()
		}
	}
}

// reportUnfit names the settings of the metadata that have no effect here, when there are others than before.
func (b *broker) reportUnfit(fitting config.Values) {
	var keys []string
	for _, e := range slices.Concat(b.published.DefaultBrokerConfig(), b.published.BrokerConfig(b.cfg.Node)) {
		if _, own := config.Find(fitting.Dynamic, e.Key); !own && !slices.Contains(fitting.Default, e) {
			keys = append(keys, e.Key)
		}
	}
	if len(keys) > 0 && !slices.Equal(keys, b.unfit) {
		b.ctx.Logger().Error("ignoring only the listed dynamic settings: their values are invalid or conflict with this broker's configuration", slog.Any("keys", keys))
	}
	b.unfit = keys
}

// reportProposed logs each static setting that starts or stops waiting for the other nodes.
func (b *broker) reportProposed() {
	proposed := b.published.ProposedConfig(b.cfg.Node)
	for _, e := range proposed {
		if agreed, _ := config.Find(b.published.AgreedConfig(), e.Key); !slices.Contains(b.proposed, e) {
			b.ctx.Logger().Warn("a setting keeps the cluster's value until all nodes have the new one",
				"key", e.Key, "cluster", agreed, "configured", e.Value,
				"next", "restart the other nodes with the new value, one at a time")
		}
	}
	for _, e := range b.proposed {
		if !slices.Contains(proposed, e) {
			b.ctx.Logger().Info("all nodes now agree on a setting", "key", e.Key, "value", e.Value)
		}
	}
	b.proposed = proposed
}

// reportRollback logs a metadata rollback once, on every node.
func (b *broker) reportRollback() {
	detected, _ := config.Find(b.published.DefaultBrokerConfig(), config.RollbackDetected)
	if detected != "" && detected != b.rollback {
		b.ctx.Logger().Error("committed metadata was rolled back; retention and compaction are suspended",
			"detected", detected, "next", "run troupe cluster health")
	}
	b.rollback = detected
}

// release lets answers go.
func (b *broker) release(out []done) {
	for _, d := range out {
		for _, a := range d.answers {
			for _, e := range a.events {
				b.ctx.Logger().LogAttrs(context.Background(), slog.LevelInfo, e.Text, e.Attrs...)
				if b.cfg.Audit != nil {
					b.cfg.Audit(audit.Entry{Time: b.ctx.Now(), Event: e.Text, Attrs: e.Attrs})
				}
			}
			b.ctx.Send(a.to, a.msg)
		}
	}
}

// stop answers those who wait for something to be in force. It is committed, but nobody will see that here.
func (b *broker) stop() {
	var waiting []answer
	for _, c := range b.changes {
		waiting = append(waiting, c.answers...)
	}
	waiting = append(waiting, b.answers...)
	for _, a := range waiting {
		refuse(b.ctx, a.command, actors.RefusedLost)
	}
	b.answers, b.changes, b.shown = nil, nil, 0
}
