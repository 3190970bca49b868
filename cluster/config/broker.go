package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/quota"
)

// Broker is what one broker is told, with defaults filled in and every source taken into account. It is immutable; when dynamic
// settings change, a new one is made.
type Broker struct {
	NodeID         protocol.NodeID
	Rack           string     // empty: none
	Listeners      []Listener // never empty; those for clients
	NotServed      []Listener // of listeners: those that Kafka keeps for controllers
	Advertised     []Listener // what clients are told; of a listener that is not among them the address, of port 0 the port, by which they reached it
	LogDirs        []string   // never empty, all different
	MetadataLogDir string     // one of LogDirs unless configured elsewhere
	HTTPListener   string     // host:port; empty: none
	Peer           Peer
	// Rights are what clients are held to beside the ACLs; nil: there is no authorizer, and everybody may do everything.
	Rights *acl.Policy

	LogLevel string // one of LogLevels

	AutoCreateTopics         bool
	DeleteTopics             bool
	NumPartitions            int32
	DefaultReplicationFactor int16

	SocketSendBufferBytes    int // -1: leave it to the system
	SocketReceiveBufferBytes int // -1: leave it to the system
	SocketRequestMaxBytes    int
	ConnectionsMaxIdle       time.Duration // -1: never
	MaxConnections           int
	AddressLimits            map[netip.Addr]int // max.connections.per.ip.overrides; never changed
	HostLimits               map[string]int     // its entries with host names, unresolved; never changed
	FetchMaxBytes            int
	FetchSessionSlots        int

	ElectionTimeout         time.Duration // of the metadata quorum
	MetadataSnapshotBytes   int64         // of records between two snapshots of the metadata
	RetentionCheckInterval  time.Duration
	FlushCheckpointInterval time.Duration
	RecoveryThreadsPerDir   int

	values Values
}

// Warning is a setting that is accepted and does not do what one may expect.
type Warning struct{ Key, Text string }

// NewBroker resolves and checks all settings of a broker. The error names the first setting that cannot be; it cannot happen after
// a change of dynamic settings that ValidateDynamicBroker and Resolve accepted.
func NewBroker(v Values) (*Broker, error) {
	if err := v.check(); err != nil {
		return nil, err
	}
	b := &Broker{values: v}
	b.NodeID = protocol.NodeID(b.Int("node.id"))
	if _, set := Find(v.Static, "node.id"); !set && b.Int("broker.id") >= 0 {
		b.NodeID = protocol.NodeID(b.Int("broker.id"))
	}
	b.Rack = b.String("broker.rack")
	b.HTTPListener = b.String("http.listener")
	b.LogLevel = strings.ToUpper(b.String("logging.level"))
	b.topics()
	b.sockets()
	b.intervals()
	if err := b.checkVoters(); err != nil {
		return nil, err
	}
	if err := b.cordon(); err != nil {
		return nil, err
	}
	if err := b.directories(); err != nil {
		return nil, err
	}
	if err := b.rights(); err != nil {
		return nil, err
	}
	if err := b.peer(); err != nil {
		return nil, err
	}
	if err := cmp.Or(b.checkRemote(), b.checkBackup(), b.checkIceberg()); err != nil {
		return nil, err
	}
	if err := b.listeners(); err != nil {
		return nil, err
	}
	_, err := Resolve(v, nil)
	return b, err
}

// check holds every known setting against its rule.
func (v *Values) check() error {
	for _, e := range v.Static {
		if err := refuseRetired(e.Key); err != nil {
			return err
		}
	}
	for _, l := range v.layers() {
		for _, e := range l.entries {
			k, ok := BrokerKey(e.Key)
			if !ok || e.Null {
				continue
			}
			if err := k.Check(e.Value); err != nil {
				return err
			}
		}
	}
	return nil
}

// Maintenance is the dynamic setting that puts a broker into maintenance.
const Maintenance = "broker.maintenance"

// MaintenanceLeavesISR is the dynamic setting that takes a broker in maintenance out of the ISRs.
const MaintenanceLeavesISR = "broker.maintenance.leave.isr"

// StallTimeout is the setting for how long a disk or link may make no progress.
const StallTimeout = "broker.stall.timeout.ms"

// RollbackDetected is the cluster-wide dynamic setting by which the controller reports a metadata rollback.
const RollbackDetected = "metadata.rollback.detected"

