package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/cmd/node/internal/health"
	"github.com/troupe-broker/troupe/cmd/node/internal/limits"
	"github.com/troupe-broker/troupe/cmd/node/internal/optional"
	"github.com/troupe-broker/troupe/cmd/node/internal/upgrade"
	"github.com/troupe-broker/troupe/group"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/transport/httpd"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/otlp"
	"github.com/troupe-broker/troupe/transport/peer"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// metadataFilesMax bounds the open files of the metadata log, which has few segments and one reader.
const metadataFilesMax = 16

// Config of a node.
type Config struct {
	// Settings as they are at start; dynamic ones come from the metadata.
	Settings *config.Broker
	Version  string
	Logger   *slog.Logger // nil: silence
	// Loggers are the levels of Logger; nil if nobody can change them.
	Loggers *Loggers
	// ExpectsUser says that FirstUser is going to be called: nobody is told to make one.
	ExpectsUser bool
	// Dispatcher runs the actors; nil is a pool of threads. The simulator has its own.
	Dispatcher actors.Dispatcher
	// Hints stand in the place of gossip, whatever they say; changed is to be called when that is something new. nil: a node with a Dispatcher hears
	// nothing, others gossip.
	Hints func(changed func()) membership.Hints
	// Publish gets each measured load in place of gossip, on any thread, and must not block. Without it a node with a
	// Dispatcher measures nothing.
	Publish func(membership.Load)
	// OnDeliver hears of every message before an actor gets it. It may be nil and must not block.
	OnDeliver func(to actors.PID, msg any)
	// Listen opens the ports for Kafka clients in the place of net.Listen; then nobody tries beforehand whether ports can be had. It may be nil.
	Listen func(network, address string) (net.Listener, error)
	// Services are HTTP APIs that Start serves beside the Kafka listeners.
	Services []Service
	// Descriptors is how many files and sockets the process may have open; 0: nobody counts them. Start asks the system.
	Descriptors int
	// Cluster is what FindCluster found, for directories that belong to none yet. Start looks for it unless it is given.
	Cluster Cluster
	// NewClusterID is the ID of the cluster if this node bootstraps one; empty: random.
	NewClusterID string
	// AdjustLog, JournalSize, SizeScale: see partition.HostConfig.
	AdjustLog   func(*protocol.LogConfig)
	JournalSize int64
	SizeScale   int64
	// OnFailure hears of every panic of an actor, OnDeadLetter of every lost message. They may be nil and must not block.
	OnFailure    func(actors.Failure)
	OnDeadLetter func(to actors.PID, msg any)
	// Ready is called once, on any thread, when clients can be served; Failed once, if the node cannot go on and must be stopped. They
	// may be nil and must not block.
	Ready  func()
	Failed func(error)
	// Schemas is the empty state of the schema registry. Without it the node cannot serve or write schemas.
	Schemas store.Machine
	// SchemaValidator is normally validate.New of transport/schemaregistry/validate, and needs Schemas. Without it,
	// topics that require schema validation accept no records.
	SchemaValidator func(*store.Store) partition.SchemaValidator
	// ObjectStore stands in for the store that remote.storage.url names, and AdjustRemote changes its limits. Both are
	// nil in a broker.
	ObjectStore  env.ObjectStore
	AdjustRemote func(*partition.RemoteLimits)
	// OpenStore stands in for the stores of other URLs, which have backups. It is nil in a broker.
	OpenStore func(url string) (env.ObjectStore, error)
	// Restore makes the node part of a restored cluster: it founds that, joins it or starts again in it, and fails in
	// any other. Only its URL is needed if the directories are in use; a series or point must then be the cluster's.
	Restore *protocol.Restore
	// Tables returns the status of the Iceberg tables that this node writes. It is called on any goroutine and must not
	// block. It is nil if the node has no table writer.
	Tables func() []protocol.TableStatus
	// Conditions returns the conditions of services that run beside the node, such as a Connect worker. It is called on
	// any goroutine, and may be nil.
	Conditions func(protocol.NodeID) []condition.Found

	upgrading bool // see cluster.Config.Upgrading
}

