package space

const (
	// Below a share of free space, but at most the bytes beside it, a disk watches how much each topic grows.
	watchShare, watchMax = 20, 2 << 30
	// The last share, or bytes, is for offset commits, transactions, metadata, checkpoints and deletions.
	reserveShare, reserveMax = 64, 256 << 20
)

// Watched reports whether the disk is so full that the growth of each topic counts. See Admits.
func (d Disk) Watched() bool { return d.Capacity > 0 && d.Free < min(d.Capacity/watchShare, watchMax) }

// Reserve returns the bytes that records of users' topics must leave free.
func (d Disk) Reserve() int64 { return min(d.Capacity/reserveShare, reserveMax) }

// Admits reports whether a topic may append some bytes, if it has grown by grown bytes since the disk is Watched. It
// may not take more than it leaves to the others, so the topics that grow fastest are refused first. A follower gets
// further than a leader on an equal disk, so that it can copy what the leader has accepted.
func (d Disk) Admits(bytes, grown int64, follower bool) bool {
	needed := d.Reserve() + max(grown, 0)
	if follower {
		needed /= 2
	}
	return !d.Watched() || d.Free-bytes >= needed
}