// cordon refuses to cordon a broker by its own file, of which the controller knows nothing.
func (b *Broker) cordon() error {
	const key = "cordoned.log.dirs"
	if text, _ := Find(b.values.Static, key); text != "" {
		return unhonoured(key, key+"="+text+" is not supported in a file: set it on the running broker with troupe cluster drain or kafka-configs")
	}
	for _, key := range []string{Maintenance, MaintenanceLeavesISR} {
		if text, _ := Find(b.values.Static, key); strings.EqualFold(strings.TrimSpace(text), "true") {
			return unhonoured(key, key+"=true is not supported in a file: use troupe cluster maintenance")
		}
	}
	if text, _ := Find(b.values.Static, RollbackDetected); text != "" {
		return unhonoured(RollbackDetected, RollbackDetected+" is not supported in a file: the controller sets it")
	}
	return nil
}

func (b *Broker) topics() {
	b.AutoCreateTopics = b.Bool("auto.create.topics.enable")
	b.DeleteTopics = b.Bool("delete.topic.enable")
	b.NumPartitions = int32(b.Int("num.partitions"))
	b.DefaultReplicationFactor = int16(b.Int("default.replication.factor"))
}

func (b *Broker) sockets() {
	b.SocketSendBufferBytes = int(b.Int("socket.send.buffer.bytes"))
	b.SocketReceiveBufferBytes = int(b.Int("socket.receive.buffer.bytes"))
	b.SocketRequestMaxBytes = int(b.Int("socket.request.max.bytes"))
	b.ConnectionsMaxIdle = b.Duration("connections.max.idle.ms")
	b.MaxConnections = int(b.Int("max.connections"))
	b.AddressLimits, b.HostLimits, _ = parseOverrides(b.String("max.connections.per.ip.overrides")) // validated
	b.FetchMaxBytes = int(b.Int("fetch.max.bytes"))
	b.FetchSessionSlots = int(b.Int("max.incremental.fetch.session.cache.slots"))
}

func (b *Broker) intervals() {
	b.ElectionTimeout = b.Duration("controller.quorum.election.timeout.ms")
	b.MetadataSnapshotBytes = b.Int("metadata.log.max.record.bytes.between.snapshots")
	b.RetentionCheckInterval = b.Duration("log.retention.check.interval.ms")
	b.FlushCheckpointInterval = b.Duration("log.flush.offset.checkpoint.interval.ms")
	b.RecoveryThreadsPerDir = int(b.Int("num.recovery.threads.per.data.dir"))
}

func (b *Broker) directories() error {
	text := b.String("log.dirs")
	if text == "" {
		text = b.String("log.dir")
	}
	b.LogDirs = SplitList(text)
	if len(b.LogDirs) == 0 || slices.Contains(b.LogDirs, "") {
		return &Invalid{Key: "log.dirs", Value: text, Reason: "At least one directory is required, and no path may be empty"}
	}
	for i, dir := range b.LogDirs {
		if slices.Contains(b.LogDirs[:i], dir) {
			return &Invalid{Key: "log.dirs", Value: text, Reason: "The directory " + dir + " is listed twice"}
		}
	}
	if b.MetadataLogDir = b.String("metadata.log.dir"); b.MetadataLogDir == "" {
		b.MetadataLogDir = b.LogDirs[0]
	}
	return nil
}

func (b *Broker) listeners() (err error) {
	protocolMap := b.String("listener.security.protocol.map")
	text := b.String("listeners")
	if b.Listeners, err = ParseListeners(text, protocolMap); err != nil {
		return &Invalid{Key: "listeners", Value: text, Reason: err.Error()}
	}
	b.keepFromClients()
	if len(b.Listeners) == 0 {
		return &Invalid{Key: "listeners", Value: text, Reason: "At least one client listener is required; those in controller.listener.names do not serve clients"}
	}
	for _, l := range b.Listeners {
		if l.Authenticates() {
			if err := b.checkSasl(l); err != nil {
				return err
			}
		}
	}
	if err := cmp.Or(b.checkService(registry), b.checkService(catalog), b.checkConsole()); err != nil {
		return err
	}
	if err := b.checkListenerNames(); err != nil {
		return err
	}
	if err := b.checkSSL(); err != nil {
		return err
	}
	return b.advertise(b.String("advertised.listeners"), protocolMap)
}

// keepFromClients takes the listeners that are not for clients out of Listeners. inter.broker.listener.name is none of them: Kafka serves
// clients by it, and it is often the only one.
func (b *Broker) keepFromClients() {
	names := b.List("controller.listener.names")
	if name, ok := Find(b.values.Static, "control.plane.listener.name"); ok { // of Kafka before 4.0
		names = append(names, name)
	}
	var served []Listener
	for _, l := range b.Listeners {
		if slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, l.Name) }) {
			b.NotServed = append(b.NotServed, l)
		} else {
			served = append(served, l)
		}
	}
	b.Listeners = served
}

