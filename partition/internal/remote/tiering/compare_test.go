package tiering

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// comparedHead has offsets [0, 10) of epoch 1 and [10, 20) of epoch 3.
func comparedHead() *Head {
	return &Head{Leadership: Leadership{LeaderEpoch: 3}, End: 20,
		Epochs: []Epoch{{1, 0}, {3, 10}}, Last: LastBatch{3, 7}}
}

func local(start, highWatermark, end int64, pairs ...int64) Local {
	return Local{Start: start, HighWatermark: highWatermark, End: end, Epochs: epochs(pairs...)}
}

func truncated(l Local, epoch protocol.LeaderEpoch, end int64) Local {
	l.Truncations = []protocol.Truncation{{LeaderEpoch: epoch, End: end}}
	return l
}

func own(l Local, from int64) Local {
	l.Own = &from
	return l
}

func TestAhead(t *testing.T) {
	const no = -1
	for name, c := range map[string]struct {
		log    Local
		common int64
	}{
		"same log":                        {local(0, 20, 20, 1, 0, 3, 10), no},
		"longer log":                      {local(5, 20, 30, 1, 0, 3, 10), no},
		"log starts at the head's end":    {local(20, 20, 20), no},
		"empty disk":                      {local(0, 0, 0), 0},
		"prefix of the head":              {local(0, 15, 15, 1, 0, 3, 10), 15},
		"same epochs, own records":        {own(local(0, 15, 15, 1, 0, 3, 10), 12), no},
		"same epochs, no own record":      {own(local(0, 15, 15, 1, 0, 3, 10), 15), 15},
		"shorter, older, uncommitted":     {local(0, 10, 15, 1, 0, 2, 10), 10},
		"shorter, older, committed":       {local(0, 11, 15, 1, 0, 2, 10), no},
		"longer, older, uncommitted":      {local(0, 10, 30, 1, 0), 10},
		"longer, older, committed":        {local(0, 11, 30, 1, 0), no},
		"shorter, later epoch":            {local(0, 10, 15, 1, 0, 4, 10), no},
		"truncation the head has not had": {truncated(local(0, 15, 15, 1, 0, 3, 10), 4, 15), no},
		"truncation the head has had":     {truncated(local(0, 15, 15, 1, 0, 3, 10), 3, 15), 15},
	} {
		common, ahead := c.log.Ahead(comparedHead())
		if ahead != (c.common != no) || ahead && common != c.common {
			t.Errorf("%s: got %d, %v; want %d", name, common, ahead, c.common)
		}
	}
}

func TestDiverges(t *testing.T) {
	same := local(5, 30, 30, 1, 0, 3, 10)
	for name, c := range map[string]struct {
		log  Local
		at   *LastBatch
		want int64
	}{
		"same batch":                      {same, &LastBatch{3, 7}, 20},
		"same epochs, own records":        {own(local(5, 15, 15, 1, 0, 3, 10), 12), nil, 12},
		"compacted batch":                 {same, &LastBatch{3, 0}, 20},
		"removed batch":                   {same, nil, 20},
		"same epochs, other records":      {same, &LastBatch{3, 8}, 5},
		"log starts after the head":       {local(25, 30, 30, 4, 25), nil, 20},
		"shorter log":                     {local(0, 15, 15, 1, 0, 3, 10), nil, 15},
		"shorter log, other epoch":        {local(0, 15, 15, 1, 0, 4, 12), nil, 10},
		"later epoch":                     {local(0, 30, 30, 1, 0, 3, 10, 4, 14), &LastBatch{4, 7}, 14},
		"later epoch, removed batch":      {local(0, 30, 30, 1, 0, 3, 10, 4, 14), nil, 14},
		"epoch unknown after compaction":  {local(0, 30, 30, 1, 0), nil, 20},
		"truncation the head has not had": {truncated(same, 4, 12), &LastBatch{3, 7}, 12},
		"truncation the head has had":     {truncated(same, 3, 12), &LastBatch{3, 7}, 20},
	} {
		if got := c.log.Diverges(comparedHead(), c.at); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestAnUncompactedLogWinsBeforeItKnowsItsHighWatermark(t *testing.T) {
	w := confirmed(t)
	w.upload(0, 10, 20)
	for name, c := range map[string]struct {
		local Local
		ahead bool
	}{
		"uncompacted records": {Local{End: 10, Uncompacted: true}, false},
		"uncommitted records": {Local{End: 10}, true},
		"no records":          {Local{Start: 10, End: 10, Uncompacted: true}, true},
	} {
		c.local.Own = new(int64)
		_, ahead := c.local.Ahead(w.head())
		equal(t, name, ahead, c.ahead)
	}
}
