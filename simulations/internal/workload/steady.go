package workload

import "github.com/troupe-broker/troupe/actors/protocol"

// Rate is the number of records that a steady producer sends to a partition every Settings.Pace.
type Rate struct {
	Partition protocol.TopicPartition
	Records   int
}

// Use makes the clients use a topic that the caller has created.
func (s *Stage) Use(t *Topic) { s.addTopic(t) }

// StartSteadyProducer starts an idempotent producer whose load does not vary.
func StartSteadyProducer(s *Stage, name string, rates []Rate) *Producer {
	p := &Producer{client: newClient(s, name), idempotent: true, acks: -1}
	p.renew()
	p.identify()
	p.produceSteadily(rates)
	return p
}

func (p *Producer) produceSteadily(rates []Rate) {
	if p.stage.stopped {
		return
	}
	p.stage.env.After(p.stage.Pace, func() { p.produceSteadily(rates) })
	if !p.identified {
		return
	}
	var batches []pair
	for _, rate := range rates {
		l := p.lane(p.stage.byID(rate.Partition.Topic), rate.Partition)
		if !l.draining && len(l.batches) < inFlightMax && p.leaderOf(l) != nil {
			batches = append(batches, pair{l, p.composeRecords(l, rate.Records)})
		}
	}
	p.send(batches)
}
