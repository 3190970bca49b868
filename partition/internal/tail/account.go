package tail

import "sync/atomic"

const (
	// A log may have 1/logShare of its directory's share unwritten, and at most logBytesMax. That keeps any disk busy.
	logShare    = 4
	logBytesMax = 32 << 20
	// lightBytes is the backlog up to which a log may use the last quarter of the share.
	lightBytes = 64 << 10
)

// Account is the share of a Pool that one log directory may fill with unwritten bytes. A hung disk therefore leaves
// the other directories their memory. Any goroutine may use it.
type Account struct {
	pool  *Pool
	share int64

	dirty atomic.Int64 // size of the dirty chunks
	// appended is the disk space that all appends so far need, in bytes of whole blocks. settled is the part of it that
	// was written or discarded. Invariant: settled <= appended.
	appended, settled atomic.Int64
}

// Account returns the share of one of so many directories.
func (p *Pool) Account(directories int) *Account {
	return &Account{pool: p, share: p.limit / int64(directories)}
}

// Pool returns the pool that the account is of.
func (a *Account) Pool() *Pool { return a.pool }

// Share returns the bound on Dirty.
func (a *Account) Share() int64 { return a.share }

// Dirty returns the bytes of the chunks that are not written completely.
func (a *Account) Dirty() int64 { return a.dirty.Load() }

// BacklogMax returns the unwritten bytes from which one log must wait.
func (a *Account) BacklogMax() int64 { return min(a.share/logShare, logBytesMax) }

// Admits reports whether a log with so many unwritten bytes may append. Logs with a backlog wait first, so that an
// overloaded topic does not delay the others.
func (a *Account) Admits(backlog int64) bool {
	if backlog >= a.BacklogMax() {
		return false
	}
	if backlog > lightBytes {
		return a.Dirty() < a.share/4*3
	}
	return a.Dirty() < a.share
}

// Pressed reports whether tails should be written early, to keep appends from waiting.
func (a *Account) Pressed() bool { return a.Dirty() > a.share/8*5 }

// Appended returns the disk space that all appends so far need.
func (a *Account) Appended() int64 { return a.appended.Load() }

// Settled returns the part of Appended that the file system knows of, or that was discarded.
func (a *Account) Settled() int64 { return a.settled.Load() }
