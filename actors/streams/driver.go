package streams

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Driver runs an application in a test, without a broker and on a clock that only the test moves. As in a cluster,
// topics have partitions, each partition has a task with its own stores and stream time, and everything that goes to a
// topic or a store is serialized. Its functions panic on errors, except Step and PipeTo. It is for one goroutine.
type Driver struct {
	DriverConfig
	builder  *Builder
	topology *Topology
	layout   map[string]int32
	topics   []*driverTopic
	tasks    []*Task // by part, then by partition
	// changelogs has, by task and store, what was committed.
	changelogs []map[string]*driverChangelog
	globals    GlobalRows
	queue      []Input
	skipped    map[SkipReason]int64
	now        time.Time
	steps      int
}

// DriverConfig sets the partition counts of a driver's topics.
type DriverConfig struct {
	// Partitions is the count for topics that are not in TopicPartitions. The default is 4.
	Partitions int32
	// TopicPartitions has the counts of single topics. A topic that a pattern is to match must be here.
	TopicPartitions map[string]int32
}

type driverTopic struct {
	name    string
	readers []*Task // by partition; nil if no part reads it
	global  bool    // it is that of a global table
	next    []int64 // offsets, by partition
	keyless int32   // how many records without a key were piped
	written []Output
}

func (t *driverTopic) isRead() bool { return t.global || len(t.readers) > 0 }

// driverStart is when a driver's clock begins.
var driverStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	// driverCommits is after how many records a driver commits.
	driverCommits = 10_000
	// driverPartitions is the default of DriverConfig.Partitions.
	driverPartitions = 4
)

// NewDriver starts an application on topics with 4 partitions.
func NewDriver(b *Builder) *Driver {
	return NewDriverWith(b, DriverConfig{})
}

// NewDriverWith is NewDriver with other partition counts.
func NewDriverWith(b *Builder, c DriverConfig) *Driver {
	topology, err := b.Build()
	panicOn(err)
	c.Partitions = cmp.Or(c.Partitions, driverPartitions)
	d := &Driver{
		DriverConfig: c, builder: b, topology: topology, globals: GlobalRows{}, skipped: map[SkipReason]int64{},
		now: driverStart,
	}
	existing := map[string]int32{}
	for _, p := range topology.Parts {
		for _, name := range slices.Concat(p.Sources, p.Sinks, topology.Globals) {
			existing[name] = d.partitions(name)
		}
	}
	for name, n := range c.TopicPartitions {
		existing[name] = n
	}
	d.layout, err = topology.Layout(existing)
	panicOn(err)
	for _, name := range topology.Globals {
		d.topic(name).global = true
	}
	d.start()
	return d
}

func panicOn(err error) {
	if err != nil {
		panic(err)
	}
}

func (d *Driver) partitions(topic string) int32 {
	n := cmp.Or(d.layout[topic], d.TopicPartitions[topic], d.Partitions)
	if n < 1 {
		panic(fmt.Sprintf("topic %s cannot have %d partitions", topic, n))
	}
	return n
}

// start makes the tasks of what their changelogs have.
func (d *Driver) start() {
	d.tasks = nil
	for _, p := range d.topology.Parts {
		first := len(d.tasks)
		for partition := range widest(d.layout, p.Sources) {
			if len(d.changelogs) == len(d.tasks) {
				d.changelogs = append(d.changelogs, map[string]*driverChangelog{})
			}
			t, err := p.NewTaskIn(restoreFrom(p, d.changelogs[len(d.tasks)]), Environment{
				Globals: d.globals, Partition: partition,
				Partitions: func(topic string) (int32, error) { return d.partitions(topic), nil },
			})
			panicOn(err)
			d.tasks = append(d.tasks, t)
		}
		for _, name := range p.Inputs(d.layout) {
			d.topic(name).readers = slices.Clone(d.tasks[first:])
		}
	}
	d.Advance(0)
}

func (d *Driver) topic(name string) *driverTopic {
	for _, t := range d.topics { // of so few that is faster than a map
		if t.name == name {
			return t
		}
	}
	d.topics = append(d.topics, &driverTopic{name: name, next: make([]int64, d.partitions(name))})
	return d.topics[len(d.topics)-1]
}

// Now is the time by the driver's clock.
func (d *Driver) Now() time.Time { return d.now }

// Advance moves the clock, and does what is due by then.
func (d *Driver) Advance(by time.Duration) {
	d.flush()
	d.now = d.now.Add(by)
	for _, t := range d.tasks {
		out, err := t.Tick(d.now.UnixMilli())
		panicOn(err)
		d.took(t, out)
		panicOn(d.run())
	}
}

// Restart commits, and then restarts all tasks with stores that are restored from their changelogs. It shows state
// that is kept outside of stores.
func (d *Driver) Restart() {
	d.commit()
	d.start()
}

// Pipe puts a record into a topic that the application reads, with the driver's time, and has it processed.
func Pipe[K, V any](d *Driver, topic Topic[K, V], key K, value V) {
	PipeRecord(d, topic, Record[K, V]{Key: key, Value: value, Timestamp: d.now.UnixMilli()})
}

// PipeRecord is Pipe for a record with its own timestamp, headers, or a null key or value.
func PipeRecord[K, V any](d *Driver, topic Topic[K, V], r Record[K, V]) {
	var o Output
	topic = topic.filled()
	r.NoKey, r.NoValue = r.NoKey || isNull[K]()(r.Key), r.NoValue || isNull[V]()(r.Value)
	d.mustRead(topic.Name)
	panicOn(render(d.tasks[0], &topic, &r, &o, true))
	panicOn(d.PipeTo(d.partitionOf(topic.Name, o.PartitionBy, topic.Partitioner), inputOf(&o)))
}

