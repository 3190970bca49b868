package batches

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Scan reads a span without a consumer, which does not tell how far it has come in batches without records. It holds
// one response at a time.
type Scan struct {
	Span
	Committed bool // leave out aborted records
	Markers   bool // return transaction markers too
	// Fetch returns the leader's response for an offset. It may lower To.
	Fetch func(offset int64) (*kmsg.FetchResponseTopicPartition, error)
}

// Read advances From over responses without records. It returns the records of the first other response, which may
// reach beyond To, and the offset after that response.
//
// If there are no records and From is still below To, the leader has returned no batch. That alone is not the end of
// the log: the leader may be downloading the batch.
func (s *Scan) Read() (records []*kgo.Record, next int64, _ error) {
	options := kgo.ProcessFetchPartitionOpts{Topic: s.Topic, Partition: s.Partition, KeepControlRecords: s.Markers}
	if s.Committed {
		options.IsolationLevel = kgo.ReadCommitted()
	}
	for s.From < s.To {
		response, err := s.Fetch(s.From)
		if err != nil {
			return nil, s.From, err
		}
		options.Offset = s.From
		got, next := kgo.ProcessFetchPartition(options, response, kgo.DefaultDecompressor(), nil)
		switch {
		case got.Err != nil:
			return nil, s.From, got.Err
		case len(got.Records) > 0:
			return got.Records, next, nil
		case next <= s.From:
			return nil, s.From, nil
		}
		s.From = next
	}
	return nil, s.From, nil
}
