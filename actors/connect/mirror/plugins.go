package mirror

import (
	"context"

	"github.com/troupe-broker/troupe/actors/connect"
)

const javaPackage = "org.apache.kafka.connect.mirror."

// Plugins are the three connectors of a mirror.
func (l Login) Plugins() []connect.Plugin {
	return []connect.Plugin{
		{
			Class: javaPackage + "MirrorSourceConnector", Version: version, Doc: "Replicates topics from another cluster, with their records, configs and ACLs.",
			Settings: sourceSettings, Keys: keys, Check: l.check, Tasks: l.sourceTasks, Watch: l.watchSource,
			Source: func() connect.Source { return &sourceTask{login: l} }, ExactlyOnce: true, Lingers: true, AlterOffsets: validOffsets,
		},
		{
			Class: javaPackage + "MirrorCheckpointConnector", Version: version, Doc: "Translates consumer group offsets from another cluster, so that the groups can resume here.",
			Settings: checkpointSettings, Keys: keys, Check: l.check, Tasks: l.checkpointTasks, Watch: l.watchGroups,
			Source: func() connect.Source { return &checkpointTask{login: l} }, Lingers: true,
		},
		{
			Class: javaPackage + "MirrorHeartbeatConnector", Version: version, Doc: "Emits heartbeats, which a mirror in the opposite direction replicates.",
			Settings: heartbeatSettings, Keys: keys, Check: l.check, Tasks: l.heartbeatTasks,
			Source: func() connect.Source { return &heartbeatTask{} }, Lingers: true,
		},
	}
}

const version = "1.0"

// check finds settings that contradict each other.
func (l Login) check(_ context.Context, config connect.Config) map[string][]string {
	wrong := map[string][]string{}
	f, err := l.flow(config)
	if err != nil {
		wrong["source.cluster.alias"] = []string{err.Error()}
		return wrong
	}
	for _, s := range []side{atSource, atTarget} {
		if _, err := l(f.properties(s, "admin")); err != nil {
			wrong[string(s)+".cluster.bootstrap.servers"] = []string{err.Error()}
		}
	}
	if config.Text("exactly.once.support") == "required" && f.properties(atSource, "consumer").Text("isolation.level") == "read_uncommitted" {
		wrong["exactly.once.support"] = []string{"records of aborted source transactions would be replicated: remove source.consumer.isolation.level=read_uncommitted"}
	}
	return wrong
}
