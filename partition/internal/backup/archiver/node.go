package archiver

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/status"
)

// Config is what a backup needs of its node. The functions are called on any goroutine.
type Config struct {
	Node  protocol.NodeID
	Table *view.Table
	// Store has the backup, and URL names it for people. Tiered is the store of tiered storage.
	Store, Tiered env.ObjectStore
	URL           string
	// Keys is backup.encryption.key, and is not empty.
	Keys     []string
	Interval time.Duration
	// Retention returns backup.retention.ms as of now; negative is unlimited. Any goroutine may call it.
	Retention func() time.Duration
	Limits    tiering.Limits

	Uploads  func() (atOnce int, bytesPerSecond int64)
	Metadata func() Metadata
	// Remember asks for Metadata.Remembered to be set. It is called again until that has happened.
	Remember func(string)
	// SetAlarm does the same for Metadata.Alarm.
	SetAlarm func(string)
	// Reach returns the agent of another node. It is zero without a link.
	Reach func(protocol.NodeID) actors.PID
	Kind  func(topic string) points.Kind
	// Secret, unless nil, reports whether a topic is encrypted although its Kind may be another.
	Secret func(topic string) bool
	// Reads returns the offsets in a batch of __consumer_offsets.
	Reads func(record.Batch) []points.Read
	// Committing reports whether a value of __transaction_state is a commit whose markers may be missing.
	Committing func(value []byte) bool
	// Producer returns the producer ID in such a value.
	Producer func(value []byte) int64
}

// Metadata is what a backup needs of the cluster metadata at one moment.
type Metadata struct {
	// Ready says that the node serves clients. The rest is empty until then.
	Ready bool
	// InTouch says that the node reaches the controller, and that its term has begun.
	InTouch        bool
	Cluster        string
	Offset         int64
	Position       protocol.MetadataPosition
	Includes       func(protocol.MetadataPosition) bool
	Live           []protocol.NodeID // in order
	NextProducerID protocol.ProducerID
	LeaderEpoch    protocol.LeaderEpoch // the highest
	Partitions     iter.Seq[Partition]
	// Remembered is the text that Config.Remember was last given in this cluster.
	Remembered string
	// Restores has the topic that each restore of one reads, by the restore's ID.
	Restores map[string]protocol.TopicID
	// Settings encodes what a restore needs beside the records. It may take a while.
	Settings func(status.Omissions) ([]byte, error)

	// Alarm is backup.damage.
	Alarm string
	// Exclude is backup.exclude.topics.
	Exclude []string
	// OwnBackup is that of the protocol.Restore that has created the cluster.
	OwnBackup bool
	Sync      tiering.Sync
}

// Partition is one of the cluster.
type Partition struct {
	protocol.TopicPartition
	Name        string
	Leader      protocol.NodeID
	LeaderEpoch protocol.LeaderEpoch
	// Mirrored says that its records and transactions are those of another cluster.
	Mirrored bool
}

func (p Partition) named() protocol.NamedPartition {
	return protocol.NamedPartition{Topic: p.Name, Partition: p.Partition}
}

func (p Partition) String() string {
	return fmt.Sprintf("partition %d of topic %s", p.Partition, p.Name)
}

// Service is the backup actors of a node. Any goroutine may use it. nil is a node without backups.
type Service struct {
	config  Config
	system  *actors.System
	bucket  *bucket.Bucket
	keys    points.Keys
	agent   actors.PID
	started time.Time

	heard    atomic.Pointer[report]
	pending  atomic.Int64
	stopped  atomic.Pointer[error]
	latest   atomic.Pointer[written]  // by the coordinator; nil on other nodes
	findings atomic.Pointer[findings] // by the collector
	audited  atomic.Pointer[audited]  // by the auditor
}

func (c *Config) retention() time.Duration {
	if retention := c.Retention(); retention >= 0 {
		return retention
	}
	return math.MaxInt64
}

