// Package space decides how many bytes replica moves may add to a file system. The controller, the admin client and
// the receiving broker all use this rule, each with what it knows of the disk. It is pure.
package space

const (
	// limitMin is the usage in percent that moves stay below, unless auto.balance.disk.percent is higher.
	limitMin = 85
	// overhead is the percentage points kept below the limit for indexes and partly used blocks.
	overhead = 1
	// Margin is the hysteresis, in percentage points: a disk sheds replicas until it is twice this far below a limit,
	// and receives those of a fuller disk until it is this far below.
	Margin = 5

	// AmpleFactor and AmpleMin allow for a large disk that is shared with other data, where a percentage misleads. A
	// disk also has space for one part in AmpleFactor of its free bytes, if those are at least AmpleMin.
	AmpleFactor = 10
	AmpleMin    = 1 << 30
)

// Lacking is in the controller's refusal of a reassignment, whose error code also has other causes.
const Lacking = "does not have enough free disk space"

// Limit returns the usage in percent that no move may reach, given auto.balance.disk.percent.
func Limit(diskPercent int) int { return max(limitMin, diskPercent) }

// Disk is a file system, in bytes. Capacity is 0 if it is unknown.
type Disk struct{ Capacity, Free int64 }

// Below returns the bytes that can be added while usage stays below percent. It is negative on a fuller disk.
func (d Disk) Below(percent int) int64 {
	return d.Free - int64(float64(d.Capacity)*float64(100-percent+overhead)/100)
}

// Room returns the bytes that moves may add: those Below percent, or the share of an ample disk. Recent moves have
// added some bytes, which Free already reflects; they count against that share.
func (d Disk) Room(percent int, added int64) int64 {
	if before := d.Free + added; before >= AmpleMin {
		return max(d.Below(percent), before/AmpleFactor-added)
	}
	return d.Below(percent)
}

// Relieves reports whether a replica is better kept on d than on from, which is short of space.
func (d Disk) Relieves(from Disk, bytes int64, percent int) bool {
	left := d.Free - bytes
	return left > from.Free && bytes <= d.Below(percent-Margin) ||
		left/AmpleFactor > from.Free && bytes <= d.Room(percent, 0)
}
