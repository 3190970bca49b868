package workload

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	actorclient "github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/native"
)

// Audience is what a streams application has around it: before any fault it makes its topics and fills its global table, and after the last one it reads input and
// results, and has them judged. Nothing befalls its machine.
type Audience struct {
	coordinated
	peers []string
	hosts []*sim.Host // its own, and those of the instances
	ready bool
	left  bool

	reader  actorclient.Reader
	cursors []*actorclient.Cursor // the partitions of the input, and last that of the results
	streams check.Streams
	reading bool
	judged  bool // wrong is about all that was read
	wrong   string
}

// StartAudience begins with the preparations.
func StartAudience(s *Stage, host *sim.Host, peers []string) *Audience {
	a := &Audience{coordinated: newCoordinated(s, host.Name), peers: peers, hosts: []*sim.Host{host}, streams: tallyCheck()}
	a.try(stepTimeout, a.createRequest, func(r kmsg.Response) bool {
		made := !slices.ContainsFunc(r.(*kmsg.CreateTopicsResponse).Topics, func(t kmsg.CreateTopicsResponseTopic) bool {
			return a.refuses(t.ErrorCode) && t.ErrorCode != int16(protocol.TopicAlreadyExists)
		})
		if made {
			s.join(host.Boot(), peers, a.fill)
		}
		return made
	}, func() {}, func() {})
	return a
}

func (a *Audience) createRequest() kmsg.Request {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = a.version(req, 0), 5000
	for i, name := range []string{ResultsTopic.Name, NamesTopic.Name} {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(1 + i), ReplicationFactor: int16(a.stage.Replicas)})
	}
	return req
}

// fill writes the rows of the global table.
func (a *Audience) fill(p *sim.Process, c *native.Client) {
	m := &protocol.ProduceRecords{Topic: NamesTopic.Name, Partition: protocol.AnyPartition, Records: NameRows()}
	c.System().Ask(a.stage.spawn(c, actorclient.Produce(actorclient.Production{Routes: c.Routes()})), m, answerMax, func(reply any, err error) {
		a.ready = err == nil && !reply.(*protocol.RecordsProduced).Failed()
		p.After(0, func() { p.Exit() })
	})
}

// Ready reports that instances may start.
func (a *Audience) Ready() bool { return a.ready }

// Idle implements Coordinated.
func (a *Audience) Idle() bool { return true }

// Behind implements Coordinated: all that is acknowledged of the input is read, and the results are exactly those of what is read. It reads from the first time on that it is asked.
func (a *Audience) Behind() string {
	if !a.reading {
		a.reading = true
		a.stage.join(a.hosts[0].Boot(), a.peers, func(_ *sim.Process, c *native.Client) {
			a.reader = actorclient.Reader{Routes: c.Routes(), FetchBytes: 1 << 20}
			a.stage.spawn(c, actors.Spec{New: func() actors.Actor { return a }})
		})
	}
	if !a.judged {
		a.judged, a.wrong = true, a.judge()
	}
	return a.wrong
}

func (a *Audience) judge() string {
	if len(a.cursors) == 0 {
		return "the audience has not found the results"
	}
	for _, c := range a.cursors {
		if acknowledged := a.stage.highest[c.Partition]; c.Next < acknowledged {
			return fmt.Sprintf("the audience has read %v to %d, %d is acknowledged", c.Partition, c.Next, acknowledged)
		}
	}
	if wrong := a.streams.Wrong(); wrong != "" {
		return "of the streams application " + wrong
	}
	return ""
}

// Receive implements actors.Actor: it is the one that reads.
func (a *Audience) Receive(ctx *actors.Context, msg any) {
	if len(a.cursors) == 0 {
		a.open(ctx)
		return
	}
	at, records, fault := a.reader.Receive(ctx, msg)
	if at == nil {
		return
	}
	if fault.Failed() {
		a.stage.violate("the audience cannot read %v: %s %s", at.Partition, fault.Code.Name(), fault.Reason)
	}
	for _, r := range records {
		a.note(at.Partition, r.Value)
	}
	a.judged = a.judged && at.Dry
	a.reader.Read(ctx, at, true)
}

func (a *Audience) open(ctx *actors.Context) {
	results, known := a.reader.Routes.Topic(ResultsTopic.Name)
	if !known {
		ctx.After(errorWait, struct{}{})
		return
	}
	for _, at := range append(a.stage.allSpots(), spot{key: protocol.TopicPartition{Topic: results.ID}}) {
		a.cursors = append(a.cursors, &actorclient.Cursor{Partition: at.key})
		a.reader.Read(ctx, a.cursors[len(a.cursors)-1], true)
	}
	a.judged = false
}

func (a *Audience) note(from protocol.TopicPartition, value []byte) {
	topic := a.stage.byID(from.Topic)
	if topic == nil {
		r, err := parseResult(value)
		if err != nil {
			a.stage.violate("the audience has read %v", err)
		}
		a.streams.Results = append(a.streams.Results, r)
		a.stage.Seen["results "+string(r.Kind)]++
		return
	}
	e := EventOf(value, sim.Epoch)
	if e.Partition = from.Partition; topic == a.stage.topics[0] {
		a.streams.Left = append(a.streams.Left, e)
	} else {
		a.streams.Right = append(a.streams.Right, e)
	}
}

// Leave ends the audience and all instances for good.
func (a *Audience) Leave() {
	a.left = true
	for _, host := range a.hosts {
		if p := host.Process(); p != nil {
			p.Exit()
		}
	}
}