// Node is one broker.
type Node struct {
	config   Config
	settings *config.Broker
	env      env.Env
	log      *slog.Logger
	id       identity
	self     peer.Identity
	links    *links        // to other nodes; nil: there are none
	began    time.Duration // monotonic

	dirs        []*directory
	adopted     *directory // the one with storage.OriginName; nil if there is none
	intact      bool       // the logs hold all that they held
	metadata    *directory // of the metadata log; one of dirs, or behind them
	system      *actors.System
	table       *partition.Table
	images      *cluster.Images
	descriptors descriptors
	bounds      bounds
	host        actors.PID
	reader      actors.PID // of partitions, for native clients
	control     actors.PID // this node's member of the controller
	commands    actors.PID // who brings commands to the controller of the cluster
	groups      *group.Directory
	schemas     *store.Store
	tiered      optional.Tiered
	restores    optional.Restores
	backups     optional.Backups
	tables      optional.Tables
	gauges      group.Metrics // of groups and transactions
	incidents   kafka.Incidents
	told        *kafka.Telemetry
	fetchSlots  *kafka.FetchSlots
	limits      *limits.Meter
	audit       auditing
	flight      flight
	writers     writers
	loads       loads
	traces      *otlp.Exporter // nil: there is no tracing.endpoint
	logins      authenticator
	server      *api.Server
	metrics     *httpd.Metrics
	health      health.Monitor
	services    httpServices
	current     atomic.Pointer[resolved]

	joined atomic.Bool // the node has current metadata; it is ready unless the cluster is being restored
	ready  atomic.Bool
	failed atomic.Pointer[error] // why the node cannot go on

	applications applications
	certificates certificates
	overrides    *overrides
	unwatch      context.CancelFunc // of the certificates; nil before they are watched

	http    []net.Listener
	httpd   *httpd.Server // nil: none
	broken  chan error    // the first failure; buffered
	serving atomic.Bool   // Kafka listeners are open

	mu    sync.Mutex
	kafka []*kafka.Listener // guarded by mu while Start runs
}

// resolved are settings in force, as their users want them.
type resolved struct {
	broker  *config.Broker
	api     api.Settings
	cleaner partition.CleanerConfig
	// producerExpiry is producer.id.expiration.ms.
	producerExpiry time.Duration
	// leaderRate and followerRate are how much replicas are sent, and copy, that topics name: leader.replication.throttled.rate and the other.
	leaderRate, followerRate int64
	moveRate                 int64 // replica.move.rate
	futureRate               int64 // replica.alter.log.dirs.io.max.bytes.per.second
}

// Build opens and locks the directories and spawns the actors. It does not wait for them: Config.Ready says when they are ready, and
// Config.Failed that they will not be. On an error nothing is left open.
func Build(e env.Env, c Config) (*Node, error) {
	n := &Node{config: c, settings: c.Settings, env: e, log: c.Logger, began: e.Clock.Mono(), table: partition.NewTable(), images: cluster.NewImages(), broken: make(chan error, 1)}
	n.overrides = newOverrides()
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	n.descriptors = shareDescriptors(c.Descriptors, len(n.settings.LogDirs))
	n.bounds = n.newBounds()
	if err := n.open(); err != nil {
		return nil, err
	}
	n.self = peer.Identity{
		Cluster: n.id.cluster, Node: n.id.node, Directory: n.metadata.meta.DirectoryID, Incarnation: newIncarnation(e.Rand), Reached: n.settings.Peer.Reached,
		Features: []string{upgrade.Feature},
	}
	n.system = actors.NewSystem(actors.Config{
		Address: n.self.Address(), Env: e, Dispatcher: c.Dispatcher, Logger: n.log, OnFailure: n.actorFailed, OnDeadLetter: c.OnDeadLetter, Trace: c.OnDeliver,
		Recorded: int(n.settings.Int("flight.recorder.deliveries")),
	})
	if err := n.spawn(); err != nil {
		n.system.StopAll()
		n.audit.abandon()
		n.tiered.Close()
		return nil, errors.Join(err, closeDirectories(n.dirs))
	}
	return n, nil
}

