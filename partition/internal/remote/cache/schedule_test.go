package cache

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	modelChunk = 1 << 20
	modelFetch = modelChunk / 4
	modelStep  = 50 * time.Millisecond // also the time of a download, and of a spill
)

// model runs a schedule with clients that read endless partitions. It splits no chunks.
type model struct {
	schedule
	t          *testing.T
	seed       uint64
	now        time.Duration
	clients    []*modelClient
	loading    []*entry
	downloaded int64
}

type modelClient struct {
	reader
	pause, due time.Duration // after a fetch with records
	// impatient pauses after an empty fetch too. merges reads only the partitions that are furthest behind.
	impatient, merges bool
	chunks            []*entry // by partition
	positions         []int64
}

func (m *model) join(partitions int, pause time.Duration) *modelClient {
	c := &modelClient{pause: pause, chunks: make([]*entry, partitions), positions: make([]int64, partitions)}
	m.clients = append(m.clients, c)
	m.readers = append(m.readers, &c.reader)
	return c
}

func (m *model) fetch(c *modelClient) {
	before, behind := c.read, slices.Min(c.positions)
	for i, en := range c.chunks {
		if c.merges && c.positions[i] > behind {
			continue
		}
		if en == nil || en.state == evicted {
			en = &entry{extent: tiering.Extent{Size: modelChunk}}
			c.chunks[i] = en
		}
		m.want(m.now, &c.reader, en, true)
		if en.state != ready {
			continue
		}
		c.positions[i] += modelFetch
		finished := c.positions[i]%modelChunk == 0
		en.consume(&c.reader, modelFetch, finished)
		if finished {
			c.chunks[i] = nil
		}
	}
	if c.impatient || c.read > before {
		c.due = m.now + c.pause
	}
}

func (m *model) step() {
	m.now += modelStep
	for _, en := range m.loading {
		m.finish(m.now, en, true)
		m.free(en)
	}
	for _, c := range m.clients {
		if c.due <= m.now {
			m.fetch(c)
		}
	}
	m.loading = m.plan(m.now).begin
	m.downloaded += int64(len(m.loading)) * modelChunk
	size, memory := int64(len(m.chunks))*modelChunk, int64(len(m.loading))*modelChunk
	m.check(size == m.size && size <= max(m.sizeMax, modelChunk), "the size is out of bounds")
	m.check(memory == m.memory && memory <= max(m.memoryMax, modelChunk), "the memory is out of bounds")
	m.check(len(m.loading) <= m.downloadsMax, "there are too many downloads")
	m.check(float64(m.downloaded-modelChunk) <= float64(m.rate)*m.now.Seconds(), "the quota is exceeded")
}

func (m *model) run(d time.Duration) {
	for range d / modelStep {
		m.step()
	}
}

func (m *model) until(limit time.Duration, failure string, done func() bool) {
	for end := m.now + limit; !done(); m.step() {
		m.check(m.now < end, failure)
	}
}

func (m *model) check(ok bool, failure string) {
	if !ok {
		m.t.Fatalf("seed %d, %d clients, %+v, at %v: %s", m.seed, len(m.clients), m.limits, m.now, failure)
	}
}

func eachModel(t *testing.T, test func(*model, *rand.Rand)) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		test(&model{t: t, seed: seed, schedule: schedule{limits: limits{
			sizeMax: modelChunk / 2 << r.IntN(9), memoryMax: modelChunk / 2 << r.IntN(7), downloadsMax: 1 + r.IntN(10),
			rate: []int64{math.MaxInt64, 5 * modelChunk}[r.IntN(2)],
		}}}, r)
	}
}

func TestEveryPartitionOfEveryReaderProgresses(t *testing.T) {
	eachModel(t, func(m *model, r *rand.Rand) {
		for range 1 + r.IntN(8) {
			c := m.join(1<<r.IntN(5), modelStep<<r.IntN(8))
			c.impatient, c.merges = r.IntN(4) == 0, r.IntN(4) == 0
		}
		read := int64(0)
		for _, c := range m.clients {
			m.until(time.Hour, "a partition starves", func() bool { return slices.Min(c.positions) > 0 })
		}
		for _, c := range m.clients {
			read += c.read
		}
		unread := m.size + int64(len(m.clients))*4*modelChunk
		m.check(m.downloaded-unread <= 5*read/modelFetch*modelChunk, "most downloads are never read")
	})
}

func TestANewReaderIsServedWithinASecond(t *testing.T) {
	eachModel(t, func(m *model, r *rand.Rand) {
		for range 1 + r.IntN(20) {
			m.join(50, modelStep<<r.IntN(7))
		}
		for _, c := range m.clients {
			m.until(time.Minute, "a reader starves", func() bool { return c.read > 0 })
		}
		m.run(time.Duration(r.IntN(100)) * modelStep)
		limit := time.Second
		if m.sizeMax <= int64(len(m.clients))*modelChunk { // it may wait for the turns of two others
			limit += 2 * 7 * turnMin
		}
		c := m.join(1, 0)
		m.until(limit, "the new reader still waits", func() bool { return c.read > 0 })
	})
}

func TestASlowReaderOfManyPartitionsDownloadsEachChunkOnce(t *testing.T) {
	eachModel(t, func(m *model, r *rand.Rand) {
		c := m.join(200, modelStep<<(3+r.IntN(6)))
		m.run(time.Minute)
		m.check(c.read > 0 && m.downloaded <= c.read+m.size, "chunks are downloaded again")
	})
}

func TestReadersShareTheQuotaWhateverTheirPartitions(t *testing.T) {
	m := &model{t: t, schedule: schedule{limits: limits{64 * modelChunk, 32 * modelChunk, 10, 2 * modelChunk}}}
	wide := m.join(200, 0)
	m.run(time.Minute)
	before, narrow := wide.read, m.join(1, 0)
	m.run(time.Minute)
	m.check(min(narrow.read, wide.read-before) >= 55*modelChunk, "a reader gets less than half")
}
