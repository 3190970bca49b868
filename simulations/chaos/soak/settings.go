package main

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

// retention is that of the topics in the ledger. No record may expire before the next check has seen it.
const retention = 5 * time.Minute

const backupRetention, transactionalIDExpiry = 90 * time.Second, 40 * time.Second

// commonSettings are those of every cluster. The times are short, so that each clean-up runs many times.
func (c *cluster) commonSettings() map[string]string {
	settings := map[string]string{
		"peer.join":                 strings.Join(c.addresses(peerPort), ","),
		"peer.secret":               c.w.planted.get("peer-secret"),
		"http.listener":             metricsAddress,
		"auto.create.topics.enable": "false",
		"audit.topic":               "audit",
		"audit.retention.bytes":     "1048576",
		"connections.max.reauth.ms": "40000",

		"remote.storage.url":                  bucketURL + c.name,
		"remote.storage.endpoint":             "http://" + storeAddress,
		"remote.storage.region":               process.ObjectRegion,
		"remote.storage.access.key.id":        process.ObjectAccessKey,
		"remote.storage.secret.access.key":    process.ObjectSecretKey,
		"remote.storage.upload.interval.ms":   "3000",
		"remote.storage.cache.bytes":          "16777216",
		"remote.log.manager.task.interval.ms": "3000",

		"log.retention.ms":                                "60000",
		"log.retention.check.interval.ms":                 "2000",
		"log.roll.ms":                                     "15000",
		"log.cleaner.backoff.ms":                          "3000",
		"log.cleaner.delete.retention.ms":                 "60000",
		"log.scrub.interval.ms":                           "60000",
		"log.set.aside.bytes":                             "4194304",
		"metadata.log.max.record.bytes.between.snapshots": "32768",
		"offsets.topic.num.partitions":                    "6",
		"offsets.topic.segment.bytes":                     "1048576",
		"offsets.retention.minutes":                       "2",
		"offsets.retention.check.interval.ms":             "5000",
		"transaction.state.log.num.partitions":            "6",
		"transaction.state.log.segment.bytes":             "1048576",
		"producer.id.expiration.ms":                       "120000",
		"leader.imbalance.check.interval.seconds":         "20",
		"group.initial.rebalance.delay.ms":                "0",
		"group.streams.initial.rebalance.delay.ms":        "0",
		"group.streams.assignment.interval.ms":            "0",
	}
	for _, protocol := range []string{"consumer", "share", "streams"} {
		settings["group."+protocol+".session.timeout.ms"] = "12000"
		settings["group."+protocol+".min.session.timeout.ms"] = "12000"
		settings["group."+protocol+".heartbeat.interval.ms"] = "1000"
		settings["group."+protocol+".min.heartbeat.interval.ms"] = "1000"
	}
	if !c.old {
		maps.Copy(settings, newerSettings)
	}
	if !c.old || !c.w.beforeUpgrade() {
		maps.Copy(settings, expireTransactionalIDs)
	}
	return settings
}

// newerSettings are those that the last release lacks.
var newerSettings = map[string]string{"auto.demotion.recovery.ms": "2000", "log.tail.memory.bytes": "16777216"}

// expireTransactionalIDs is left out before an upgrade, because the last release then fails to change a connector.
var expireTransactionalIDs = map[string]string{
	"transactional.id.expiration.ms": fmt.Sprint(transactionalIDExpiry.Milliseconds()),
}

// servingSettings are those of a cluster that the applications can use.
func (c *cluster) servingSettings() map[string]string {
	settings := c.commonSettings()
	settings["schema.registry.listeners"] = fmt.Sprintf("https://0.0.0.0:%d", registryPort)
	return settings
}

func (c *cluster) productionSettings() map[string]string {
	settings := c.servingSettings()
	maps.Copy(settings, map[string]string{
		"default.replication.factor":     "3",
		"min.insync.replicas":            "2",
		"connect.enable":                 "true",
		"backup.enable":                  "true",
		"backup.url":                     bucketURL + "backup",
		"backup.encryption.key":          c.w.planted.get("backup-key"),
		"backup.interval.ms":             "2000",
		"backup.retention.ms":            fmt.Sprint(backupRetention.Milliseconds()),
		"backup.secret.topics":           cards,
		"iceberg.storage.url":            bucketURL + "lake",
		"log.iceberg.commit.interval.ms": "2000",

		"connect.offset.storage.partitions":   "3",
		"connect.status.storage.partitions":   "2",
		"connect.errors.restart.delay.ms":     "2000",
		"connect.errors.restart.delay.max.ms": "10000",
	})
	return settings
}

// tierNewTopics is left out before an upgrade, because the last release then uploads secret topics.
var tierNewTopics = map[string]string{"remote.storage.new.topics": "true", "log.local.retention.ms": "20000"}