// open opens log.dirs and, if that is elsewhere, metadata.log.dir.
func (n *Node) open() error {
	paths, at := directoryPaths(n.settings.LogDirs, n.settings.MetadataLogDir)
	found := n.config.Cluster
	found.ID = cmp.Or(found.ID, n.config.newClusterID(n.env.Rand))
	dirs, id, err := openDirectories(n.env, paths, n.settings.NodeID, found)
	if err != nil {
		return err
	}
	n.dirs, n.id, n.metadata = dirs, id, dirs[at]
	for _, d := range dirs {
		d.space = n.timelySpace(d)
	}
	n.warnOfFileSystems()
	if err := n.checkAdopted(); err != nil {
		return errors.Join(err, closeDirectories(dirs))
	}
	if err := n.prepareMetadata(); err != nil {
		return errors.Join(err, closeDirectories(dirs))
	}
	n.intact = !slices.ContainsFunc(n.logDirs(), func(d *directory) bool { return !storage.Intact(d.fs, n.bootOf(d)) })
	return nil
}

// noteBoot lets the next start find out whether the logs hold all that they held. Not before the cluster knows what this start found lost.
//
// A log that fails meanwhile takes the note away; if that came before the note was written, the second look sees it offline.
func (n *Node) noteBoot() {
	for _, d := range n.logDirs() {
		if n.checkPartitions() != nil {
			return
		}
		err := storage.NoteBoot(d.fs, n.bootOf(d))
		if err == nil && n.checkPartitions() != nil {
			err = storage.ForgetBoot(d.fs)
		}
		if err != nil {
			n.log.Warn("cannot update boot-checkpoint; the next start may assume that unflushed data was lost", slog.String("dir", d.path), slog.Any("error", err))
		}
	}
}

// logDirs are the directories that hold partitions.
func (n *Node) logDirs() []*directory { return n.dirs[:len(n.settings.LogDirs)] }

func (n *Node) spawn() (err error) {
	host := n.wireServices()
	if err := n.audit.start(n.config.Version); err != nil {
		return err
	}
	n.told = kafka.NewTelemetry(n.env.Clock)
	n.limits = limits.NewMeter(n.env.Clock, n.measureLimits)
	n.fetchSlots = kafka.NewFetchSlots(n.settings.FetchSessionSlots)
	n.groups = group.NewDirectory(n.settings.NodeID, n.system, n.images)
	n.server = api.NewServer(api.Config{
		NodeID: n.settings.NodeID, System: n.system, Clock: n.env.Clock, Rand: n.env.Rand, Table: n.table, Images: n.images,
		Controller: n.controller, Settings: n.apiSettings, Static: n.settings.Values().Static,
		Provided: n.settings.Values().Provided,
		LogDirs:  n.apiDirs(), Coordinators: n.groups,
		FetchSlots:    n.fetchSlots,
		LoginFailures: &kafka.LoginFailures{}, Tokens: n.logins.tokens(),
		Usage: kafka.NewUsage(n.settings.QuotaWindow("quota")), Incidents: &n.incidents, Telemetry: n.told,
		AwaitSuccessors: func(done func()) { n.system.Ask(n.control, &cluster.AwaitSuccessors{}, 0, func(any, error) { done() }) },
		LargeBatches:    &sync.Mutex{}, Loggers: n.loggers(), Logger: n.log, Audit: n.audit.sink,
		Isolation: &redirects{node: n}, LoadReports: n.LoadReports, Outdated: n.images.Outdated,
		Stalled: func() bool { return n.checkDisks() != nil },
	})
	if err := n.tables.Start(n.metadata.fs, n.log); err != nil {
		return err
	}
	if err := n.tiered.Start(n.dirs[0].fs); err != nil {
		return err
	}
	n.server.Remote, n.server.Backups, n.server.BrokenLogins = n.tiered.Storage, n, n.brokenLogins
	n.server.IgnoredGroups, n.server.Conditions = n.logins.ignoredGroups, n.health.Report
	n.server.Tables, n.server.TableNamespace = n.TableStatuses, n.settings.String(config.IcebergNamespace)
	n.metrics = httpd.NewMetrics(n.sources())
	hosts := n.hostConfig()
	if n.settings.Peer.Listener != "" {
		if n.links, err = newLinks(n); err != nil {
			return err
		}
		hosts.Replication = n.links.replication
	}
	n.configureRecovery(&hosts)
	if n.host, err = n.system.Spawn(partition.NewHost(hosts)); err != nil {
		return err
	}
	n.server.Partitions = n.host
	if n.reader, err = n.system.Spawn(partition.NewReader(n.table)); err != nil {
		return err
	}
	if n.server.ProducerIDs, err = n.system.Spawn(n.images.ProducerIDs(n.settings.NodeID, n.controller)); err != nil {
		return err
	}
	n.schemas, err = optional.StartSchemas(host, n.config.Schemas, n.config.SchemaValidator, n.server)
	if err != nil {
		return err
	}
	if err := n.restores.Start(&n.tiered, n.groups, n.fail); err != nil {
		return err
	}
	if err := n.backups.Start(&n.tiered); err != nil {
		return err
	}
	if err := n.spawnCluster(); err != nil {
		return err
	}
	if n.config.Dispatcher == nil { // not in the simulator
		if err := n.server.RecordHistory(n.groups); err != nil {
			return err
		}
		if _, err := n.system.Spawn(limits.NewWatcher(n.limits.Usage)); err != nil {
			return err
		}
	}
	return n.loads.start(&loadMeter{Host: host, dirs: n.logDirs(), last: n.began}, &n.config, n.links)
}

