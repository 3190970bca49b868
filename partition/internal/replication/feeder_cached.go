package replication

import "github.com/troupe-broker/troupe/actors/protocol"

// cachedBytesMax bounds what the feeder copies for one response within its turn. Above it, the copy outweighs the cost
// of waking another thread, and would delay the other followers.
const cachedBytesMax = 256 << 10

// readCached does the leading jobs that need no disk, and returns the bytes that it read.
func readCached(out *readOut, jobs []feedJob) (bytes int) {
	out.parts = make([]protocol.PulledPartition, 0, len(jobs))
	for i := range jobs {
		part, ok := jobs[i].readCached(cachedBytesMax - bytes)
		if !ok {
			break
		}
		bytes += len(part.Batches)
		out.parts = append(out.parts, part)
	}
	return bytes
}

// readCached is read for the usual case: the follower is in the leader's epoch, and lacks only the newest batches.
func (j *feedJob) readCached(most int) (out protocol.PulledPartition, ok bool) {
	if j.handle == nil {
		return out, false
	}
	v, at := localView(j.handle, &out), j.at
	if v.Check(at.LeaderEpoch) != protocol.None || at.LastEpoch != v.LeaderEpoch || at.Forgot ||
		at.End < v.LogStartOffset || at.End > v.LogEndOffset || j.beyondComparison(v) {
		return out, false
	}
	out = protocol.PulledPartition{
		Partition: at.Partition, LeaderEpoch: at.LeaderEpoch, From: at.End,
		HighWatermark: v.HighWatermark, LogStart: v.LogStartOffset, Tiered: out.Tiered, RemoteStart: out.RemoteStart,
	}
	if at.End < v.LogEndOffset {
		out.Batches, out.Buffer = v.Log.CopyCached(at.End, most)
		return out, out.Batches != nil
	}
	return out, true
}
