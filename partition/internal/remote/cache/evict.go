package cache

import (
	"cmp"
	"slices"
	"time"
)

// All of this runs in the actor's turn, with the lock held.

// fileBytesMin is what the smallest file takes on a disk.
const fileBytesMin = 4 << 10

func cost(en *entry) int64 { return max(int64(en.extent.Size), fileBytesMin) }

// account counts an entry that begins to load, or with -1 one that no longer takes room.
func (d *downloader) account(en *entry, sign int) {
	if en.extent.IsPage() {
		d.pages += sign
		return
	}
	d.chunks += sign
	d.Size.Add(int64(sign) * cost(en))
}

// admit takes the entries from the queue whose download can begin: first those that readers wait for.
func (d *downloader) admit(now time.Duration) (begun []*entry) {
	if len(d.queue) == 0 {
		return nil
	}
	d.evictPassed()
	limit, _ := d.Limits()
	room := room{downloader: d, now: now}
	for _, demanded := range []bool{true, false} {
		if !demanded {
			limit = max(1, limit-1) // a new reader need not wait for the read-ahead of others
		}
		full := false
		for _, en := range d.queue {
			if d.downloads >= limit {
				break
			}
			if en.state != queued || en.demanded != demanded || now-en.usedAt >= inUse {
				continue
			}
			if full = full || !room.make(en); !full || en.extent.IsPage() {
				en.state = loading
				d.downloads++
				begun = append(begun, en)
				d.account(en, 1)
			}
		}
		if full {
			break
		}
	}
	d.queue = slices.DeleteFunc(d.queue, func(en *entry) bool {
		if en.state == queued && now-en.usedAt >= inUse {
			en.state = failed
			if !en.broken {
				delete(d.entries, keyOf(en.extent))
			}
		}
		return en.state != queued
	})
	return begun
}

// evictPassed keeps a scan from filling the cache. Its files are mostly gone before the kernel writes them to the disk,
// which leaves that to the producers.
func (d *downloader) evictPassed() {
	for d.passedBytes > passedBytesMax || len(d.passed) > chunksMax {
		en := d.passed[0]
		d.passed = d.passed[1:]
		d.passedBytes -= cost(en)
		if d.entries[keyOf(en.extent)] == en && en.finished {
			d.evict(en)
		}
	}
}

// room evicts entries for one pass over the queue.
type room struct {
	*downloader
	now    time.Duration
	listed bool
	// idle are the ready entries that no reader is working through, least recently used first.
	idle []*entry
	// ahead is the size of the chunks that no reader has asked for yet.
	ahead int64
}

func (r *room) list() {
	r.listed = true
	for _, en := range r.entries {
		page, stale := en.extent.IsPage(), r.now-en.usedAt >= inUse
		if (en.state == loading || en.state == ready) && !page && !en.demanded && !stale {
			r.ahead += cost(en)
		}
		if en.state == ready && (page || stale || en.finished || !en.demanded) {
			r.idle = append(r.idle, en)
		}
	}
	slices.SortFunc(r.idle, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(r.worth(a), r.worth(b)), cmp.Compare(a.use, b.use))
	})
}

// worth is 1 for a chunk that was read ahead and will be needed soon, else 0.
func (r *room) worth(en *entry) int {
	if !en.demanded && !en.extent.IsPage() && r.now-en.usedAt < inUse {
		return 1
	}
	return 0
}

func (r *room) fits(en *entry) bool {
	if en.extent.IsPage() {
		return r.pages < pagesMax
	}
	return r.chunks == 0 || r.chunks < chunksMax && r.Size.Load()+cost(en) <= r.Bytes
}

// make evicts until an entry fits, and reports whether it does. Read-ahead takes at most half of the cache.
func (r *room) make(en *entry) bool {
	page := en.extent.IsPage()
	plenty := page || en.demanded || r.Size.Load()+cost(en) <= r.Bytes/2
	if plenty && r.fits(en) {
		return true
	}
	if !r.listed {
		r.list()
	}
	if !page && !en.demanded {
		r.ahead += cost(en)
		if r.ahead > r.Bytes/2 {
			return false
		}
	}
	for _, victim := range r.idle {
		if r.fits(en) {
			break
		}
		present := r.entries[keyOf(victim.extent)] == victim
		if present && victim.extent.IsPage() == page && (en.demanded || r.worth(victim) == 0) {
			r.evict(victim)
		}
	}
	return page || r.fits(en)
}

// evict removes a ready entry. A reader that has its file open keeps it.
func (d *downloader) evict(en *entry) {
	delete(d.entries, keyOf(en.extent))
	d.account(en, -1)
	if en.file != "" {
		d.ctx.Offload(func() any {
			_ = d.FS.Remove(en.file) // else the next start does it
			return nil
		})
	}
}

func (d *downloader) evictAll() {
	var chunks []*entry
	for _, en := range d.entries {
		if en.state == ready && !en.extent.IsPage() {
			chunks = append(chunks, en)
		}
	}
	slices.SortFunc(chunks, func(a, b *entry) int { return cmp.Compare(a.use, b.use) })
	for _, en := range chunks {
		d.evict(en)
	}
}
