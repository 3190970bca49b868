package config

import (
	"regexp"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// stateTopic matches the default topics of Connect, and those of mirrors and migrations.
var stateTopic = regexp.MustCompile(`^(connect-(configs|offsets|status)|mm2-.+internal|.+\.checkpoints\.internal)$`)

// IsStateTopic reports whether Connect, a mirror or a migration reads a topic in order to start, so that it must be
// readable without the object store. static are a broker's sorted settings.
func IsStateTopic(topic string, static []protocol.ConfigEntry) bool {
	for _, key := range []string{
		WorkerPrefix + "config.storage.topic", WorkerPrefix + "offset.storage.topic",
		WorkerPrefix + "status.storage.topic", "backup.offsets.topics",
	} {
		if names, set := Find(static, key); set && slices.Contains(SplitList(names), topic) {
			return true
		}
	}
	return stateTopic.MatchString(topic)
}
