package removal

import "testing"

func TestTruncation(t *testing.T) {
	for name, c := range map[string]struct {
		request Truncation
		want    Verdict
	}{
		"an uncommitted tail":                 {Truncation{To: 20, MatchedEpoch: 3}, Delete},
		"a tail with acks=1":                  {Truncation{To: 20, MatchedEpoch: 3, AcknowledgedEnd: 21}, Spare},
		"a tail after a restart":              {Truncation{To: 20, MatchedEpoch: -1}, Spare},
		"a tail after an unclean election":    {Truncation{To: 20, UncleanEpoch: 4}, Report},
		"a tail that no election saw":         {Truncation{To: 20, MatchedEpoch: -1, PossibleLossEpoch: 4}, Refuse},
		"nothing":                             {Truncation{To: 30, MatchedEpoch: -1}, Delete},
		"only deleted records were committed": {Truncation{To: 5, Start: 20}, Delete},
		"a committed record":                  {Truncation{To: 19}, Refuse},
		"after an unclean election":           {Truncation{To: 19, UncleanEpoch: 4}, Report},
		"committed since that election":       {Truncation{To: 19, UncleanEpoch: 3}, Refuse},
		"survived that election":              {Truncation{To: 19, UncleanEpoch: 4, MatchedEpoch: 4}, Refuse},
		"all is fetched again":                {Truncation{Refetched: 30}, Delete},
		"less is fetched again":               {Truncation{Refetched: 19}, Refuse},
		"another history is fetched":          {Truncation{Refetched: 30, UncleanEpoch: 4}, Report},
		"it may be another history":           {Truncation{Refetched: 30, PossibleLossEpoch: 4}, Compare},

		"offsets reused after an election without this log": {
			Truncation{To: 20, MatchedEpoch: -1, PossibleLossEpoch: 4, LeaderHighWatermark: 21}, Report,
		},
		"running, and not heard":      {Truncation{To: 20, MatchedEpoch: 3, PossibleLossEpoch: 4}, Report},
		"written after that election": {Truncation{To: 20, MatchedEpoch: 3, PossibleLossEpoch: 3}, Delete},

		"sealed by a member": {
			Truncation{To: 20, MatchedEpoch: -1, PossibleLossEpoch: 4, Unacknowledged: true, MemberAtLoss: true}, Spare,
		},
		"sealed, but a successor may have committed it": {
			Truncation{To: 20, MatchedEpoch: 3, PossibleLossEpoch: 4, Unacknowledged: true}, Report,
		},
		"of a member without a seal": {
			Truncation{To: 20, MatchedEpoch: 3, PossibleLossEpoch: 4, MemberAtLoss: true}, Report,
		},
		"sealed before an unclean election": {
			Truncation{To: 20, UncleanEpoch: 4, PossibleLossEpoch: 4, Unacknowledged: true, MemberAtLoss: true}, Report,
		},
		"after a forced handover":         {Truncation{To: 20, MatchedEpoch: 3, ForcedEpoch: 4}, Report},
		"the same, never acknowledged":    {Truncation{To: 20, ForcedEpoch: 4, Unacknowledged: true}, Delete},
		"written after a forced handover": {Truncation{To: 20, MatchedEpoch: 3, ForcedEpoch: 3}, Delete},
	} {
		r := c.request
		r.HighWatermark, r.End, r.CommittedEpoch, r.TailEpoch = 20, 30, 3, 3
		if got := Decide(r); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestDeletionNeedsProof(t *testing.T) {
	for name, c := range map[string]struct {
		evidence Evidence
		want     Verdict
	}{
		"a deleted topic":  {Replica{TopicDeleted: true}, Delete},
		"a former replica": {Replica{}, Compare},

		"a log below a tiered leader's files":    {Bypassed{End: 9, AgreedEpoch: 3, SuspectEpoch: 3}, Delete},
		"the same after an unclean election":     {Bypassed{End: 9, AgreedEpoch: 3, SuspectEpoch: 4}, Compare},
		"the same with all its records expired":  {Bypassed{RemoteStart: 9, End: 9, SuspectEpoch: 4}, Delete},
		"the same without a suspicious election": {Bypassed{End: 9, AgreedEpoch: -1}, Delete},

		"retention":                      {Expiry{Before: 5, HighWatermark: 5}, Delete},
		"retention of the tail":          {Expiry{Before: 6, HighWatermark: 5}, Refuse},
		"a complete copy elsewhere":      {Moved{Bytes: 9, CopiedBytes: 9}, Delete},
		"an incomplete copy elsewhere":   {Moved{Bytes: 9, CopiedBytes: 8}, Refuse},
		"a spare copy":                   {Surplus{}, Delete},
		"a held copy":                    {Surplus{Held: true}, Refuse},
		"a discarded copy":               {Surplus{Held: true, Discarded: true}, Delete},
		"a held copy of a topic deleted": {Surplus{Held: true, TopicDeleted: true}, Delete},

		"the leader has committed it": {Comparison{Common: 9, End: 9, Match: Same, HighWatermark: 9}, Delete},
		"only the leader has it":      {Comparison{Common: 9, End: 9, Match: Same, HighWatermark: 8}, Compare},
		"an epoch was used twice":     {Comparison{End: 9, Match: Different, HighWatermark: 9}, Report},
		"an uncommitted tail": {
			Comparison{Common: 5, End: 9, TailEpoch: 2, SuspectEpoch: 2, HighWatermark: 9}, Spare,
		},
		"a tail that may be lost": {Comparison{Common: 5, End: 9, TailEpoch: 2, SuspectEpoch: 3}, Report},
		"a repaired log":          {Comparison{Corrupt: true, Common: 9, End: 9, HighWatermark: 9}, Spare},
		"reported, then expired":  {Comparison{Reported: true, Common: 9, End: 9, HighWatermark: 99}, Report},
		"reported, then elected": {
			Comparison{Reported: true, Common: 9, End: 9, Match: Same, HighWatermark: 9}, Delete,
		},
	} {
		if got := Decide(c.evidence); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
