package streams

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Driver runs an application in a test: without a broker, on a clock that only the test moves, every topic with one partition. What is wrong it says by a
// panic, but for Step. It is for one goroutine.
type Driver struct {
	topics  []*driverTopic
	tasks   []*Task
	globals GlobalRows
	queue   []Input
	now     time.Time
	steps   int
}

// driverTopic is a topic that exists because the application reads or writes it.
type driverTopic struct {
	name    string
	readers []*Task
	global  bool  // it is that of a global table
	next    int64 // offset
	written []Output
}

func (t *driverTopic) isRead() bool { return t.global || len(t.readers) > 0 }

// driverStart is when a driver's clock begins.
var driverStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// driverCommits is after how many records a driver commits.
const driverCommits = 10_000

// NewDriver starts an application.
func NewDriver(b *Builder) *Driver {
	topology, err := b.Build()
	if err != nil {
		panic(err)
	}
	d := &Driver{globals: GlobalRows{}, now: driverStart}
	for _, name := range topology.Globals {
		d.topic(name).global = true
	}
	for _, p := range topology.Parts {
		t, err := p.NewTask(state.NewMemory(), d.globals)
		if err != nil {
			panic(err)
		}
		d.tasks = append(d.tasks, t)
		for _, name := range p.Sources {
			topic := d.topic(name)
			topic.readers = append(topic.readers, t)
		}
	}
	d.Advance(0)
	return d
}

func (d *Driver) topic(name string) *driverTopic {
	for _, t := range d.topics { // of so few that is faster than a map
		if t.name == name {
			return t
		}
	}
	d.topics = append(d.topics, &driverTopic{name: name})
	return d.topics[len(d.topics)-1]
}

// Now is the time by the driver's clock.
func (d *Driver) Now() time.Time { return d.now }

// Advance moves the clock, and does what is due by then.
func (d *Driver) Advance(by time.Duration) {
	d.now = d.now.Add(by)
	for _, t := range d.tasks {
		out, err := t.Tick(d.now.UnixMilli())
		if err == nil {
			d.took(out)
			err = d.run()
		}
		if err != nil {
			panic(err)
		}
	}
}

// Pipe puts a record into a topic that the application reads, with the driver's time, and has it processed.
func Pipe[K, V any](d *Driver, topic Topic[K, V], key K, value V) {
	PipeRecord(d, topic, Record[K, V]{Key: key, Value: value, Timestamp: d.now.UnixMilli()})
}

// PipeRecord is Pipe with a record that says all by itself.
func PipeRecord[K, V any](d *Driver, topic Topic[K, V], r Record[K, V]) {
	var o Output
	topic = topic.filled()
	err := render(d.tasks[0], &topic, &r, &o)
	if err == nil {
		err = d.Step(Input{Topic: o.Topic, Timestamp: o.Timestamp, Key: o.Key, Value: o.Value, Headers: o.Headers})
	}
	if err != nil {
		panic(err)
	}
}

// Step puts a record as it is into a topic, and returns what a task says about it. The offset is the driver's.
func (d *Driver) Step(in Input) error {
	if !d.topic(in.Topic).isRead() {
		panic("the application does not read topic " + in.Topic)
	}
	d.queue = append(d.queue, in)
	return d.run()
}

// run processes records until there are none left: those that the application writes for itself come back.
func (d *Driver) run() error {
	for i := 0; i < len(d.queue); i++ {
		in := &d.queue[i]
		topic := d.topic(in.Topic)
		in.Offset = topic.next
		topic.next++
		if topic.global {
			d.globals.Take(in)
		}
		for _, t := range topic.readers {
			out, err := t.Step(d.now.UnixMilli(), in)
			if err != nil {
				d.queue = d.queue[:0]
				return err
			}
			d.took(out)
		}
		if d.steps++; d.steps%driverCommits == 0 {
			d.commit()
		}
	}
	d.queue = d.queue[:0]
	return nil
}

func (d *Driver) took(out []Output) {
	for i := range out {
		o := &out[i]
		topic := d.topic(o.Topic)
		topic.written = append(topic.written, *o)
		if topic.isRead() {
			d.queue = append(d.queue, Input{Topic: o.Topic, Timestamp: o.Timestamp, Key: o.Key, Value: o.Value, Headers: o.Headers})
		}
	}
}

func (d *Driver) commit() {
	for _, t := range d.tasks {
		if err := t.Commit(nil); err != nil {
			panic(err)
		}
	}
}

// Read returns what the application has written to a topic since the last Read.
func Read[K, V any](d *Driver, topic Topic[K, V]) []Record[K, V] {
	topic = topic.filled()
	from := d.topic(topic.Name)
	out := make([]Record[K, V], len(from.written))
	for i := range out {
		o := &from.written[i]
		if err := parse(&topic, &Input{Timestamp: o.Timestamp, Key: o.Key, Value: o.Value, Headers: o.Headers}, &out[i]); err != nil {
			panic(err)
		}
	}
	from.written = from.written[:0]
	return out
}

// Get looks into a table.
func Get[K, V any](d *Driver, table *Table[K, V], key K) (value V, ok bool) {
	for _, t := range d.tasks {
		if slices.Contains(t.Part.nodes, table.at) {
			value, _, ok = table.view(t)(key)
		}
	}
	return value, ok
}

// GetGlobal looks into a global table.
func GetGlobal[K, V any](d *Driver, table *GlobalTable[K, V], key K) (value V, ok bool) {
	value, ok, err := table.get(d.globals, key)
	if err != nil {
		panic(err)
	}
	return value, ok
}
