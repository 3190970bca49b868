package admin

import "testing"

func TestUncleanCandidatesRankByEpochThenLogEnd(t *testing.T) {
	log := func(epoch int32, end int64) ElectionCandidate {
		return ElectionCandidate{LastEpoch: epoch, LogEnd: end}
	}
	ascending := []ElectionCandidate{log(-1, -1), log(-1, 0), log(1, 10), log(1, 1000), log(2, 20), log(-1, 2000)}
	for i, better := range ascending[1:] {
		if compareCandidates(ascending[i], better) >= 0 {
			t.Errorf("%+v does not beat %+v", better, ascending[i])
		}
	}
}
