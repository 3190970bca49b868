package api

import (
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/internal/activity"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

// Config is what the handlers of a node need of the rest of it. All fields but LogDirs, Coordinators, LoginFailures, Usage, Incidents, Telemetry, Loggers and
// Logger must be set.
type Config struct {
	// LargeBatches lets the connections take turns at what one at a time may unpack; see record.Unpacking.Large. Nil: no turns.
	LargeBatches record.Turns
	// Admission validates the schemas of produced records.
	Admission partition.Admission

	NodeID     protocol.NodeID
	System     *actors.System
	Clock      env.Clock
	Rand       env.Rand
	Table      *partition.Table
	Images     Images
	Controller func() actors.PID // where the controller is now; may be the zero PID while nobody knows
	Settings   func() *Settings  // as of now; called once a request
	// AwaitSuccessors calls done once, soon and on any thread, when others lead what the Lost nodes of the image led, or do not for too long; nil if nobody is ever Lost.
	AwaitSuccessors func(done func())
	// Isolation redirects clients while this broker is isolated from the controller. It may be nil.
	Isolation Isolation
	// Outdated reports that a hung disk keeps this broker from applying metadata. It may be nil.
	Outdated func() bool
	// Stalled reports that a disk hangs, so that the broker may be Outdated at any moment. It may be nil.
	Stalled func() bool
	// Provided are the references that config providers resolved in Static.
	Provided []config.Provided
	// Static are the settings of server.properties and the command line, sorted by key.
	Static  []protocol.ConfigEntry
	LogDirs []LogDir
	// FetchSlots bounds the fetch sessions of the node.
	FetchSlots FetchSlots
	// LoginFailures slows down who guesses passwords; nil: nobody is.
	LoginFailures LoginFailures
	// Tokens are the delegation tokens that clients can get and log in with; nil: there are none.
	Tokens *sasl.Tokens
	// Usage counts what clients use of their quotas; nil: these bound nobody.
	Usage Usage
	// Incidents remember what went wrong for clients; nil: nobody does.
	Incidents Incidents
	// LoadReports returns a new map with the gossiped load of the brokers; nil: none is known.
	LoadReports func() map[protocol.NodeID]placement.Report
	// Partitions is the host of this node's.
	Partitions actors.PID
	// Remote is the node's tiered storage; nil without an object store.
	Remote *partition.RemoteStorage
	// Backups may be nil: requests about them are then ignored, as by Apache Kafka.
	Backups backup.Operations
	// Tables returns the Iceberg tables of the topics whose partition 0 the node leads. It may be nil.
	Tables func() []protocol.TableStatus
	// TableNamespace is iceberg.namespace.
	TableNamespace string
	// BrokenLogins describes, for any principal, the listeners and mechanisms that no client can use. It may be nil.
	BrokenLogins func() []string
	// IgnoredGroups names the OAuth listeners on which DENY rules of groups have no effect. It may be nil.
	IgnoredGroups func() []string
	// Conditions calls done once, soon and on any thread, with the conditions that hold on the node. It may be nil.
	Conditions func(done func([]condition.Found))
	// ProducerIDs is the allocator made by cluster.Images.ProducerIDs.
	ProducerIDs actors.PID
	// Coordinators finds those of groups and transactions; without it every group and transaction is COORDINATOR_NOT_AVAILABLE.
	Coordinators Coordinators
	// Telemetry takes what clients measure; nil: nobody does, and clients are not asked.
	Telemetry Telemetry
	// Loggers have levels that can be set; nil: there are none.
	Loggers Loggers
	Logger  *slog.Logger
	// Audit takes what clients ask to change, what they are refused, and their logins; nil: there is no trail.
	Audit audit.Sink
	// Traces takes those of the requests that Settings.Tracing names, on any thread, and does not block; nil: none is traced.
	Traces func(*Trace)
}

// Images holds the newest metadata image.
type Images interface{ Load() *image.Image }

// Address is where clients reach a broker.
type Address struct {
	Host string
	Port int32
}

// LogDir is one directory of log.dirs.
type LogDir struct {
	Path string // as partition.Handle.Dir names it
	// Space tells the bytes available to us and those of the whole file system.
	Space func() (available, total int64, err error)
}

// Settings are the broker settings that the handlers read, under Kafka's names.
type Settings struct {
	AutoCreateTopicsEnable bool
	FetchMaxBytes          int32 // fetch.max.bytes
	RackAware              bool  // consumers are sent to replicas in their rack (replica.selector.class)
	// Rights hold clients to the ACLs of the image; nil: there is no authorizer, and everybody may do everything.
	Rights                       *acl.Policy
	MaxRequestPartitionSizeLimit int32 // max.request.partition.size.limit, of DescribeTopicPartitions
	// Advertised is what clients are told to reach this node by, per listener name. A listener that is not named here answers with
	// the address the client itself used, and one with port 0 with its port.
	Advertised map[string]Address
	Tracing    Tracing
	// RemoteListOffsetsTimeout is remote.list.offsets.request.timeout.ms.
	RemoteListOffsetsTimeout time.Duration
}

// FetchSlots bounds the incremental fetch sessions of a node (max.incremental.fetch.session.cache.slots). Safe on any goroutine.
type FetchSlots interface {
	// Take claims a slot and gives it an id above zero, evicting a session that was not used for long if there is none left; false
	// if there is none to evict. evicted is called on any thread, later, if the slot is taken away.
	Take(now time.Duration, random uint64, evicted func()) (id int32, ok bool)
	// Use says that the session is in use.
	Use(id int32, now time.Duration)
	// Give returns a slot; one that was evicted is not given back.
	Give(id int32)
}

// fairFetchSlots are FetchSlots that keep one client from having them all.
type fairFetchSlots interface {
	TakeFor(clientID string, now time.Duration, random uint64, evicted func()) (id int32, ok bool)
}

// LoginFailures counts failed logins by network. Safe on any goroutine; now is on the monotonic clock.
type LoginFailures interface {
	// Add counts a failure and returns how long its answer has to wait.
	Add(peer netip.Addr, now time.Duration) time.Duration
	// TooMany reports whether a network has failed so often lately that it may not try now.
	TooMany(peer netip.Addr, now time.Duration) bool
}

// noFailures is a node that nobody guesses at.
type noFailures struct{}

func (noFailures) Add(netip.Addr, time.Duration) time.Duration { return 0 }
func (noFailures) TooMany(netip.Addr, time.Duration) bool      { return false }

// Server is what the connections of a node share.
type Server struct {
	Config
	Metrics Metrics
	table   table
	conns   atomic.Uint64 // that there ever were
	churn   churn

	samples  atomic.Int32             // actor listings in flight
	recorder atomic.Pointer[recorder] // nil without RecordHistory

	activities activity.Log
}

// NewServer makes a server.
func NewServer(c Config) *Server {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Coordinators == nil {
		c.Coordinators = noCoordinators{}
	}
	if c.LoginFailures == nil {
		c.LoginFailures = noFailures{}
	}
	return &Server{Config: c, table: newTable()}
}

// NameOf is Kafka's name of an API key, for messages to people.
func NameOf(key int16) string {
	switch {
	case kmsg.RequestForKey(key) == nil:
		return "unknown API key " + strconv.Itoa(int(key))
	case key == keyReassign:
		return "AlterPartitionReassignments" // kmsg has another name
	}
	return kmsg.NameForKey(key)
}

// Refusal says why a request of the key at an unserved version is not answered, for people.
func (s *Server) Refusal(key int16) string {
	if row := s.Row(key); row != nil {
		return "versions " + strconv.Itoa(int(row.Min)) + " to " + strconv.Itoa(int(row.Max)) + " are supported"
	}
	if why := skipped[key]; why != "" {
		return "not supported: " + why
	}
	return "unknown request type"
}

// address is where clients of the peer's listener reach a node; false if it has only other listeners, whose addresses are not for them.
// Source: KRaftMetadataCache.getAliveBrokerNodes.
func (s *Server) address(peer Peer, n *image.Node) (Address, bool) {
	if n.ID == s.NodeID {
		return s.ownAddress(peer), true
	}
	if l, ok := config.AdvertisedAs(s.Images.Load().BrokerConfig(n.ID), peer.Listener); ok {
		return Address{l.Host, int32(l.Port)}, true
	}
	l, ok := n.Listener(peer.Listener)
	return Address{l.Host, int32(l.Port)}, ok || len(n.Listeners) == 0
}

// hidden reports that a node has no address for the peer.
func (s *Server) hidden(peer Peer, img *image.Image, id protocol.NodeID) bool {
	n, ok := img.Node(id)
	if !ok {
		return false
	}
	_, ok = s.address(peer, n)
	return !ok
}

// controllerFor is the node to which the peer is to send what is for the controller: this one passes it on if that cannot be reached.
func (s *Server) controllerFor(peer Peer, img *image.Image) int32 {
	if s.hidden(peer, img, img.ControllerID) {
		return int32(s.NodeID)
	}
	return int32(img.ControllerID)
}

// ownAddress is where the peer reaches this node: as configured, or the way it came.
func (s *Server) ownAddress(peer Peer) Address {
	a, ok := s.Settings().Advertised[peer.Listener]
	if !ok {
		a.Host = peer.Local.Addr().Unmap().WithZone("").String()
	}
	if a.Port == 0 {
		a.Port = int32(peer.Local.Port())
	}
	return a
}

// dirOf is the index of the log directory that holds a partition, -1 if it is none of them.
func (s *Server) dirOf(h *partition.Handle) int {
	return slices.IndexFunc(s.LogDirs, func(d LogDir) bool { return d.Path == h.Dir })
}

// hintOf is what this node knows of a leader, for a client that came to the wrong one. A replica here that ceased to lead knows it before the image does.
func hintOf(img *image.Image, p *image.Partition, h *partition.Handle) leaderHint {
	leader, epoch := img.Leader(p), p.LeaderEpoch
	if h != nil {
		if v := h.View(); v.Err == protocol.None && !v.Leader && v.LeaderEpoch > epoch {
			leader, epoch = v.LeaderID, v.LeaderEpoch
		}
	}
	return leaderHint{leader != protocol.NoNode, leader, epoch}
}

// hint is hintOf the partition as of now.
func (s *Server) hint(tp protocol.TopicPartition) leaderHint {
	img := s.Images.Load()
	if t, ok := img.TopicByID(tp.Topic); ok {
		if p, ok := t.Partition(tp.Partition); ok {
			return hintOf(img, p, s.Table.Get(tp))
		}
	}
	return leaderHint{}
}

// leaderOf finds the partition here, or says why it is not led here and who leads it.
func (s *Server) leaderOf(t *image.Topic, number int32) (*partition.Handle, leaderHint, protocol.Code) {
	p, ok := t.Partition(number)
	if !ok {
		return nil, leaderHint{}, protocol.UnknownTopicOrPartition
	}
	h := s.Table.Get(protocol.TopicPartition{Topic: t.ID, Partition: number})
	hint := hintOf(s.Images.Load(), p, h)
	if h == nil || p.Leader != s.NodeID && !h.View().Leader {
		return nil, hint, protocol.NotLeaderOrFollower
	}
	return h, hint, protocol.None
}

// followerOf finds the partition here if it is a follower in sync, for who may read from one.
func (s *Server) followerOf(t *image.Topic, number int32) (*partition.Handle, protocol.Code) {
	h := s.Table.Get(protocol.TopicPartition{Topic: t.ID, Partition: number})
	if h == nil || !h.View().InSync {
		return nil, protocol.NotLeaderOrFollower
	}
	return h, protocol.None
}

// addBroker appends the address of a node to those a response names, once.
func (s *Server) addBroker(peer Peer, brokers []brokerAddress, id protocol.NodeID) []brokerAddress {
	for _, b := range brokers {
		if b.node == id {
			return brokers
		}
	}
	n, ok := s.Images.Load().Node(id)
	if !ok {
		return brokers
	}
	a, ok := s.address(peer, n)
	if !ok {
		return brokers
	}
	return append(brokers, brokerAddress{id, a.Host, a.Port, n.Rack})
}

// validTopicName reports whether a topic may have the name. Source: org.apache.kafka.common.internals.Topic.validate.
func validTopicName(name string) bool { return !controller.CheckTopicName(name).Failed() }

// viewString is b as a string without copying it; valid while b is and nobody writes to it.
func viewString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// quoted is text of a client's, fit for a log.
func quoted(s string) string { return strconv.Quote(s) }
