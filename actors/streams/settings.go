package streams

import (
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// changelogSlack is for how much longer than its windows are open a changelog keeps them: windowstore.changelog.additional.retention.ms. Versions stay uncompacted for as much longer
// than their history.
const changelogSlack = 24 * time.Hour

// RepartitionSettings are those of a repartition topic as Kafka Streams makes it. Source: RepartitionTopicConfig.
func RepartitionSettings() map[string]string {
	return map[string]string{"message.timestamp.type": "CreateTime", "cleanup.policy": "delete", "segment.bytes": "52428800", "retention.ms": "-1"}
}

// ChangelogSettings are those of the changelog of a store, likewise.
// Source: UnwindowedUnversionedChangelogTopicConfig, WindowedChangelogTopicConfig, VersionedChangelogTopicConfig.
func ChangelogSettings(s state.Spec) map[string]string {
	out, kept := map[string]string{"message.timestamp.type": "CreateTime", "cleanup.policy": "compact"}, strconv.FormatInt(s.Retention+changelogSlack.Milliseconds(), 10)
	switch s.Kind {
	case state.Window, state.Session:
		out["cleanup.policy"], out["retention.ms"] = "compact,delete", kept
	case state.Versioned:
		out["min.compaction.lag.ms"] = kept
	}
	return out
}
