package restore

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
)

// These precede a connector's name in the keys of Connect's config topic. Source: KafkaConfigBackingStore.
const connectorKey, targetKey, commitKey = "connector-", "target-state-", "commit-"

// connectorsIn returns the sorted connectors that are not stopped, if the records are those of a config topic.
func connectorsIn(records []record.Record) []string {
	exists, stopped := map[string]bool{}, map[string]bool{}
	for _, r := range records {
		var value struct {
			Properties map[string]any `json:"properties"`
			State      string         `json:"state.v2"`
		}
		connector, isConnector := strings.CutPrefix(string(r.Key), connectorKey)
		target, isTarget := strings.CutPrefix(string(r.Key), targetKey)
		switch {
		case !isConnector && !isTarget:
		case r.Value != nil && json.Unmarshal(r.Value, &value) != nil: // workers skip it too
		case isTarget:
			stopped[target] = value.State == "STOPPED"
		case r.Value == nil:
			delete(exists, connector)
			delete(stopped, connector)
		case value.Properties["connector.class"] != nil:
			exists[connector] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(exists)), func(name string) bool { return stopped[name] })
}

// pauseRecords also remove the tasks, because a paused task still connects to its system. Resuming creates them again.
func pauseRecords(connectors []string, now int64) (out []record.Record) {
	add := func(key, value string) {
		out = append(out, record.Record{Timestamp: now, Key: []byte(key), Value: []byte(value)})
	}
	for _, name := range connectors {
		add(targetKey+name, `{"state":"PAUSED","state.v2":"PAUSED"}`)
		add(commitKey+name, `{"tasks":0}`)
	}
	return out
}

func pausedConnectors(topic string, names []string) string {
	resume := "troupe connect resume NAME"
	if strings.HasPrefix(topic, "mm2-") {
		resume = "troupe mirror resume FILE"
	}
	return fmt.Sprintf("the branch starts with the connectors in %s paused (%.200s): point them away from the "+
		"original's systems, then run '%s'", topic, strings.Join(names, ", "), resume)
}

// sharesTables reports whether a node's tables may be where the original has its own.
func sharesTables(static []protocol.ConfigEntry) bool {
	store, _ := config.Find(static, config.IcebergURL)
	catalog, _ := config.Find(static, config.IcebergRESTURL)
	return store != "" || catalog != ""
}

var pausedTables = fmt.Sprintf("the branch starts with its Iceberg tables paused: give it its own location and "+
	"catalog, or each topic a new %s, then run 'troupe topic alter TOPIC --set %s=true'",
	config.IcebergTable, config.IcebergEnable)

// pauseTables turns them off. A writer refuses the original's table, but would take the name of one that does not exist
// yet.
func pauseTables(c *protocol.BeginRestore) {
	for i, t := range c.Topics {
		if config.IsIceberg(t.Config) {
			off := protocol.ConfigEntry{Key: config.IcebergEnable, Value: "false"}
			c.Topics[i].Config = config.Sort(append(t.Config, off))
			c.Restore.Warnings = []string{pausedTables}
		}
	}
}
