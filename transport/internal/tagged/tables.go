package tagged

import "github.com/troupe-broker/troupe/actors/protocol"

// The fields for Iceberg tables.
const (
	TablesRequest  Field[TablesQuery]  = 10_030
	TablesResponse Field[TablesResult] = 10_030
)

// TablesQuery selects the tables of some topics, or of all if it names none.
type TablesQuery struct{ Topics []string }

// TablesResult has the tables of the topics that the principal may describe.
type TablesResult struct {
	Tables []Table
	// HiddenStopped counts the broker's stopped tables of other topics, if the query names none.
	HiddenStopped int
}

// Table is a broker's view of a table. Unless that broker is the Leader, the status has only the names.
type Table struct {
	protocol.TableStatus
	Leader      protocol.NodeID // of partition 0
	LeaderEpoch protocol.LeaderEpoch
}
