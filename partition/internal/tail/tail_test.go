package tail

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"testing"
	"time"
	"unsafe"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
)

// heapPages counts the huge pages that are mapped.
type heapPages struct{ mapped int }

func (h *heapPages) MapHugePage() ([]byte, func(), error) {
	h.mapped++
	return make([]byte, env.HugePageSize), func() { h.mapped-- }, nil
}

// modelled is a buffer beside the whole content of its file.
type modelled struct {
	*Buffer
	content []byte
}

func (m *modelled) append(random *rand.ChaCha8, size int) {
	b := make([]byte, size)
	_, _ = random.Read(b)
	m.Append(int64(len(m.content)), []record.Batch{b[:size/3], b[size/3:]}, int64(size))
	m.content = append(m.content, b...)
}

func (m *modelled) check(t *testing.T, from int64) {
	t.Helper()
	end := int64(len(m.content))
	lease := m.Lease(from, end)
	defer lease.Release()
	if lease.To != end || lease.From > max(from, m.Bounds().Written) {
		t.Fatalf("got [%d, %d) of [%d, %d), with %+v", lease.From, lease.To, from, end, m.Bounds())
	}
	pos := lease.From
	for _, part := range lease.Parts {
		if !bytes.Equal(part, m.content[pos:][:len(part)]) {
			t.Fatalf("wrong bytes at %d", pos)
		}
		if address := uintptr(unsafe.Pointer(&part[0])); int64(address%env.BlockSize) != pos%env.BlockSize {
			t.Fatalf("position %d is at the address %x", pos, address)
		}
		pos += int64(len(part))
	}
	if pos != end {
		t.Fatalf("the parts end at %d of %d", pos, end)
	}
}

func TestBuffersMatchTheirFilesWithinTheBudget(t *testing.T) {
	const limit = 3 << 20
	for seed := range byte(10) {
		source := rand.NewChaCha8([32]byte{seed})
		random, pages := rand.New(source), &heapPages{}
		pool := NewPool(limit, pages)
		account := pool.Account(1)
		var files []*modelled
		for range 5 {
			size := random.Int64N(9000)
			files = append(files, &modelled{account.NewBuffer(size), make([]byte, size)})
		}
		for range 600 {
			m := files[random.IntN(len(files))]
			switch b, n := m.Bounds(), random.IntN(40); {
			case n < 22:
				m.append(source, 1+random.IntN(1<<random.IntN(20)))
			case n < 37:
				m.Written(min(b.End, b.Written+random.Int64N(2*(b.End-b.Written)+1)), 0)
			case n < 39:
				m.Evict(random.Int64N(100_000))
			default:
				m.content = m.content[:random.Int64N(b.Written+1)]
				m.Reset(int64(len(m.content)))
			}
			m.check(t, random.Int64N(int64(len(m.content))+1))
			if pool.Held() > max(limit, account.Dirty()) {
				t.Fatalf("seed %d: %d bytes are held, %d of them dirty", seed, pool.Held(), account.Dirty())
			}
		}
		for _, m := range files {
			m.Written(m.Bounds().End, 0)
		}
		if account.Dirty() != 0 || account.Appended() != account.Settled() || pages.mapped == 0 {
			t.Errorf("seed %d: all is written, with %+v and %d pages", seed, account, pages.mapped)
		}
		pool.Expire(cacheTime)
		if pool.Expire(cacheTime+spareTime) || pool.Held() != 0 || pages.mapped != 0 {
			t.Errorf("seed %d: an idle pool holds %d bytes and %d pages", seed, pool.Held(), pages.mapped)
		}
	}
}

func TestLeaseOutlivesEviction(t *testing.T) {
	source, pool := rand.NewChaCha8([32]byte{}), NewPool(chunkMax, &heapPages{})
	m := &modelled{Buffer: pool.Account(1).NewBuffer(0)}
	m.append(source, chunkMax)
	lease := m.Lease(0, chunkMax)
	defer lease.Release()
	m.Written(chunkMax, time.Second)
	m.append(source, chunkMax)
	if m.Bounds().Start != chunkMax || !bytes.Equal(lease.Parts[0], m.content[:chunkMax]) {
		t.Errorf("the chunk was not evicted, or was reused: %+v", m.Bounds())
	}
}

func TestBusyLogsWaitFirstAndOtherDirectoriesNever(t *testing.T) {
	source, pool := rand.NewChaCha8([32]byte{}), NewPool(8<<20, nil)
	hung, healthy := pool.Account(2), pool.Account(2)
	if hung.Admits(1 << 20) {
		t.Error("one log may take more than a quarter of the share")
	}
	m := &modelled{Buffer: hung.NewBuffer(0)}
	m.append(source, 3<<20)
	if hung.Admits(lightBytes+1) || !hung.Admits(lightBytes) || !hung.Pressed() {
		t.Error("the last quarter is not left to the light logs")
	}
	m.append(source, 1<<20)
	if hung.Admits(0) || !healthy.Admits(lightBytes+1) {
		t.Error("the shares are not separate")
	}
}

func TestArenaFillsItsSlabWithoutOverlap(t *testing.T) {
	a := arena{pages: &heapPages{}, slabsMax: 1}
	random := rand.New(rand.NewPCG(1, 2))
	owner := map[*byte]extent{} // of each unit
	take := func(size int64) bool {
		memory, e := a.take(size)
		for at := 0; at < len(memory); at += unitBytes {
			if _, taken := owner[&memory[at]]; taken {
				t.Fatalf("a chunk of %d bytes overlaps another", size)
			}
			owner[&memory[at]] = e
		}
		return memory != nil
	}
	for range 2000 {
		take(arenaChunkMin << random.IntN(6))
		if e, taken := owner[&a.slabs[0].memory[random.IntN(slabBytes/unitBytes)*unitBytes]]; taken {
			a.give(e)
			maps.DeleteFunc(owner, func(_ *byte, other extent) bool { return other == e })
		}
	}
	for len(owner) < slabBytes/unitBytes {
		if !take(arenaChunkMin) {
			t.Fatalf("the slab is full with %d units", len(owner))
		}
	}
}
