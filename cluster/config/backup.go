package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Settings of backups.
const (
	BackupEnable = "backup.enable"
	BackupKey    = "backup.encryption.key"
	// BackupSeries is the cluster-wide dynamic setting in which the cluster remembers its series.
	BackupSeries = "backup.series"
	// BackupDamage is the one in which it reports damaged restore points.
	BackupDamage = "backup.damage"
	// BackupExclude names the topics that are not backed up.
	BackupExclude = "backup.exclude.topics"

	backupURL = "backup.url"
	// backupKeyMin is the least length of a key. Nothing slows down guessing it.
	backupKeyMin = 32
)

var excludable = Valid{Rule: "topic names, with * for any text; no internal topic or _schemas", ok: func(v value) bool {
	return !slices.ContainsFunc(SplitList(v.text), func(name string) bool {
		plain, _ := regexp.MatchString(`^[\w.*-]*$`, name)
		return !plain || protocol.IsInternal(name) || name == protocol.SchemasTopic
	})
}}

var brokerBackupKeys = []Key{
	{Name: BackupEnable, Type: Boolean, Default: "false", Enforced: true,
		Doc: "Whether all topics and the metadata are backed up continuously; requires remote.storage.url and " +
			"backup.encryption.key, and must be the same on all nodes."},
	{Name: backupURL, Type: String, Default: "", Valid: storeURL, Enforced: true,
		Doc: "Object store for backups, which may have its own endpoint and credentials; empty means " +
			"remote.storage.url."},
	{Name: BackupKey, Type: Password, Null: true, Enforced: true,
		Doc: "Random text of at least 32 characters that encrypts the credentials in a backup, and that a restore " +
			"needs; earlier keys may follow, separated by commas."},
	{Name: "backup.interval.ms", Type: Long, Default: "60000", Valid: between(10, 24*60*60*1000), Enforced: true,
		Doc: "Milliseconds between restore points."},
	{Name: "backup.retention.ms", Type: Long, Default: "604800000", Valid: atLeast(-1), Enforced: true,
		Doc: "Milliseconds for which restore points and their records are kept; -1 is unlimited, and the latest " +
			"point always stays."},
	{Name: BackupSeries, Type: String, Default: "", Update: ClusterWide, Enforced: true,
		Doc: "Set by the cluster to its backup series and URL; while the store lacks that series, health checks fail " +
			"until you delete this setting."},
	{Name: BackupDamage, Type: String, Default: "", Update: ClusterWide, Enforced: true,
		Doc: "Set by the cluster when restore points need missing, corrupt or archived objects; health checks fail " +
			"until the objects are back or you delete this setting."},
	{Name: BackupExclude, Type: List, Default: "", Valid: excludable, Update: ClusterWide, Enforced: true,
		Doc: "Topics that are not backed up, as names in which * matches any text; internal topics and _schemas " +
			"are always backed up."},
	{Name: SecretTopics, Type: List, Default: "", Enforced: true,
		Doc: "Secret topics, beside Connect's config topic: a backup encrypts their records, tiered storage and " +
			"Iceberg tables never get them, and a restore gives them new offsets."},
	{Name: "backup.offsets.topics", Type: List, Default: "", Enforced: true,
		Doc: "Topics with the positions of source connectors, beside Connect's offset topic; a restore point never " +
			"has them ahead of the data, and a restore gives them new offsets."},
}

// BackupURL returns the store of the broker's backups. It is empty if there is none.
func (b *Broker) BackupURL() string { return cmp.Or(b.String(backupURL), b.String(RemoteURL)) }

// BackupKeys returns those of backup.encryption.key. The first encrypts.
func (b *Broker) BackupKeys() []string {
	return strings.FieldsFunc(b.String(BackupKey), func(r rune) bool { return r == ',' || r <= ' ' })
}

// checkBackup refuses settings with which there would be no backup, or none that protects its credentials.
func (b *Broker) checkBackup() error {
	const generate = "generate one with 'openssl rand -base64 32', and keep a copy outside the cluster"
	for _, key := range b.BackupKeys() {
		if len(key) < backupKeyMin {
			return &Invalid{Key: BackupKey, Conflict: true, Reason: fmt.Sprintf(
				"%s has a key of fewer than %d characters (commas and spaces separate keys): %s",
				BackupKey, backupKeyMin, generate)}
		}
	}
	for _, key := range []string{BackupSeries, BackupDamage} {
		if value, _ := Find(b.values.Static, key); value != "" {
			return unhonoured(key, key+" is not supported in a file: the cluster sets it")
		}
	}
	switch {
	case !b.Bool(BackupEnable):
	case !b.HasRemoteStorage():
		return &Invalid{Key: BackupEnable, Conflict: true, Reason: BackupEnable + "=true requires " + RemoteURL}
	case len(b.BackupKeys()) == 0:
		return &Invalid{Key: BackupEnable, Conflict: true,
			Reason: BackupEnable + "=true requires " + BackupKey + ": " + generate}
	}
	return nil
}