// Schemas returns the schema registry's store, or nil without Config.Schemas.
func (n *Node) Schemas() *store.Store { return n.schemas }

// spawnCluster spawns what has to do with other nodes, if there are any, and last the controller, which begins everything.
func (n *Node) spawnCluster() (err error) {
	c := group.Config{
		Node: n.settings.NodeID, Table: n.table, Images: n.images, Directory: n.groups, Controller: n.controller,
		ProducerIDs: n.server.ProducerIDs, Reader: n.reader, Metrics: &n.gauges, Incidents: n.incidents.Add, LargeBatches: n.server.LargeBatches,
		Admission: n.server.Admission,
	}
	if n.links != nil {
		c.Reach = n.links.Router
	}
	coordinators, err := n.system.Spawn(group.NewHost(c))
	if err != nil {
		return err
	}
	n.images.OnChange(func(delta image.Delta) {
		n.system.Send(coordinators, group.ImageChanged(delta))
		n.links.follow(n.images.Load(), delta)
		n.notifyApplications(delta)
		if len(delta.Users) > 0 || delta.Tokens {
			n.disconnectRevoked()
		}
		n.overrides.notify()
		n.followRestores()
	})
	// Their addresses are there before they are: what the controller begins asks for them, and may do so before Spawn has returned.
	controller, courier := cluster.NewController(n.controllerConfig()), cluster.NewCourier(n.settings.NodeID, n.images, n.links, func() actors.PID { return n.control })
	controller.Label = &actors.Label{Kind: actors.KindController}
	n.control = actors.NewPID(n.system.Address(), controller.Name)
	if n.commands = n.control; n.links != nil {
		n.commands = actors.NewPID(n.system.Address(), courier.Name)
	}
	monitor, err := n.spawnMonitor()
	if err != nil {
		return err
	}
	if _, err := n.system.Spawn(controller); err != nil || n.links == nil {
		return err
	}
	if _, err := n.system.Spawn(courier); err != nil {
		return err
	}
	return n.link(coordinators, monitor)
}

// controller is who takes commands for the controller of the cluster.
func (n *Node) controller() actors.PID { return n.commands }

func (n *Node) hostConfig() partition.HostConfig {
	c := partition.HostConfig{
		Node: n.settings.NodeID, Table: n.table, Clock: n.env.Clock, RecoveryThreads: func() int { return n.inForce().broker.RecoveryThreadsPerDir },
		RetentionCheck: n.settings.RetentionCheckInterval, CheckpointEvery: n.settings.FlushCheckpointInterval,
		ProducerExpiry: func() time.Duration { return n.inForce().producerExpiry },
		IOMode:         partition.IOMode(n.settings.String("log.io.mode")),
		TailBytes:      n.settings.Int("log.tail.memory.bytes"), SizeScale: n.config.SizeScale,
		OnTails:         n.metrics.Tails,
		JournalInterval: n.settings.Duration("log.journal.interval.ms"),
		OpenFiles:       n.descriptors.openFiles, AdjustLog: n.config.AdjustLog, JournalSize: n.config.JournalSize, Coordinator: n.groups.ReachTransaction,
		VerifyTransactions:      func() bool { return n.images.Broker().Bool("transaction.partition.verification.enable") },
		InTouch:                 n.images.InTouch,
		LeaseEnd:                n.images.LeaseEnd,
		OnAcknowledgedLost:      n.metrics.AcknowledgedLost,
		FutureRate:              func() int64 { return n.inForce().futureRate },
		AddPartitionsBackoff:    n.settings.Duration("add.partitions.to.txn.retry.backoff.ms"),
		AddPartitionsBackoffMax: n.settings.Duration("add.partitions.to.txn.retry.backoff.max.ms"),
		OnFlush:                 n.metrics.Flushed, OnRecovered: n.recovered, OnCleaned: n.metrics.Cleaned, OnDamage: n.metrics.Damage, OnInSync: n.metrics.InSync, Cleaner: n.cleaner,
	}
	c.Remote = n.tiered.Storage
	n.configureDisks(&c)
	for _, d := range n.logDirs() {
		c.Dirs = append(c.Dirs, partition.Dir{Name: d.path, FS: d.fs, Meter: &d.meter})
	}
	return c
}

