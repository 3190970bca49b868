package api

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

const (
	migrationRequest  tagged.Field[record.MigrationRequest]  = record.MigrationTag
	migrationResponse tagged.Field[record.MigrationResponse] = record.MigrationTag
	finishedRequest   tagged.Field[struct{}]                 = record.FinishedTag
	finishedResponse  tagged.Field[[]record.OffsetRange]     = record.FinishedTag
)

// finishedRanges is the value of record.FinishedTag.
func finishedRanges(s *protocol.ShareState) (out []record.OffsetRange) {
	for _, r := range s.Runs {
		if r.Done {
			out = append(out, record.OffsetRange{First: r.First, Last: r.Last})
		}
	}
	return out
}

// replyWithMigration serves record.MigrationTag. It reports false without one.
func (c *Call) replyWithMigration(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) bool {
	img := c.Conn.Images.Load()
	q, err := migrationRequest.Get(&req.UnknownTags)
	if q == nil && err == nil {
		return false
	}
	result := record.MigrationResponse{ProducerIDFloor: int64(img.ProducerIDFloor)}
	done := func(fault protocol.Fault) {
		if fault.Failed() {
			out.ErrorCode, out.ErrorMessage = c.failed(fault.Code), messageOf(fault)
		}
		migrationResponse.Set(&out.UnknownTags, result)
		c.reply(out)
	}
	switch {
	case err != nil || q.ReserveAbove != nil && len(q.Truncate) > 0:
		done(protocol.Fault{Code: protocol.InvalidRequest, Reason: "invalid migration request"})
	case q.ReserveAbove != nil:
		cmd := &protocol.ReserveProducerIDs{Above: protocol.ProducerID(*q.ReserveAbove), By: c.requester()}
		c.Conn.alter(cmd, c.deniedCluster(protocol.ACLClusterAction), func(answer any) {
			reserved := answer.(*protocol.ProducerIDsAllocated)
			result.ProducerIDFloor = int64(reserved.First)
			done(reserved.Fault)
		})
	case len(q.Truncate) > 0:
		c.truncateMirror(img, q, &result, done)
	default:
		done(protocol.Fault{})
	}
	return true
}

// truncateMirror reports the state of each partition, and has the controller record the truncations that are due.
func (c *Call) truncateMirror(
	img *image.Image, q *record.MigrationRequest, result *record.MigrationResponse, done func(protocol.Fault),
) {
	fault := c.deniedCluster(protocol.ACLClusterAction)
	if !fault.Failed() {
		fault.Code = c.denied(protocol.ACLDelete, protocol.ACLTopic, q.Topic)
	}
	t, ok := img.Topic(q.Topic)
	if !fault.Failed() && (!ok || len(q.Truncate) > int(t.NumPartitions())) {
		fault.Code = protocol.UnknownTopicOrPartition
	}
	if fault.Failed() {
		done(fault)
		return
	}
	cmd := &protocol.TruncateMirror{Topic: t.ID, By: c.requester()}
	for _, one := range q.Truncate {
		row, fault := c.planTruncation(t, one, cmd)
		row.ErrorCode, row.ErrorMessage = c.failed(fault.Code), fault.Reason
		result.Truncations = append(result.Truncations, row)
	}
	if len(cmd.Ends) == 0 {
		done(protocol.Fault{})
		return
	}
	c.Conn.alter(cmd, protocol.Fault{}, func(answer any) { done(answer.(*protocol.TruncationRecorded).Fault) })
}

// planTruncation returns the state of a partition, and adds it to cmd if its truncation is yet to be recorded.
func (c *Call) planTruncation(t *image.Topic, q record.TruncationRequest, cmd *protocol.TruncateMirror) (
	row record.TruncationResponse, fault protocol.Fault,
) {
	h, _, code := c.Conn.leaderOf(t, q.Partition)
	if code != protocol.None {
		return row, protocol.Fault{Code: code}
	}
	p, _ := t.Partition(q.Partition)
	v := h.View()
	if v.Check(p.LeaderEpoch) != protocol.None {
		return row, protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: v.Reason}
	}
	row.LeaderEpoch = int32(p.LeaderEpoch)
	last := protocol.Truncation{LeaderEpoch: protocol.NoLeaderEpoch, End: -1}
	if all := p.Truncations(); len(all) > 0 {
		last = all[len(all)-1]
	}
	recorded := q.LeaderEpoch != nil && int32(last.LeaderEpoch) > *q.LeaderEpoch
	switch {
	case recorded && last.End != q.End:
		fault = protocol.Fault{
			Code: protocol.InvalidRequest, Reason: fmt.Sprintf("another request has truncated it to %d", last.End),
		}
	case recorded, v.Config.Mirrored && last.End == q.End && v.LogEndOffset == q.End:
		row.Done = v.HighWatermark >= q.End
	default:
		if fault = partition.CheckTruncation(v, q.End); !fault.Failed() && q.LeaderEpoch != nil {
			end := protocol.MirrorEnd{Partition: q.Partition, LeaderEpoch: p.LeaderEpoch, End: q.End}
			cmd.Ends = append(cmd.Ends, end)
		}
	}
	return row, fault
}
