package status

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Omissions are what a restore point does not have.
type Omissions struct {
	// Lacking are the partitions that were offline or unreadable. They make the point partial.
	Lacking []Lack `json:"lacking,omitempty"`
	// LastComplete is the last point before a partial one that lacks nothing, or 0. It may have expired.
	LastComplete int64 `json:"last_complete_point,omitempty"`
	// Excluded are the topics that backup.exclude.topics has left out, in order.
	Excluded []string `json:"excluded_topics,omitempty"`
}

// Lack is a partition of which a restore point has only what was uploaded earlier.
type Lack struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// From is the first offset whose record may be missing.
	From int64 `json:"from_offset"`
	// Since is the time of the last point that did not lack it, in Unix milliseconds, or 0.
	Since  int64  `json:"since"`
	Reason string `json:"reason"`
}

func (l Lack) String() string {
	what := fmt.Sprintf("any records from offset %d of", l.From)
	switch l.Topic {
	case protocol.TransactionsTopic:
		what = "the outcome of open transactions in"
	case protocol.OffsetsTopic:
		what = "the latest group positions in"
	}
	since := ""
	if l.Since > 0 {
		since = ", last complete at " + time.UnixMilli(l.Since).UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("%s partition %d of topic %s%s (%s)", what, l.Partition, l.Topic, since, l.Reason)
}

// Summary describes a partial point in one line. It is empty for a complete one.
func (o Omissions) Summary() string {
	if len(o.Lacking) == 0 {
		return ""
	}
	text := "it lacks " + o.Lacking[0].String()
	if n := len(o.Lacking); n > 1 {
		text += fmt.Sprintf(", and %d more", n-1)
	}
	if o.LastComplete > 0 {
		text += fmt.Sprintf("; the last complete point was %d", o.LastComplete)
	}
	return text
}
