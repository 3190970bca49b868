package protoclient

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
)

// linger is how long records are collected while earlier ones are in flight. An idle producer sends at once.
const linger = 5 * time.Millisecond

// ProducerConfig configures a producer. Zero fields have the defaults named.
type ProducerConfig struct {
	// BufferBytes bounds the records without a result; 32 MiB. An empty buffer accepts a larger request.
	BufferBytes int
	// MaxBlock is how long a send to a full producer blocks before it fails with ErrBufferFull; 1 min. If it is
	// negative, the request fails at once.
	MaxBlock        time.Duration
	DeliveryTimeout time.Duration // after which a record is not retried; 2 min
	// TransactionalID makes the producer accept *Transaction instead of *Produce, and fences others with the same ID.
	TransactionalID    string
	TransactionTimeout time.Duration // after which the broker aborts; 1 min
	Compression        string        // "gzip", "snappy", "lz4" or "zstd"; none
}

// producer is both an actor and its mailbox. As the mailbox it adds requests to a bounded buffer on the sender's
// goroutine: a queue in front of that buffer would be unbounded. As the actor it sends the responses.
type producer struct {
	actor.Mailbox
	config ProducerConfig
	client *Client
	inner  actors.PID  // of actors/client
	timer  *time.Timer // calls submit

	submitting sync.Mutex // keeps concurrent calls of submit in order; taken before mu

	mu       sync.Mutex
	changed  sync.Cond // buffered has fallen, closed is set, or a sender's MaxBlock has passed
	closed   bool
	buffered int // bytes of requests that are collected or in flight
	inFlight int // requests
	pending  accumulator
	held     map[*transaction]bool
	results  []result
}

// request is one message to the inner producer.
type request interface {
	command() actors.Command
	size() int
	// respond tells the senders. reply is nil if the client was closed first.
	respond(c *Client, reply any)
}

type result struct {
	request request
	reply   any
}

type resultsReady struct{ quiet }

// NewProducer spawns an idempotent producer, which any number of actors may share. It appends the records of one sender
// to a partition in the order sent. When it is stopped, it first finishes the requests that it has accepted.
func (c *Client) NewProducer(config ProducerConfig) (*actor.PID, error) {
	if config.BufferBytes < 0 || config.DeliveryTimeout < 0 || config.TransactionTimeout < 0 {
		return nil, invalid("BufferBytes, DeliveryTimeout and TransactionTimeout must not be negative")
	}
	config.BufferBytes, config.MaxBlock = cmp.Or(config.BufferBytes, 32<<20), cmp.Or(config.MaxBlock, time.Minute)
	config.DeliveryTimeout = cmp.Or(config.DeliveryTimeout, 2*time.Minute)
	config.TransactionTimeout = cmp.Or(config.TransactionTimeout, time.Minute)
	if err := client.CheckCompression(config.Compression); err != nil {
		return nil, invalid(err.Error())
	}
	spec := client.Produce(client.Production{
		Routes: c.cluster.Routes(), BufferBytes: math.MaxInt, DeliveryTimeout: config.DeliveryTimeout,
		TransactionalID: config.TransactionalID, TransactionTimeout: config.TransactionTimeout,
		Compression: config.Compression, IsolateInvalid: true,
	})
	spec.Messages, spec.Bytes = math.MaxInt, math.MaxInt // admit is the only bound: a second one would drop records
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	inner, err := c.cluster.System().Spawn(spec)
	if err != nil {
		return nil, err
	}
	p := &producer{Mailbox: actor.Unbounded()(), config: config, client: c, inner: inner, held: map[*transaction]bool{}}
	p.changed.L, p.pending = &p.mu, newAccumulator(c.cluster)
	p.timer = time.AfterFunc(math.MaxInt64, p.submit)
	if config.TransactionalID != "" {
		c.transactional.Store(true)
	}
	c.producing.Add(1)
	props := actor.PropsFromFunc(p.receive, actor.WithMailbox(func() actor.Mailbox { return p }))
	c.producers[p] = c.system.Root.SpawnPrefix(props, "troupe-producer")
	return c.producers[p], nil
}