func (n *Node) controllerConfig() cluster.Config {
	c := cluster.Config{
		Node: n.settings.NodeID, ClusterID: n.id.cluster, Directory: n.metadata.meta.DirectoryID, Rack: n.settings.Rack, Static: n.settings.Values().Static, FS: n.metadata.fs,
		Files: storage.NewFiles(n.metadata.fs, metadataFilesMax), Host: n.host, Images: n.images, Ready: n.hasJoined,
		Failed: n.controllerFailed, Former: n.metadata.formerMembers(), Empty: n.metadata.empty,
		Reports: n.LoadReports, Upgrading: n.config.upgrading,
		Clean: n.intact, Incarnation: n.self.Incarnation, Peer: n.self.Reached, Join: n.metadata.meta.Joined,
		Audit: n.audit.sink, Build: n.config.Version, Level: image.SupportedLevel(n.settings.Bool("unstable.feature.versions.enable")),
	}
	if n.tiered.Storage != nil {
		c.RestoredRecords = n.tiered.Storage.RestoredRecords
	}
	if r := n.config.Restore; r != nil && r.ID != "" {
		c.Restore = r
	}
	if n.links != nil {
		c.Peers, c.Replicas, c.ShutDownBy = n.links, n.links.replication.Feeder, n.shutDownBy()
	}
	for _, l := range n.settings.Listeners {
		for _, a := range n.settings.Advertised {
			if a.Name == l.Name {
				l = a
			}
		}
		c.Listeners = append(c.Listeners, protocol.Listener{Name: l.Name, Protocol: l.Protocol, Host: l.Host, Port: l.Port})
	}
	return c
}

// recovered tells what a log lost or kept after an unclean end; a log that was whole is not worth a line.
func (n *Node) recovered(tp protocol.TopicPartition, r storage.Recovered) {
	if r.TruncatedBytes > 0 && !r.Restored {
		n.log.Warn("truncated an incomplete write at the end of a log", slog.String("partition", tp.String()), slog.Int64("bytes", r.TruncatedBytes), slog.String("reason", r.Reason), slog.Int("batchesFromJournal", r.Journaled))
	}
}

func (n *Node) hasJoined() {
	if err := n.restores.CheckCluster(n.config.Restore); err != nil {
		n.fail(err)
		return
	}
	n.joined.Store(true)
	n.followRestores()
}

func (n *Node) becameReady() {
	n.ready.Store(true)
	n.writers.run(n.env.Offload, n.noteBoot)
	if n.adopted != nil {
		n.writers.run(n.env.Offload, n.forgetOrigin)
	}
	n.audit.startCopy(n.Client())
	img := n.images.Load()
	for _, w := range config.Unhonoured(slices.Concat(img.DefaultBrokerConfig(), img.BrokerConfig(n.settings.NodeID))) {
		n.log.Warn(w.Text, slog.String("key", w.Key))
	}
	if n.config.Ready != nil {
		n.config.Ready()
	}
}

// fail takes the first reason why the node cannot go on.
func (n *Node) fail(err error) {
	if !n.failed.CompareAndSwap(nil, &err) {
		return
	}
	n.saveFlight("fatal node error: " + err.Error())
	n.broken <- err
	if n.config.Failed != nil {
		n.config.Failed(err)
	}
}

// NewSession is a Kafka connection to the node without a socket: see kafka.NewSession.
func (n *Node) NewSession(peer api.Peer, wake func()) *kafka.Session {
	return kafka.NewSession(n.server, peer, wake)
}

