package group

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/consumer"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/internal/tasks"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/share"
	"github.com/troupe-broker/troupe/partition"
)

// kind tells the coordinators of the two internal topics apart.
type kind uint8

const (
	groups kind = iota
	transactions
	kinds
)

func (k kind) topic() string {
	if k == groups {
		return protocol.OffsetsTopic
	}
	return protocol.TransactionsTopic
}

// Config is what the coordinators of a node need of the rest of it.
type Config struct {
	Node         protocol.NodeID
	Table        *partition.Table
	Images       *cluster.Images
	Directory    *Directory
	Controller   func() actors.PID
	ProducerIDs  actors.PID    // see cluster.Images.ProducerIDs
	Reader       actors.PID    // see partition.NewReader
	Metrics      *Metrics      // may be nil
	Incidents    incident.Sink // takes why groups share their partitions anew; may be nil
	LargeBatches record.Turns  // held while a batch is unpacked that takes much memory; may be nil

	Admission partition.Admission // validates the schemas of dead letters
	// Reach is a router of another node, by protocol.PartitionsRouter or CoordinatorsRouter: the zero PID while there is no link to it. Any
	// goroutine, without blocking. Nil: there are no other nodes.
	Reach func(node protocol.NodeID, router string) actors.PID
}

// place is what all shards of a node share.
type place struct {
	Config
	host       actors.PID // set once, when the Host starts
	population population
}

// settings are the broker's as they are now; read for every use, as dynamic ones may change.
func (p *place) settings() *config.Broker { return p.Images.Broker() }

// Classic implements whole.Settings.
func (p *place) Classic() classic.Config {
	b := p.settings()
	return classic.Config{
		MinSession: b.Duration("group.min.session.timeout.ms"), MaxSession: b.Duration("group.max.session.timeout.ms"),
		InitialDelay: b.Duration("group.initial.rebalance.delay.ms"), MaxSize: int(b.Int("group.max.size")),
	}
}

// maxSize is how many members a group may have in which each has records of its own: one that joins or leaves can have one written for all.
func (p *place) maxSize(setting, groupID string) int {
	return min(int(p.settings().Int(setting)), step.RepeatsMax(groupID))
}

// Consumer implements whole.Settings.
func (p *place) Consumer(groupID string) consumer.Config {
	b := p.settings()
	own := config.ResolveGroup(b, p.Images.Load().GroupConfig(groupID))
	return consumer.Config{
		SessionTimeout: own.ConsumerSession, HeartbeatInterval: own.ConsumerHeartbeat,
		MaxSize: p.maxSize("group.consumer.max.size", groupID), Assignors: b.List("group.consumer.assignors"),
		RegexRefresh: b.Duration("group.consumer.regex.refresh.interval.ms"), NoClassic: p.migrates("disabled"), Rights: b.Rights,
	}
}

// Share implements whole.Settings.
func (p *place) Share(groupID string) share.Config {
	own := config.ResolveGroup(p.settings(), p.Images.Load().GroupConfig(groupID))
	return share.Config{SessionTimeout: own.ShareSession, HeartbeatInterval: own.ShareHeartbeat, MaxSize: p.maxSize("group.share.max.size", groupID)}
}

// Tasks implements whole.Settings.
func (p *place) Tasks(groupID string) tasks.Config {
	own := config.ResolveGroup(p.settings(), p.Images.Load().GroupConfig(groupID))
	return tasks.Config{
		SessionTimeout: own.StreamsSession, HeartbeatInterval: own.StreamsHeartbeat, InitialDelay: own.StreamsInitialDelay, AssignmentInterval: own.StreamsAssignmentInterval,
		OffsetInterval: own.StreamsOffsetInterval, AcceptableLag: own.StreamsAcceptableLag, Standbys: int(own.StreamsStandbys), Warmups: int(own.StreamsWarmups),
		MaxSize: p.maxSize("group.streams.max.size", groupID),
	}
}

// Offsets implements whole.Settings.
func (p *place) Offsets() offsets.Config {
	return offsets.Config{MetadataMax: int(p.settings().Int("offset.metadata.max.bytes")), SizeMax: commitSizeMax}
}

// OffsetsRetention implements whole.Settings.
func (p *place) OffsetsRetention() time.Duration {
	return p.settings().Duration("offsets.retention.minutes")
}

// Upgrades implements whole.Settings.
func (p *place) Upgrades() bool { return p.migrates("upgrade") || p.migrates("bidirectional") }

// Downgrades implements whole.Settings.
func (p *place) Downgrades() bool { return p.migrates("downgrade") || p.migrates("bidirectional") }

func (p *place) migrates(policy string) bool {
	return strings.EqualFold(p.settings().String("group.consumer.migration.policy"), policy)
}

// appendWait is how long an append may take until its fate counts as unknown. Source: offsets.commit.timeout.ms, and for transactions
// the same, where Kafka has the request.timeout.ms of nobody in particular.
func (p *place) appendWait() time.Duration { return p.settings().Duration("offsets.commit.timeout.ms") }