// PostUserMessage implements actor.Mailbox.
func (p *producer) PostUserMessage(envelope any) {
	_, message, sender := actor.UnwrapEnvelope(envelope)
	var trace map[string]string
	if e, ok := envelope.(*actor.MessageEnvelope); ok {
		trace = e.Header
	}
	var err error
	switch m := message.(type) {
	case *Produce:
		err = p.produce(m, sender, trace)
	case *Transaction:
		err = p.transact(m, sender, trace)
	case *actor.PoisonPill, *actor.Touch:
		p.Mailbox.PostUserMessage(envelope)
	default:
		err = invalid(fmt.Sprintf("a producer accepts *Produce and *Transaction, not %T", message))
	}
	if err != nil {
		p.client.fail(sender, message, err)
	}
}

func (p *producer) produce(m *Produce, sender *actor.PID, trace map[string]string) error {
	if p.config.TransactionalID != "" {
		return invalid("a producer with a TransactionalID accepts only *Transaction")
	}
	if err := m.validate(); err != nil {
		return err
	}
	size := m.size()
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.admit(size); err != nil {
		return err
	}
	p.charge(size)
	p.pending.add(m, sender, size, trace)
	return nil
}

// admit waits until the buffer has space for a request. The caller holds mu.
func (p *producer) admit(size int) error {
	if p.full(size) && p.config.MaxBlock > 0 {
		p.awaitSpace(size)
	}
	switch {
	case p.closed:
		return ErrClosed
	case p.full(size):
		return ErrBufferFull
	}
	return nil
}

// charge takes buffer space for a request, and schedules submit. The caller holds mu and adds the request to pending.
func (p *producer) charge(size int) {
	switch {
	case p.buffered == 0:
		p.timer.Reset(0)
	case len(p.pending.requests) == 0:
		p.timer.Reset(linger)
	}
	p.buffered += size
}

func (p *producer) full(size int) bool {
	return p.buffered > 0 && p.buffered+size > p.config.BufferBytes
}

func (p *producer) awaitSpace(size int) {
	expired := false
	timer := time.AfterFunc(p.config.MaxBlock, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		expired = true
		p.changed.Broadcast()
	})
	defer timer.Stop()
	for p.full(size) && !p.closed && !expired {
		p.changed.Wait()
	}
}

// submit passes the collected requests to the inner producer.
func (p *producer) submit() {
	p.submitting.Lock()
	defer p.submitting.Unlock()
	p.mu.Lock()
	requests := p.pending.take()
	p.inFlight += len(requests)
	p.mu.Unlock()
	for _, r := range requests {
		p.client.cluster.System().Ask(p.inner, r.command(), 0, func(reply any, _ error) { p.complete(r, reply) })
	}
}

// complete frees a request's space before its responses are sent, which could wait for a sender that waits for space.
func (p *producer) complete(r request, reply any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.buffered -= r.size()
	p.inFlight--
	if p.inFlight == 0 && p.buffered > 0 {
		p.timer.Reset(0)
	}
	p.addResult(r, reply)
	p.changed.Broadcast()
}

// addResult has the actor respond to a request. The caller holds mu.
func (p *producer) addResult(r request, reply any) {
	p.results = append(p.results, result{r, reply})
	if len(p.results) == 1 {
		p.Mailbox.PostUserMessage(resultsReady{})
	}
}

func (p *producer) receive(ctx actor.Context) {
	switch ctx.Message().(type) {
	case resultsReady:
		p.respond()
	case *actor.Stopping:
		p.stop()
	}
}

func (p *producer) respond() {
	p.mu.Lock()
	results := p.results
	p.results = nil
	p.mu.Unlock()
	for _, r := range results {
		r.request.respond(p.client, r.reply)
	}
}

// stop rejects new requests and waits for the results of the others.
func (p *producer) stop() {
	p.mu.Lock()
	p.closed = true
	p.changed.Broadcast()
	held := slices.Collect(maps.Keys(p.held))
	p.mu.Unlock()
	for _, t := range held {
		t.release(ErrClosed)
	}
	p.mu.Lock()
	for p.buffered > 0 {
		p.changed.Wait()
	}
	p.mu.Unlock()
	p.respond()
	p.timer.Stop()
	c := p.client
	c.cluster.System().Stop(p.inner)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.producers, p)
	c.producing.Done()
}
