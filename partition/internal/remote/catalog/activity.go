package catalog

// activity is what the actor waits for. It begins new work only when it is idle.
//
//	read:      idle -> readingLog -> idle
//	commit:    idle -> writingEntry -> readingLog -> idle
//	heartbeat: idle -> notingStore, then a commit
//	claim:     a read -> claiming, then a commit unless the cluster owns the catalog
//	move:      idle -> moving -> readingLog -> moving -> idle
//
// A failure leads from any activity to idle.
type activity uint8

const (
	idle         activity = iota
	readingLog            // lists, downloads and applies entries
	writingEntry          // encodes and creates the next entry
	notingStore           // waits for the controller to change the metadata
	claiming              // salvages the catalog, and records it in the metadata
	moving                // writes a snapshot to a new store, or checks which of the two is active
)

// access is the state of the access check, which runs beside the activity.
//
//	accessUnproven -> accessChecking   -> accessUnproven, accessNoDelete or accessComplete
//	accessNoDelete -> accessRechecking -> the same three
type access uint8

const (
	accessUnproven access = iota // no check has run, or the last one has found uploads unsafe
	accessChecking
	accessNoDelete // every request but deletion works
	accessRechecking
	accessComplete // final
)

func (a access) allowsWrites() bool {
	return a == accessNoDelete || a == accessRechecking || a == accessComplete
}

func (a access) needsCheck() bool { return a == accessUnproven || a == accessNoDelete }