// advertise decides what clients are told. As in Kafka that is, without advertised.listeners, what listeners says, where it names a host. Where it names
// none, a client is told the way it came; in a cluster, where it may come from another node, the host by which those reach this one.
// Source: SocketServerConfigs.listenerListToEndPoints, KafkaConfig.effectiveAdvertisedBrokerListeners.
func (b *Broker) advertise(text, protocolMap string) error {
	all, err := ParseAdvertised(text, protocolMap)
	if err != nil {
		return &Invalid{Key: "advertised.listeners", Value: text, Reason: err.Error()}
	}
	for _, a := range all {
		if slices.ContainsFunc(b.NotServed, func(l Listener) bool { return l.Name == a.Name }) {
			continue
		}
		if err := b.advertisable(a); err != nil {
			return &Invalid{Key: "advertised.listeners", Value: text, Reason: err.Error()}
		}
		b.Advertised = append(b.Advertised, a)
	}
	if len(all) > 0 {
		return nil
	}
	reached, _, _ := splitHostPort(b.Peer.Reached) // checked; empty if there are no other nodes
	for _, l := range b.Listeners {
		if wildcard(l.Host) {
			l.Host = reached
		}
		if l.Host != "" {
			b.Advertised = append(b.Advertised, l)
		}
	}
	return nil
}

// wildcard reports whether a host stands for every address of the machine.
func wildcard(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "" || err == nil && addr.Unmap().IsUnspecified()
}

func (b *Broker) advertisable(a Listener) error {
	if wildcard(a.Host) {
		return fmt.Errorf("%v is not an address clients can connect to; specify a host", a)
	}
	if !slices.ContainsFunc(b.Listeners, func(l Listener) bool { return l.Name == a.Name }) {
		return fmt.Errorf("%v has no listener of that name in listeners", a)
	}
	return nil
}

// NamesID reports whether the settings say which node this is. A list of several voters counts, with the default ID.
func (b *Broker) NamesID() bool {
	_, set := Find(b.values.Static, "node.id")
	voters, _ := ParseVoters(b.String("controller.quorum.voters")) // checked
	return set || b.Int("broker.id") >= 0 || len(voters) > 1
}

// WithID returns the settings with a node.id.
func (b *Broker) WithID(id protocol.NodeID) *Broker {
	named := *b
	named.NodeID = id
	entry := protocol.ConfigEntry{Key: "node.id", Value: fmt.Sprint(id)}
	named.values.Static = Sort(append(slices.Clone(b.values.Static), entry))
	return &named
}

// Values are the settings the broker was made from, for Resolve and Describe.
func (b *Broker) Values() Values { return b.values }

// get reads any broker key; a key with null default that is not set reads as the zero value.
func (b *Broker) get(name string) value {
	k, ok := BrokerKey(name)
	invariant.Check(ok, "there is no broker setting %q", name)
	f, ok := b.values.lookup(k.group()...)
	if !ok {
		return value{}
	}
	v, err := f.key.parse(f.text)
	invariant.Check(err == nil, "unchecked setting: %v", err)
	if v.number > 0 {
		v.number = multiply(v.number, scale(f.key.Name))
	}
	return v
}

// Int reads a number of any width; keys in coarser units than a synonym in milliseconds read in milliseconds.
func (b *Broker) Int(name string) int64 { return b.get(name).number }

// Float reads a Double.
func (b *Broker) Float(name string) float64 { return b.get(name).decimal }

// Bool reads a Boolean.
func (b *Broker) Bool(name string) bool { return b.get(name).truth }

// String reads the text of any key.
func (b *Broker) String(name string) string { return b.get(name).text }

// List reads a List.
func (b *Broker) List(name string) []string { return b.get(name).list }

// Duration reads a number of milliseconds; negative is -1.
func (b *Broker) Duration(name string) time.Duration { return milliseconds(b.Int(name)) }

// QuotaWindow is over what quotas are measured, as the settings that begin with the prefix say.
func (b *Broker) QuotaWindow(prefix string) quota.Window {
	return quota.NewWindow(int(b.Int(prefix+".window.num")), time.Duration(b.Int(prefix+".window.size.seconds"))*time.Second)
}

