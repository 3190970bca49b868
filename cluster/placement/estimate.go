package placement

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Reported values are clamped, so that no sum overflows.
const (
	rateMax = 1 << 40
	sizeMax = 1 << 46
	diskMax = 1 << 50
)

// cutOffMin is the length from which a list of the busiest partitions may be incomplete.
const cutOffMin = 8

func clamp(value, most int64) int64 { return min(max(value, 0), most) }

func (r *Report) rate() int64 { return clamp(r.BytesIn, rateMax) + clamp(r.BytesOut, rateMax) }

func (b *Broker) setDisk(r Report) {
	b.Capacity = clamp(r.Capacity, diskMax)
	b.Free = clamp(r.Free, b.Capacity)
	b.Roomiest.Capacity = clamp(r.Roomiest.Capacity, b.Capacity)
	b.Roomiest.Free = clamp(r.Roomiest.Free, b.Roomiest.Capacity)
}

// claim is a value that a broker reports for a partition.
type claim struct {
	broker protocol.NodeID
	value  int64
}

// remainder is the part of a broker's total that its report does not list.
type remainder struct {
	total, count int64
	most         int64 // of one partition: the smallest listed value
}

func (r *remainder) mean() int64 { return min(r.most, r.total/max(1, r.count)) }

// list adds a broker's measurements to claims.
func list(claims map[Key][]claim, broker protocol.NodeID, listed []Measurement, total, most int64) *remainder {
	rest := &remainder{total: total, most: most}
	for _, m := range listed {
		value := clamp(m.Value, most)
		claims[m.Key] = append(claims[m.Key], claim{broker, value})
		rest.total, rest.most = max(0, rest.total-value), min(rest.most, value)
	}
	if rest.total < total/10_000 { // gossip rounds the listed values
		rest.total = 0
	}
	return rest
}

// claimed returns the highest value that a replica of the partition reports.
func (p *Partition) claimed(claims []claim) (value int64) {
	for _, c := range claims {
		if slices.Contains(p.Replicas, c.broker) || slices.Contains(p.Removing, c.broker) {
			value = max(value, c.value)
		}
	}
	return value
}

// Estimate sets the disks, rates and sizes from reports. A partition that no report lists gets an equal share of what
// its leader's lists leave over. A rate counts for the current leader, whichever replica reported it, so a report from
// before a move does not cause the move again.
func (c *Cluster) Estimate(reports map[protocol.NodeID]Report) {
	rates, sizes := map[Key][]claim{}, map[Key][]claim{}
	restRate, restSize := map[protocol.NodeID]*remainder{}, map[protocol.NodeID]*remainder{}
	for i := range c.Brokers {
		b := &c.Brokers[i]
		r := reports[b.ID]
		b.setDisk(r)
		restSize[b.ID] = list(sizes, b.ID, r.Largest, clamp(r.Stored, diskMax), sizeMax)
		restSize[b.ID].count = -int64(len(r.Largest))
		restRate[b.ID] = list(rates, b.ID, r.Busiest, r.rate(), rateMax)
		if len(r.Busiest) < cutOffMin {
			restRate[b.ID].most = 0 // the other partitions are idle, and the rest is fetched from followers
		}
	}
	for i := range c.Partitions {
		p := &c.Partitions[i]
		key := KeyOf(p.ID)
		p.Rate, p.Size = p.claimed(rates[key]), p.claimed(sizes[key])
		p.measured, p.SizeMax = p.Rate > 0, p.Size
		if rest := restRate[p.Leader]; rest != nil && !p.measured && !p.Coordinator {
			rest.count++
		}
		for _, id := range p.Replicas {
			if rest := restSize[id]; rest != nil {
				rest.count++
			}
		}
	}
	for i := range c.Partitions {
		p := &c.Partitions[i]
		if rest := restRate[p.Leader]; rest != nil && !p.measured && !p.Coordinator {
			p.Rate = rest.mean()
		}
		if rest := restSize[p.Leader]; rest != nil && p.Size == 0 {
			p.Size, p.SizeMax = rest.mean(), min(rest.most, rest.total)
		}
	}
	for i := range c.Brokers {
		rest := restRate[c.Brokers[i].ID]
		c.Brokers[i].OtherRate = rest.total - rest.mean()*rest.count
	}
}
