package scenarios

import (
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/simulations/internal/handlers"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// handlersMax bounds the work after the faults. Handlers hang for seconds, and panics delay retries by up to ten.
const handlersMax = 5 * time.Minute

// failingHandlers runs applications whose handlers panic, hang and are slow.
func failingHandlers(seed uint64, trace io.Writer) *Result {
	draw := sim.NewStream(seed, "handlers")
	plan := handlers.Draw(draw)
	r := newRun(seed, drawHandlerFaults(draw, plan), trace)
	o := &operator{run: r, draw: draw, conns: map[*node]*blockingConn{}}
	old := rand.Reader
	rand.Reader = r.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()

	o.prepareHandlers(plan)
	w := handlers.Start(r.world, plan, r.bootstrap(), r.seen)
	r.programs = w.Hosts
	nemesis := r.unleash()
	o.sleep(plan.Span)
	nemesis.heal()
	w.Heal()
	r.healed = true
	o.awaitFor(handlersMax, w.Unfinished)
	w.Cure()
	o.awaitFor(handlersMax, w.Unfinished)
	o.sleep(500 * time.Millisecond) // for duplicates to show
	o.awaitFor(handlersMax, w.Unfinished)

	out := r.result()
	out.Scenario, out.Acked, out.Drawn = "handlers", w.Records(), fmt.Sprintf("%d nodes, %+v", len(r.nodes), plan)
	return out
}

func drawHandlerFaults(s *sim.Stream, of handlers.Plan) Plan {
	p := Plan{
		Nodes: 1, Link: sim.DefaultLink, Timing: sim.DefaultTiming, LogDirs: "/one", Leisurely: true,
		Span: of.Span, Downtime: 300 * time.Millisecond, SegmentBytes: 1 << 20, IndexBytes: 500, Coordinators: true,
	}
	if !of.Faults {
		return p
	}
	p.Strikes = s.Duration(400*time.Millisecond, 2*time.Second)
	faults := []*time.Duration{&p.Kills, &p.CleanStops, &p.Pauses}
	if s.Chance(0.1) {
		p.Nodes, faults = 3, append(faults, &p.Wires)
	}
	for _, mean := range faults {
		if s.Chance(0.4) {
			*mean = s.Duration(time.Second, 4*time.Second)
		}
	}
	return p
}

// prepareHandlers starts the nodes, and creates the topics and the settings of the group.
func (o *operator) prepareHandlers(plan handlers.Plan) {
	for _, n := range o.nodes {
		n.overrides = map[string]string{
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
			"log.cleaner.backoff.ms": "15000", "log.cleaner.dedupe.buffer.size": "65536",
		}
		for _, e := range slices.Concat(n.peerSettings(), shareSettings, streamsSettings) {
			n.overrides[e.Key] = e.Value
		}
		n.boot()
	}
	o.until(setupMax, func() bool { return !o.any(func(n *node) bool { return !n.ready() }) })
	o.createHandlerTopic(handlers.InputTopic, plan.Partitions)
	o.createHandlerTopic(handlers.DeadLetterTopic, 1)
	switch plan.Kind {
	case handlers.Copier, handlers.Durable:
		o.createHandlerTopic(handlers.OutputTopic, plan.Partitions)
	case handlers.Queue:
		o.configureHandlerQueue(plan)
	}
	o.sleep(200 * time.Millisecond) // for all nodes to have the metadata
}

func (o *operator) createHandlerTopic(name string, partitions int) {
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: name, NumPartitions: int32(partitions), ReplicationFactor: int16(len(o.nodes)),
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "max.message.bytes", Value: kmsg.StringPtr(fmt.Sprint(handlers.MessageBytesMax))},
			{Name: "errors.deadletterqueue.group.enable", Value: kmsg.StringPtr("true")},
		},
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	insist(o, req, func(r *kmsg.CreateTopicsResponse) int16 { return r.Topics[0].ErrorCode })
}

func (o *operator) configureHandlerQueue(plan handlers.Plan) {
	group := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: handlers.Group,
	}
	set := func(name string, value any) {
		entry := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: kmsg.StringPtr(fmt.Sprint(value))}
		group.Configs = append(group.Configs, entry)
	}
	set("share.auto.offset.reset", "earliest")
	set("share.delivery.count.limit", plan.DeliveryLimit)
	set("share.key.order.enable", o.draw.Chance(0.5))
	if plan.DeadLetters() {
		set("errors.deadletterqueue.topic.name", handlers.DeadLetterTopic)
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1}
	req.Resources = append(req.Resources, group)
	insist(o, req, func(r *kmsg.IncrementalAlterConfigsResponse) int16 { return r.Resources[0].ErrorCode })
}