// System, Table and Images are the insides, for the simulator's invariants.
func (n *Node) System() *actors.System   { return n.system }
func (n *Node) Table() *partition.Table  { return n.table }
func (n *Node) Images() *cluster.Images  { return n.images }
func (n *Node) Groups() *group.Directory { return n.groups }
func (n *Node) Partitions() actors.PID   { return n.host }

// HandOver begins a clean stop: other nodes take over what they can (cluster.Leave), while this one still serves. done is called on any thread, when clients
// can be turned away; what follows is CloseLogs.
func (n *Node) HandOver(done func()) {
	n.system.Ask(n.control, &cluster.Leave{}, 0, func(any, error) { done() })
}

// CloseLogs ends all partitions: none takes anything any more, every log is flushed and closed, checkpoints and clean-shutdown
// markers are written. done is called on any thread; what follows is Release. A simulator calls the three itself, others call Stop.
func (n *Node) CloseLogs(timeout time.Duration, done func(error)) {
	stop := &partition.CloseLogs{}
	if self, ok := n.images.Load().Node(n.settings.NodeID); ok {
		stop.BrokerEpoch = self.Epoch
	}
	n.system.Ask(n.host, stop, timeout, func(reply any, err error) {
		if r, ok := reply.(*partition.LogsClosed); ok && r.Err != nil {
			err = r.Err
		}
		done(err)
	})
}

// Release gives up the directories. The actors have ended.
func (n *Node) Release() error {
	n.writers.close()
	n.tiered.Close()
	return closeDirectories(n.dirs)
}

// advertised are the addresses that clients are told, by listener.
func advertised(b *config.Broker) map[string]api.Address {
	out := map[string]api.Address{}
	for _, l := range b.Advertised {
		out[l.Name] = api.Address{Host: l.Host, Port: l.Port}
	}
	return out
}

func (n *Node) apiDirs() (out []api.LogDir) {
	for _, d := range n.logDirs() {
		out = append(out, api.LogDir{Path: d.path, Space: d.space})
	}
	return out
}

// apiSettings and cleaner are the settings in force now.
func (n *Node) apiSettings() *api.Settings { return &n.inForce().api }

func (n *Node) cleaner() partition.CleanerConfig { return n.inForce().cleaner }

// inForce are the settings in force now, read once for every image, which is when dynamic ones can change. Before the first they are the node's own.
func (n *Node) inForce() *resolved {
	b := n.settings
	if n.images.Load().MetadataOffset >= 0 {
		b = n.images.Broker()
	}
	if r := n.current.Load(); r != nil && r.broker == b {
		return r
	}
	r := &resolved{b, api.Settings{
		AutoCreateTopicsEnable: b.AutoCreateTopics, FetchMaxBytes: int32(b.FetchMaxBytes), RackAware: b.String("replica.selector.class") == config.RackAwareSelector, Rights: b.Rights,
		MaxRequestPartitionSizeLimit: int32(b.Int("max.request.partition.size.limit")), Advertised: advertised(b),
		Tracing: api.Tracing{Clients: b.List("tracing.client.ids"), Ratio: b.Float("tracing.sample.ratio")},

		RemoteListOffsetsTimeout: b.Duration("remote.list.offsets.request.timeout.ms"),
	}, partition.CleanerConfig{
		Disabled: !b.Bool("log.cleaner.enable") || b.Int("log.cleaner.threads") == 0, Backoff: b.Duration("log.cleaner.backoff.ms"),
		MapBytes: b.Int("log.cleaner.dedupe.buffer.size"), MapFactor: b.Float("log.cleaner.io.buffer.load.factor"),
		BytesPerSecond: b.Float("log.cleaner.io.max.bytes.per.second"),
	}, b.Duration("producer.id.expiration.ms"), b.Int("leader.replication.throttled.rate"), b.Int("follower.replication.throttled.rate"), b.Int("replica.move.rate"),
		b.Int("replica.alter.log.dirs.io.max.bytes.per.second")}
	n.current.Store(r)
	return r
}

var errNotReady = errors.New("recovering logs and metadata")

// check is nil while the node can serve.
func (n *Node) check() error {
	if err := n.failed.Load(); err != nil {
		return fmt.Errorf("failed: %w", *err)
	}
	if !n.ready.Load() {
		return cmp.Or(n.checkBootstrap(), optional.CheckRestoring(n.images.Load()), errNotReady)
	}
	return nil
}
