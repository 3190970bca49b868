package removal

import (
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Truncation is the tail of a follower's log that the leader's response asks it to remove.
//
// A leader can lack committed records without knowing it, for example after its disk was restored from a snapshot. So a
// follower trusts its own high watermark over the leader, unless the controller has recorded an unclean election. With
// Refuse, it reports a conflict. Invariant: Start <= HighWatermark <= End.
type Truncation struct {
	// To is the first offset that the leader is not known to have.
	To                        int64
	Start, HighWatermark, End int64
	// Refetched is the leader's high watermark if the log starts again at To without a comparison of epochs, else 0.
	Refetched int64
	// CommittedEpoch is the leader epoch of the last record below the high watermark.
	CommittedEpoch protocol.LeaderEpoch
	// TailEpoch is that of the first record to be removed.
	TailEpoch protocol.LeaderEpoch
	// MatchedEpoch is the last epoch whose leader had this log since it was opened, or NoLeaderEpoch.
	MatchedEpoch protocol.LeaderEpoch
	// UncleanEpoch is the leader epoch of the last unclean election, or 0.
	UncleanEpoch protocol.LeaderEpoch
	// PossibleLossEpoch is the last epoch whose leader was elected without hearing every candidate, or 0.
	PossibleLossEpoch protocol.LeaderEpoch
	// LeaderHighWatermark is from the response.
	LeaderHighWatermark int64
	// Unacknowledged says that this replica wrote the tail as the leader, and that its seal covers all of it.
	Unacknowledged bool
	// MemberAtLoss says that every commit before PossibleLossEpoch needed the confirmation of this replica.
	MemberAtLoss bool
	// ForcedEpoch is the last epoch that replaced this replica as the leader without its confirmation, or 0.
	ForcedEpoch protocol.LeaderEpoch
	// AcknowledgedEnd is where the records end that this replica is known to have acknowledged with acks=1.
	AcknowledgedEnd int64
}

func (t Truncation) verdict() Verdict {
	from := max(t.To, t.Start)
	if from >= t.End || mutation.Is(mutation.TruncateCommitted) {
		return Delete
	}
	// An unclean election excuses only the history before it, and only until this log has matched a later leader's.
	unclean := t.UncleanEpoch > max(0, t.CommittedEpoch, t.MatchedEpoch)
	// After such an election the high watermark proves nothing: its checkpoint may be a minute old.
	unheard := t.PossibleLossEpoch > max(0, t.TailEpoch, t.MatchedEpoch)
	disproved := unheard && t.Unacknowledged && t.MemberAtLoss
	unheard = unheard && !disproved
	// A planned handover was to keep the records of acks=1 too.
	forced := t.ForcedEpoch > max(0, t.TailEpoch, t.MatchedEpoch) && !t.Unacknowledged
	suspect := unheard || forced || t.UncleanEpoch > max(0, t.TailEpoch, t.MatchedEpoch)
	restarted := t.MatchedEpoch == protocol.NoLeaderEpoch
	if !unclean { // the leader's committed records are those of this log
		from = max(from, t.Refetched)
	}
	switch {
	case from >= t.End && suspect:
		return Compare
	case from >= t.End:
		return Delete
	case from < t.HighWatermark && !unclean:
		return Refuse
	case from < t.HighWatermark:
		return Report
	case unheard && !unclean && restarted && t.LeaderHighWatermark <= t.To:
		return Refuse // electing this log loses nothing
	case suspect:
		return Report
	case unclean || restarted || disproved || from < t.AcknowledgedEnd:
		return Spare
	}
	return Delete
}