// Start spawns the actors. They wait until the metadata is ready.
func Start(system *actors.System, c Config) (*Service, error) {
	s := &Service{
		config: c, system: system, bucket: &bucket.Bucket{Store: c.Store}, keys: points.NewKeys(c.Keys),
		started: system.Clock().Now(),
	}
	s.config.Limits.UploadInterval = c.Interval
	var err error
	s.agent, err = system.Spawn(actors.Spec{Name: "backup-agent", New: s.newAgent})
	if err != nil {
		return nil, err
	}
	for _, spec := range []actors.Spec{
		{Name: "backup-coordinator", New: s.newCoordinator},
		{Name: "backup-collector", New: func() actors.Actor { return &collector{task: task{Service: s}} }},
		{Name: "backup-auditor", New: func() actors.Actor { return &auditor{task: task{Service: s}} }},
	} {
		if _, err := system.Spawn(spec); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Router is the actor that other nodes' coordinators reach.
func (s *Service) Router() actors.PID { return s.agent }

// tickEvery is the time between looks for due work.
func (s *Service) tickEvery() time.Duration {
	return min(max(s.config.Interval/4, time.Millisecond), time.Second)
}

// stepTimeout bounds a request to an agent that needs no upload.
func (s *Service) stepTimeout() time.Duration {
	return min(max(s.config.Interval, 2*time.Second), 10*time.Second)
}

type tick struct{}

// task is what the actors have in common.
type task struct {
	*Service
	ctx  *actors.Context
	root bucket.Client
}

// receive handles the common messages, and reports whether it was time to look for work.
func (t *task) receive(ctx *actors.Context, msg any) (due bool) {
	switch m := msg.(type) {
	case actors.Started:
		t.ctx = ctx
		t.root = bucket.NewClient(ctx, t.bucket)
		ctx.After(t.tickEvery(), tick{})
	case tick:
		ctx.After(t.tickEvery(), tick{})
		return true
	case *bucket.Step:
		m.Run()
	}
	return false
}

// Failed implements actors.FailureHandler.
func (t *task) Failed(_ *actors.Context, cause error) {
	t.stopped.Store(new(fmt.Errorf("a bug has stopped backups until the broker restarts: %w", cause)))
}

// overdueIntervals is the age, in intervals, from which the last restore point is a problem, but never before
// overdueMin.
const overdueIntervals, overdueMin = 3, 10 * time.Second

// Status is the state of a cluster's backup, as one node knows it.
type Status = status.Backup

// Status returns the state.
func (s *Service) Status() Status {
	if s == nil {
		return Status{Coordinator: protocol.NoNode}
	}
	r, now := cmp.Or(s.heard.Load(), &report{Coordinator: protocol.NoNode}), s.system.Clock().Now()
	out := Status{
		Enabled: true, URL: s.config.URL, Series: r.Series, Interval: s.config.Interval,
		Retention:   s.config.Retention(),
		Coordinator: r.Coordinator, Latest: r.Latest, Oldest: r.Oldest, Age: now.Sub(s.started), Bytes: r.Bytes,
		PendingBytes: s.pending.Load(), Pins: r.Pins, Requests: map[string]int64{}, Errors: map[string]int64{},
		Uploaded: s.bucket.Uploaded.Load(), Downloaded: s.bucket.Downloaded.Load(), Failure: r.Failure,
	}
	for op := range bucket.Operations {
		out.Requests[op.String()] = s.bucket.Requests[op].Load()
		out.Errors[op.String()] = s.bucket.Errors[op].Load()
	}
	meta := s.config.Metadata()
	out.Warning = s.warning(meta, r)
	out.Damaged = r.Damaged
	out.Omitted = r.Omitted
	what := "there is no restore point after"
	if r.Latest.Point > 0 {
		what = "the last restore point is older than"
		out.Age = now.Sub(time.UnixMilli(r.Latest.Time))
	}
	switch limit := max(overdueIntervals*s.config.Interval, overdueMin); {
	case s.stopped.Load() != nil:
		out.Problem = (*s.stopped.Load()).Error()
	case out.Age.Abs() > limit: // a point from the future would hide any delay
		out.Problem = fmt.Sprintf("%s %v: %s", what, limit,
			cmp.Or(r.Failure, "check the object store, the clocks, and that every node has backup.enable=true"))
	default:
		out.Problem = joinTexts(r.Problem, alarmProblem(meta))
	}
	out.Age = max(out.Age, 0)
	return out
}

func (s *Service) warning(meta Metadata, r *report) string {
	all := []string{r.Warning, exclusionWarning(meta, r)}
	if f := s.findings.Load(); f != nil {
		all = append(all, f.warning())
	}
	return joinTexts(all...)
}

func joinTexts(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(text string) bool { return text == "" }), "; ")
}

// logOf returns the fields that say how a partition is stored. key is the ID of the one for secret topics.
func (c *Config) logOf(tp protocol.TopicPartition, topic, key string) points.Log {
	l := points.Log{Partition: tp, Topic: topic, Kind: c.Kind(topic)}
	if c.encrypts(topic) {
		l.Key = key
	}
	return l
}

func (c *Config) encrypts(topic string) bool {
	return c.Kind(topic) == points.Secret || c.Secret != nil && c.Secret(topic)
}
