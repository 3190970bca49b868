package instance

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// fetchTarget is how large the records of one partition in one fetch should be after decompression, in bytes.
	fetchTarget = 2 << 20
	// ratioAtFirst is the compression ratio that is assumed until a batch has been read.
	ratioAtFirst = 32
	// ratioDecay is by how much the remembered ratio shrinks with each batch that is less compressed.
	ratioDecay = 0.8
)

// fetchSizer makes fetches smaller the better their records are compressed. The client decompresses a whole response at
// once, so that a fixed limit of 1 MiB could take a gigabyte. A batch is fetched whatever its size.
type fetchSizer struct {
	mu                    sync.Mutex
	client                *kgo.Client
	total, partitionLimit int32 // as configured
	ratio                 float64
}

// newSizedClient returns a client with a fetchSizer.
func newSizedClient(options []kgo.Opt) (*kgo.Client, error) {
	s := &fetchSizer{ratio: ratioAtFirst}
	s.mu.Lock()
	defer s.mu.Unlock()
	var err error
	s.client, err = kgo.NewClient(slices.Concat(options, []kgo.Opt{kgo.WithHooks(s)})...)
	if err != nil {
		return nil, err
	}
	s.total, _ = s.client.OptValue(kgo.FetchMaxBytes).(int32)
	s.partitionLimit, _ = s.client.OptValue(kgo.FetchMaxPartitionBytes).(int32)
	s.apply()
	return s.client, nil
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (s *fetchSizer) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ratio = max(1, s.ratio*ratioDecay, float64(m.UncompressedBytes)/float64(max(m.CompressedBytes, 1)))
	s.apply()
}

func (s *fetchSizer) apply() {
	s.client.UpdateFetchMaxBytes(s.total, min(s.partitionLimit, max(1, int32(fetchTarget/s.ratio))))
}
