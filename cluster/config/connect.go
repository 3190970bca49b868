package config

import (
	"cmp"
	"strings"
)

// WorkerPrefix is what the settings of a worker of Connect begin with, where it runs in the process of a broker.
const WorkerPrefix = "connect."

// connectKeys are ours: Kafka's brokers have no worker.
var connectKeys = []Key{
	{Name: "connect.enable", Type: Boolean, Default: "false", Enforced: true,
		Doc: "Whether troupe start and troupe dev run an embedded Connect worker; it takes the settings of 'troupe connect' with the prefix \"connect.\"."},
}

// workerKey stands for each setting of that worker. Only the worker knows what they mean, and which are secrets: so all are.
var workerKey = Key{Name: WorkerPrefix + "*", Type: Password, Null: true, Enforced: true}

// Worker has the settings of the worker, without their prefix, and says whether there is to be one.
func (b *Broker) Worker() (settings map[string]string, enabled bool) {
	settings = map[string]string{}
	for _, e := range b.values.Static {
		if name, ok := strings.CutPrefix(e.Key, WorkerPrefix); ok && name != "enable" {
			settings[name] = e.Value
		}
	}
	return settings, b.Bool("connect.enable")
}

// WorkerTopics returns the topics in which the embedded worker keeps its state, if there is one.
func (b *Broker) WorkerTopics() []string {
	settings, enabled := b.Worker()
	if !enabled {
		return nil
	}
	return []string{
		cmp.Or(settings["config.storage.topic"], "connect-configs"),
		cmp.Or(settings["offset.storage.topic"], "connect-offsets"),
		cmp.Or(settings["status.storage.topic"], "connect-status"),
	}
}
