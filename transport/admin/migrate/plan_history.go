package migrate

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// samplingTime bounds the reads by which a plan estimates the size of remote logs.
const samplingTime = 10 * time.Second

// remainder is the bytes of a partition that are not copied yet. DescribeLogDirs counts only the local ones.
type remainder struct {
	local, remote int64
	unknown       bool // the size of the remote part
}

// vendorTiering are the settings by which other brokers keep history that ListOffsets does not tell from local data.
var vendorTiering = []string{"confluent.tier.enable", "redpanda.remote.read"}

// remainders estimates what is left of each partition that lags.
func (m *Migration) remainders(ctx context.Context, progress []link.PartitionProgress) map[link.Partition]remainder {
	lagging, out := map[link.Partition]link.PartitionProgress{}, map[link.Partition]remainder{}
	var names []string
	for _, p := range progress {
		if p.Lag() > 0 {
			lagging[p.Partition], out[p.Partition] = p, remainder{local: bytesLeft(p), unknown: true}
			names = append(names, p.Topic)
		}
	}
	if len(names) == 0 {
		return out
	}
	topics, _ := m.config.Source.DescribeTopics(ctx, slices.Compact(names), false) // the others stay unknown
	ctx, cancel := context.WithTimeout(ctx, samplingTime)
	defer cancel()
	for _, t := range topics {
		opaque := slices.ContainsFunc(t.Configs, func(s admin.Setting) bool {
			return slices.Contains(vendorTiering, s.Key) && display.OrEmpty(s.Value) == "true"
		})
		for _, part := range t.Parts {
			if p, ok := lagging[link.Partition{Topic: t.Topic, Partition: part.Partition}]; ok && !opaque {
				out[p.Partition] = m.remainder(ctx, p, part)
			}
		}
	}
	return out
}

func (m *Migration) remainder(ctx context.Context, p link.PartitionProgress, tiers admin.Partition) remainder {
	if tiers.LocalStart == nil || *tiers.LocalStart <= p.Start {
		return remainder{local: bytesLeft(p), unknown: tiers.LocalStart != nil && *tiers.LocalStart < 0}
	}
	from, localStart := max(p.Start, p.Copied), min(*tiers.LocalStart, p.End)
	out := remainder{local: scaled(p.Bytes, p.End-max(from, localStart), p.End-localStart)}
	if from >= localStart {
		return out
	}
	if tiers.RemoteBytes != nil && *tiers.RemoteBytes > 0 && tiers.LastTiered != nil && *tiers.LastTiered >= p.Start {
		// The tiers overlap by at most the local bytes, however the sizes of the records vary.
		overlap := min(p.Bytes, scaled(p.Bytes, *tiers.LastTiered+1-localStart, p.End-localStart))
		out.remote = scaled(max(0, *tiers.RemoteBytes-overlap), localStart-from, localStart-p.Start)
		return out
	}
	offsets := record.OffsetRange{First: from, Last: localStart - 1} // Kafka does not report their size
	sampled, err := link.EstimateBytes(ctx, m.config.Source.Client, p.Partition, offsets)
	out.remote = sampled
	if err != nil {
		out.remote = scaled(p.Bytes, localStart-from, p.End-localStart)
		out.unknown = out.remote == 0
	}
	return out
}

func scaled(bytes, part, whole int64) int64 {
	return int64(float64(bytes) * float64(max(0, part)) / float64(max(1, whole)))
}
