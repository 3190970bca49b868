package placement

import (
	"fmt"
	"slices"
)

// spreadRacks moves replicas to a rack that has at least two fewer of the partition.
func (p *planner) spreadRacks() {
	var racks []*host // one broker of each
	brokers := map[string]int{}
	for _, h := range p.live {
		if h.Rack == "" {
			return // broker.rack is unused, or is being set node by node
		}
		brokers[h.Rack]++
		if brokers[h.Rack] == 1 {
			racks = append(racks, h)
		}
	}
	crowded, total := p.where(func(part *Partition) bool {
		from, others := p.mostCrowded(part)
		return others > 0 && slices.ContainsFunc(racks, func(h *host) bool {
			n := p.inRack(part, from, h)
			return n < others && n < brokers[h.Rack]
		}) && p.movable(part)
	})
	for _, part := range crowded {
		if p.copies >= p.CopiesMax {
			return
		}
		from, others := p.mostCrowded(part)
		to := p.destination(part, func(h *host) bool {
			return p.inRack(part, from, h) < others && p.holds(h, part, total)
		}, p.byRackThenSpace(part, from))
		if to != nil {
			p.move(part, from, to, ForRack, fmt.Sprintf("rack %q has %d replicas and %q has %d",
				from.Rack, others+1, to.Rack, p.inRack(part, from, to)))
		}
	}
}

// mostCrowded returns the last replica in the rack that has most of a partition, and the number of others there.
func (p *planner) mostCrowded(part *Partition) (last *host, others int) {
	for i, id := range part.Replicas {
		h, n := p.host(id), 0
		for _, earlier := range part.Replicas[:i] {
			if p.host(earlier).Rack == h.Rack {
				n++
			}
		}
		if n >= others {
			last, others = h, n
		}
	}
	return last, others
}
