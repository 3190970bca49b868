package replica

import (
	"math"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// allWritten is the written offset of a log whose appends reach the page cache at once.
const allWritten = math.MaxInt64

// Written says that the records below end survive the end of the process. From the first call on, the leader's own
// records count only up to there under durability=os.
func (m *Machine) Written(end int64) {
	m.writtenEnd = end
	if m.leader != nil {
		m.leader.written = end
		m.leader.advance()
	}
}

// Stalled says that the disk does not take appended records for now. Their producers get a timeout at once, because the
// records stay in the log and may still be committed.
func (m *Machine) Stalled(reason string, out *Out) {
	if m.leader == nil {
		return
	}
	m.leader.Resign(protocol.RequestTimedOut, func(ack *Ack, code protocol.Code) {
		ack.Answer.Reason = reason
		out.acknowledge(ack, code)
	})
}
