package protoclient

import (
	"cmp"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
)

// Durable describes keyed actors with a state of type S, whose messages are the records of a topic, of type M.
type Durable[S, M any] struct {
	// Group shares the actors among processes. Their state is in the compacted topic GROUP-state-changelog.
	Group string
	Topic Topic[string, M] // the key of a record names its actor
	// Receive handles one message. If it returns nil, the changes to the actor's State, its Output and the message's
	// offset commit together. After an error or a panic nothing changes, and Retry applies. Other side effects can
	// repeat. Receive is called concurrently for different keys.
	Receive func(a *Actor[S], message M) error

	State   streams.Serde[S] // JSON; a string or bytes are stored as they are
	Retry   Retry
	Timeout time.Duration // after which a call of Receive has failed; 1 min, at most 4 min
	// Partitions is needed once the topic has grown: its count when the Group first ran. The actors stay in those.
	Partitions int32
}

// Actor is a durable actor while it handles one message. A test can build one, call Receive, and inspect it.
type Actor[S any] struct {
	Key    string
	State  S          // the zero value if New
	New    bool       // no state is stored yet
	Delete bool       // set it to remove the state
	Output []*Produce // see Emit

	Record     Record // of the message
	Deliveries int    // 1 for the first; the count restarts after an abort or in another process
}

// Emit adds a typed record to the output of an actor. A record for the Topic of durable actors is a message to one.
// If the record cannot be serialized, Emit panics, so that the message fails.
func Emit[S, K, V any](a *Actor[S], topic Topic[K, V], key K, value V) {
	m, err := Encode(topic, key, value)
	if err != nil {
		panic(err)
	}
	a.Output = append(a.Output, m)
}

// durableTimeoutMax stays below the time for which a rebalance waits for a record.
const durableTimeoutMax = 4 * time.Minute

// SubscribeDurable runs this process's share of durable actors, until the returned actor stops or the client closes.
// It does not block. If they cannot continue, that actor stops, and a *Failure goes to the event stream and to Close.
func SubscribeDurable[S, M any](c *Client, d Durable[S, M]) (*actor.PID, error) {
	if err := d.validate(); err != nil {
		return nil, err
	}
	switch any(*new(S)).(type) {
	case int, int32, int64, float64: // in binary, a changed type would parse as another number
		if d.State.Append == nil {
			d.State = streams.JSON[S]()
		}
	}
	d.State, d.Topic.Key, d.Topic.Value = orDefault(d.State), orDefault(d.Topic.Key), orDefault(d.Topic.Value)
	handle := func(call *ensemble.Call) ensemble.Result {
		result, err := d.call(c, call)
		if err != nil {
			return ensemble.Result{Failure: outcomeOf(err)}
		}
		return result
	}
	h := newDurableHost(c, Subscription{Topics: []string{d.Topic.Name}, Group: d.Group, Retry: d.Retry})
	keyed := ensemble.Keyed{
		Group: d.Group, Topic: d.Topic.Name, Retry: d.Retry.policy(), DeadLetterTopic: d.Retry.DeadLetterTopic,
		Partitions: d.Partitions,
		Handle:     func(calls []*ensemble.Call) { runCalls(calls, handle, cmp.Or(d.Timeout, time.Minute)) },
		OnFailure:  func(f client.HandlerFailure) { h.PostUserMessage(f) },
	}
	spec, err := ensemble.PerformKeyed(keyed, d.State, h.ensembleConfig())
	if err != nil {
		c.cluster.System().RemoveEdge(h.edge)
		return nil, invalid(err.Error())
	}
	return h.spawn(spec)
}

func orDefault[T any](s streams.Serde[T]) streams.Serde[T] {
	if s.Append == nil {
		return streams.Default[T]()
	}
	return s
}

func (d *Durable[S, M]) validate() error {
	switch {
	case d.Group == "" || d.Topic.Name == "" || d.Receive == nil:
		return invalid("durable actors need a Group, a Topic with a Name, and Receive")
	case d.Timeout < 0 || d.Timeout > durableTimeoutMax:
		return invalid("Timeout must be from 0 to " + durableTimeoutMax.String())
	case d.Partitions < 0:
		return invalid("Partitions must not be negative")
	case (d.State.Append == nil) != (d.State.Parse == nil):
		return invalid("the State serde needs both Append and Parse")
	case d.Topic.Partitioner != nil:
		return invalid("durable actors need no Partitioner: they pass on records that are in another partition")
	}
	return cmp.Or(validateTopics(d.Topic.Name, d.Group+"-state-changelog"), d.Retry.validate(d.Topic.Name))
}

// call gives Receive a state that is parsed each time, so that a failure leaves no change behind, even in a map.
func (d *Durable[S, M]) call(c *Client, call *ensemble.Call) (result ensemble.Result, err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = panicError(reason)
		}
	}()
	in := &call.Input
	a := &Actor[S]{New: call.Before == nil, Deliveries: call.Deliveries}
	a.Record = Record{Offset: in.Offset, Key: in.Key, Value: in.Value, Timestamp: time.UnixMilli(in.Timestamp)}
	for _, h := range in.Headers {
		a.Record.Headers = append(a.Record.Headers, Header(h))
	}
	var message M
	a.Key, message, err = Decode(d.Topic, a.Record)
	if err != nil {
		return result, err
	}
	if !a.New {
		a.State, err = d.State.Parse(call.Before)
	}
	if err != nil {
		return result, blameless{fmt.Errorf("the stored state is not a valid %T: %w", a.State, err)}
	}
	if err := d.Receive(a, message); err != nil {
		return result, err
	}
	if !a.Delete {
		result.State, err = d.State.Append([]byte{}, a.State)
	}
	if err != nil {
		return result, fmt.Errorf("serializing the state: %w", err)
	}
	result.Output, err = c.outputsOf(a.Output, traceOf([]Record{a.Record}))
	return result, err
}

// outputsOf refuses what would otherwise fail the whole transaction.
func (c *Client) outputsOf(messages []*Produce, trace map[string]string) (out []streams.Output, err error) {
	for _, m := range messages {
		if err := m.validate(); err != nil {
			return nil, err
		}
		topic, known := c.cluster.Routes().Topic(m.Topic)
		if !known {
			c.cluster.AutoCreate(m.Topic)
			missing := fmt.Errorf("output topic %s does not exist, or is not authorized", m.Topic)
			return nil, cmp.Or[error](validateTopics(m.Topic), blameless{missing})
		}
		if m.partition() >= topic.Partitions {
			return nil, fmt.Errorf("output topic %s has no partition %d", m.Topic, m.partition())
		}
		r := m.record(time.Now().UnixMilli(), trace)
		o := streams.Output{
			Topic: m.Topic, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value,
			PartitionBy: r.Key, Partitioned: m.Partition != nil, Partition: m.partition(),
		}
		for _, h := range r.Headers {
			o.Headers = append(o.Headers, streams.Header(h))
		}
		out = append(out, o)
	}
	return out, nil
}
