package protocol

// TableState says what the writer of a topic's Iceberg table is doing.
type TableState string

// The states of a table.
const (
	TableStarting TableState = "starting" // the writer is loading the table
	TableWaiting  TableState = "waiting"  // the table is created with the topic's first record
	TableRunning  TableState = "running"
	TableRetrying TableState = "retrying" // a failure that may pass, such as an outage of the store
	TableStopped  TableState = "stopped"  // until an operator acts
	// TableIncomplete is TableRunning for a copy of a database table that may differ from it.
	TableIncomplete TableState = "incomplete"
)

// TableStatus describes the Iceberg table of a topic. The leader of the topic's partition 0 writes the table, and only
// that broker has its status. Times are Unix milliseconds, and durations are milliseconds.
type TableStatus struct {
	Topic           string
	Namespace, Name string
	// Location is the table's directory, and Metadata its current metadata file. Both are URLs, and are empty until
	// the table exists.
	Location, Metadata string
	// External says that an external REST catalog has the table, so that Location has no version-hint.text.
	External bool
	Mode     string // append or upsert; empty until the table exists

	State           TableState
	Problem, Advice string   // why the table is retrying, stopped or incomplete, and what to do
	Warnings        []string // such as offsets that were skipped

	Lag      int64 // offsets below the last stable offset that the table lacks; -1 if unknown
	LagTime  int64 // for how long the writer has had offsets to commit without catching up; 0 without lag
	Interval int64 // between commits

	Rows, Files, Bytes int64 // live rows and data files of the current snapshot
	DeadLetters        int64 // records in the dead-letter table
	// DeadLetterLocation is the directory of the dead-letter table, or empty. With External it is its metadata file.
	DeadLetterLocation string
	Skipped            int64 // offsets that were deleted from the topic before the table had them

	LastCommit              int64 // 0 before the first
	Commits, CommitFailures int64 // since the writer started on this broker

	// Appends says that the table is or will be in append mode. Otherwise it may be a copy of a database table.
	Appends bool
	// Refresh, unless 0, requests all rows of that table from its connector, with a generation of at least this number.
	Refresh    int64
	Refreshing bool // they are arriving

	Rebuild TableRebuild
}

// TableRebuild is the progress of the rebuild that iceberg.rebuild.id requests. It is zero without that setting.
type TableRebuild struct {
	ID      int64
	Begun   bool // the new content is being written
	Done    bool // readers have it
	Rows    int64
	Lag     int64  // offsets that it lacks
	Waiting string // for what else than those
	Loss    string // why it has stopped until the operator accepts that rows are lost
}