// Warnings says which static settings are unknown, were removed from Kafka, or are accepted without effect; the last in one line.
func (b *Broker) Warnings() []Warning {
	var out []Warning
	for _, e := range b.values.Static {
		if k, ok := BrokerKey(e.Key); ok && !k.Sensitive() && strings.Contains(e.Value, " #") {
			out = append(out, Warning{e.Key, e.Key + " includes the text after #: a comment needs its own line"})
		}
	}
	for _, l := range b.NotServed {
		if l.Address() == b.Peer.Listener {
			continue
		}
		out = append(out, Warning{"controller.listener.names", "listener " + l.String() + " is not opened: it is a Kafka controller listener, which troupe does not need"})
	}
	var idle []string
	for _, e := range b.values.Static {
		k, ok := BrokerKey(e.Key)
		if ok && k.Effect() == NoEffect && e.Value != k.Default {
			idle = append(idle, e.Key)
		}
		if text := b.warning(e, k); text != "" {
			out = append(out, Warning{e.Key, text})
		}
	}
	if len(idle) > 0 {
		out = append(out, Warning{strings.Join(idle, ","), "settings accepted but without effect in troupe: " + strings.Join(idle, ", ")})
	}
	return out
}

// warning is what to say of one static setting, or nothing. k is nil if there is no such key.
func (b *Broker) warning(e protocol.ConfigEntry, k *Key) string {
	switch {
	case k == nil:
		return unknown(unknownBrokerKey, e.Key, brokerTable).Error() + "; it is ignored"
	case k != &workerKey && b.hasLiterally(e, placeholder):
		return e.Key + " contains ${NAME} or $(NAME), which is used literally; for a variable, write ${env:NAME} " +
			"and set config.providers=env"
	case k != &workerKey && b.hasLiterally(e, providerReference):
		return e.Key + " contains ${NAME:...}, which is used literally because NAME is not in " + Providers
	case k == &providerKey, k == &workerKey && b.Bool("connect.enable"):
		return ""
	case k == &workerKey:
		return e.Key + " is a Connect worker setting and has no effect without connect.enable=true"
	case k.Name == "default.replication.factor" && b.Int(k.Name) > 1 && b.String("peer.listeners") == "":
		return e.Key + "=" + e.Value + " on a single node: topics get their remaining replicas when more nodes join"
	case k.Name == "min.insync.replicas" && b.Int(k.Name) > 1 && b.String("peer.listeners") == "":
		return e.Key + "=" + e.Value + " on a single node: records with acks=all are acknowledged with one copy while their partition has one replica"
	case e.Key != k.Name && k.Enforced && !forSingle(k):
		return e.Key + " has no effect: " + k.Name + " cannot be set per listener"
	case k.Name == remoteSystemEnable && b.Bool(k.Name) && !b.HasRemoteStorage():
		return e.Key + "=true has no effect: tiered storage needs " + RemoteURL
	case b.connectionWarning(k.Name) != "":
		return b.connectionWarning(k.Name)
	case b.icebergLacks(k.Name) != "":
		return e.Key + " has no effect without " + b.icebergLacks(k.Name)
	case isCoordinatorSegmentSize(k.Name) && b.Int(k.Name) < mib:
		return e.Key + "=" + e.Value + " is treated as 1048576, the smallest segment.bytes"
	case k.Name == "log.cleaner.threads" && b.Int(k.Name) > 1:
		return e.Key + "=" + e.Value + " is treated as 1: one log is compacted at a time"
	}
	return b.Peer.unfinished(k.Name)
}

func isCoordinatorSegmentSize(name string) bool {
	return name == "offsets.topic.segment.bytes" || name == "transaction.state.log.segment.bytes"
}

// Unhonoured says which settings, stored while running by a version that took them, would be refused now. They stay as they were, without
// effect: refusing the start would leave no way to take them back. Secrets are among them.
func Unhonoured(stored []protocol.ConfigEntry) (out []Warning) {
	for _, e := range stored {
		var invalid *Invalid
		k, ok := BrokerKey(e.Key)
		err := ValidateBroker(e.Key, e.Value)
		if ok && err == nil {
			err = onlyInFile(e.Key, k)
		}
		if errors.As(err, &invalid) && invalid.Unhonoured {
			out = append(out, Warning{e.Key, "a stored setting has no effect: " + err.Error()})
		}
		if ok && k.Sensitive() {
			out = append(out, Warning{e.Key, e.Key + " is a secret stored in cleartext in the metadata log: delete the setting and rotate the secret"})
		}
	}
	return out
}
