package delivery

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// TestWhatAMemberFetchesFrom has a request forget millions of partitions, which must not be compared with each that there is.
func TestWhatAMemberFetchesFrom(t *testing.T) {
	all := make([]protocol.TopicPartition, 5000)
	for i := range all {
		all[i].Partition = int32(i)
	}
	s := &Session{}
	s.Take(&protocol.ShareFetch{Partitions: slices.Concat(all, all), Forgotten: slices.Repeat([]protocol.TopicPartition{all[7], {Partition: -1}}, 1<<20)})
	if want := slices.Delete(slices.Clone(all), 7, 8); !slices.Equal(s.Partitions, want) {
		t.Errorf("%d partitions", len(s.Partitions))
	}
}

func TestRequestsFitTheirSession(t *testing.T) {
	open := &Session{}
	open.Take(&protocol.ShareFetch{})
	acks := make([]protocol.PartitionAcks, 1)
	for _, c := range []struct {
		of   *Session
		m    protocol.ShareFetch
		full bool
		want protocol.Code
	}{
		{nil, protocol.ShareFetch{}, false, protocol.None},
		{nil, protocol.ShareFetch{}, true, protocol.ShareSessionLimitReached},
		{open, protocol.ShareFetch{}, true, protocol.None},
		{open, protocol.ShareFetch{AcksOnly: true}, false, protocol.InvalidShareSessionEpoch},
		{open, protocol.ShareFetch{Acks: acks}, false, protocol.InvalidRequest},
		{nil, protocol.ShareFetch{Epoch: 1}, false, protocol.ShareSessionNotFound},
		{nil, protocol.ShareFetch{Epoch: -1}, false, protocol.ShareSessionNotFound},
		{open, protocol.ShareFetch{Epoch: 1, Acks: acks}, true, protocol.None},
		{open, protocol.ShareFetch{Epoch: 2}, false, protocol.InvalidShareSessionEpoch},
		{open, protocol.ShareFetch{Epoch: -1}, false, protocol.None},
	} {
		if got := CheckSession(c.of, &c.m, c.full); got != c.want {
			t.Errorf("epoch %d: %s, want %s", c.m.Epoch, got.Name(), c.want.Name())
		}
	}
}