func inputOf(o *Output) Input {
	return Input{
		Topic: o.Topic, Partition: o.Partition, Timestamp: o.Timestamp, Key: o.Key, Value: o.Value, Headers: o.Headers,
	}
}

// partitionOf chooses the partition of a piped record. Those without a key take turns.
func (d *Driver) partitionOf(name string, key []byte, partitioner Partitioner) int32 {
	topic := d.topic(name)
	n := int32(len(topic.next))
	if key == nil {
		topic.keyless++
		return (topic.keyless - 1) % n
	}
	return partitioning[[]byte]{partitioner: partitioner}.partition(key, n)
}

// Step puts a serialized record into the partition of its key, and returns the error of a task that fails.
func (d *Driver) Step(in Input) error { return d.PipeTo(d.partitionOf(in.Topic, in.Key, nil), in) }

// PipeTo is Step with a chosen partition. The offset is the driver's.
func (d *Driver) PipeTo(partition int32, in Input) error {
	if d.mustRead(in.Topic); partition < 0 || int(partition) >= len(d.topic(in.Topic).next) {
		panic(fmt.Sprintf("topic %s has no partition %d", in.Topic, partition))
	}
	in.Partition = partition
	d.queue = append(d.queue, in)
	err := d.run()
	if err == nil && d.steps >= driverCommits {
		d.commit()
	}
	return err
}

func (d *Driver) mustRead(topic string) {
	if !d.topic(topic).isRead() {
		panic("the application does not read topic " + topic + "; for a pattern, list it in TopicPartitions")
	}
}

// run processes records until there are none left: those that the application writes for itself come back.
func (d *Driver) run() error {
	defer func() { d.queue = d.queue[:0] }()
	for i := 0; i < len(d.queue); i++ {
		in := &d.queue[i]
		topic := d.topic(in.Topic)
		in.Offset = topic.next[in.Partition]
		topic.next[in.Partition]++
		if d.steps++; topic.global {
			d.globals.Take(in)
		}
		if len(topic.readers) > 0 {
			t := topic.readers[in.Partition]
			out, err := t.Step(d.now.UnixMilli(), in)
			if err != nil {
				return err
			}
			d.took(t, out)
		}
	}
	return nil
}

func (d *Driver) took(t *Task, out []Output) {
	for _, s := range t.Skipped() {
		d.skipped[s.Reason] += s.Count
	}
	for _, o := range out {
		topic := d.topic(o.Topic)
		switch n := int32(len(topic.next)); {
		case o.Partitioned:
		case o.PartitionBy == nil:
			o.Partition = t.env.Partition % n
		default:
			o.Partition = Murmur2(o.PartitionBy, n)
		}
		topic.written = append(topic.written, o)
		if topic.isRead() {
			d.queue = append(d.queue, inputOf(&o))
		}
	}
}

// flush emits what caches hold, as a commit does.
func (d *Driver) flush() {
	for again := true; again; {
		again = false
		for _, t := range d.tasks {
			if t.Cached() {
				out, err := t.Flush(d.now.UnixMilli())
				panicOn(err)
				d.took(t, out)
				panicOn(d.run())
				again = true
			}
		}
	}
}

func (d *Driver) commit() {
	d.flush()
	for i, t := range d.tasks {
		appendChanges(d.changelogs[i], t)
		panicOn(t.Commit(nil))
	}
	d.steps = 0
}

// Skipped is how many records the application has skipped for a reason.
func (d *Driver) Skipped(reason SkipReason) int64 { return d.skipped[reason] }

// Outputs is Read for serialized records. Each has its Partition.
func (d *Driver) Outputs(topic string) []Output {
	d.flush()
	from := d.topic(topic)
	out := from.written
	from.written = nil
	return out
}

// Read returns what the application has written to a topic since the last Read. Caches are flushed first.
func Read[K, V any](d *Driver, topic Topic[K, V]) []Record[K, V] {
	if written, ok := d.builder.outputs[topic.Name].(Topic[K, V]); ok && written.Key.format == formatWindowed {
		topic.Key = topic.Key.or(written.Key)
	}
	topic = topic.filled()
	topic.Timestamp = nil
	outputs := d.Outputs(topic.Name)
	out := make([]Record[K, V], len(outputs))
	for i := range out {
		panicOn(parse(&topic, new(inputOf(&outputs[i])), &out[i], true))
	}
	return out
}

// Get looks into a table.
func Get[K, V any](d *Driver, table *Table[K, V], key K) (value V, ok bool) {
	d.flush()
	for _, t := range d.tasks {
		if !ok && t.Part.has(table.at) {
			value, _, ok = table.view(t)(key)
		}
	}
	return value, ok
}

// Scan returns the rows of a query.
func Scan[K, V any](d *Driver, q Query[K, V]) (rows []Record[K, V]) {
	d.flush()
	part, store, _, err := q.Plan(d.topology)
	panicOn(err)
	tasks := slices.DeleteFunc(slices.Clone(d.tasks), func(t *Task) bool { return t.Part != part })
	for r, err := range q.Rows(int32(len(tasks)), func(partition int32, s state.Selection) (state.Page, error) {
		return tasks[partition].stores[store.Name].Select(s), nil
	}) {
		panicOn(err)
		rows = append(rows, r)
	}
	return rows
}

// GetGlobal looks into a global table.
func GetGlobal[K, V any](d *Driver, table *GlobalTable[K, V], key K) (value V, ok bool) {
	value, ok, err := table.get(d.globals, key)
	panicOn(err)
	return value, ok
}
