package cache

import (
	"cmp"
	"slices"
)

// All of this runs in the actor's turn, with the lock held.

const (
	// listsIdleMax bounds the pages and split chunks while nothing is read. Otherwise there is one for each listBytes
	// of the cache's memory, because every partition that is being read needs its own.
	listsIdleMax, listBytes = 512, 16 << 10
	// passedBytesMax bounds the chunks that scans leave behind for other readers.
	passedBytesMax = 128 << 20
)

// evict removes a ready entry.
func (d *downloader) evict(en *entry) {
	d.schedule.remove(en)
	d.drop(en)
}

// drop disposes of an entry that the schedule has removed. A reader that has it open keeps it.
func (d *downloader) drop(en *entry) {
	delete(d.entries, keyOf(en.extent))
	if en.isList() {
		return
	}
	if en.file != "" {
		d.garbage = append(d.garbage, en.file)
	}
	if unfinished := en.owner != nil && en.needed; (unfinished || en.revisited) && len(en.index.pieces) > 1 {
		d.addList(en.split())
	}
}

func (d *downloader) addList(en *entry) {
	if limit := max(listsIdleMax, int(d.schedule.memoryMax/listBytes)); len(d.lists) >= limit {
		d.trimLists(limit / 8 * 7)
	}
	d.entries[keyOf(en.extent)] = en
	d.lists = append(d.lists, en)
}

// trimLists keeps the n most recently used.
func (d *downloader) trimLists(n int) {
	if len(d.lists) <= n {
		return
	}
	slices.SortStableFunc(d.lists, func(a, b *entry) int { return cmp.Compare(b.usedAt, a.usedAt) })
	for _, en := range d.lists[n:] {
		if en.state == ready {
			d.evict(en)
		}
	}
	d.lists = slices.Clone(d.lists[:n])
}

// evictPassed keeps a scan from filling the cache. Only chunks that another read may need stay for a while.
func (d *downloader) evictPassed() {
	now, bytes := d.ctx.Mono(), int64(0)
	for _, en := range slices.Backward(d.passed) {
		bytes += cost(en)
		kept := (en.shared || en.revisited) && bytes <= passedBytesMax && now-en.usedAt < inUse
		if en.state == ready && en.isIdle() && !kept && !en.pin.holds(now) {
			d.evict(en)
		}
	}
	d.passed = slices.DeleteFunc(d.passed, func(en *entry) bool { return en.state != ready })
}

func (d *downloader) evictFiles() {
	for _, en := range slices.Clone(d.schedule.chunks) {
		if en.file != "" {
			d.evict(en)
		}
	}
}
