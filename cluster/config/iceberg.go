package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Settings of Iceberg tables.
const (
	// IcebergPrefix begins the name of every topic setting about the topic's table.
	IcebergPrefix = "iceberg."
	// IcebergEnable is the topic setting that maintains a table. It has no broker default.
	IcebergEnable = "iceberg.enable"
	// IcebergTable is the topic setting that names the table.
	IcebergTable = "iceberg.table.name"
	// IcebergRetentionWait is the topic setting that bounds how long retention waits for the table.
	IcebergRetentionWait = "iceberg.retention.wait.ms"
	// IcebergRebuild is the topic setting that requests a rebuild of the table.
	IcebergRebuild = "iceberg.rebuild.id"
	// IcebergRebuildLoss is the topic setting that lets one rebuild lose rows.
	IcebergRebuildLoss = "iceberg.rebuild.accept.loss"
	// IcebergURL is the broker setting that names the object store of the tables.
	IcebergURL = "iceberg.storage.url"
	// IcebergRESTURL is the broker setting that names an external catalog.
	IcebergRESTURL = "iceberg.rest.url"
	// IcebergNamespace is the broker setting that names the namespace of the tables.
	IcebergNamespace = "iceberg.namespace"

	icebergToken       = "iceberg.rest.token"
	icebergCredential  = "iceberg.rest.credential"
	icebergSigning     = "iceberg.rest.sigv4.service"
	icebergRegistry    = "iceberg.schema.registry.url"
	icebergRegistryKey = "iceberg.schema.registry.basic.auth.user.info"
)

var icebergTopicKeys = []Key{
	{Name: IcebergEnable, Type: Boolean, Default: "false", Enforced: true,
		Doc: "Whether the topic's committed records are written to an Apache Iceberg table."},
	{Name: IcebergTable, Type: String, Default: "", Enforced: true,
		Valid: matching(`^[A-Za-z0-9_-]{0,249}$`, "at most 249 ASCII letters, digits, underscores and hyphens"),
		Doc:   "Name of the topic's table; empty means the topic name with dots replaced by underscores."},
	{Name: "iceberg.mode", Type: String, Default: "auto", Valid: oneOf("auto", "append", "upsert"), Enforced: true,
		Doc: "Whether the table has a row per record (append) or per key (upsert); auto is upsert for compacted " +
			"topics and for Debezium events with a key."},
	{Name: "iceberg.value.format", Type: String, Default: "auto", Enforced: true,
		Valid: oneOf("auto", "schema", "string", "bytes", "json"),
		Doc: "How record values become columns: by their registered schema, as one string or as bytes; auto " +
			"detects a schema, and json also gives plain JSON typed columns."},
	{Name: "iceberg.key.format", Type: String, Default: "auto", Valid: oneOf("auto", "json", "string", "bytes"),
		Enforced: true,
		Doc: "How record keys become the column _kafka_key_decoded: by their schema, as JSON or as text (json), " +
			"only as text (string), or not at all (bytes); auto is json if iceberg.value.format is."},
	{Name: "iceberg.json.max.columns", Type: Int, Default: "500", Valid: between(1, 4000), Enforced: true,
		Doc: "Number of columns, nested ones included, beyond which the fields of JSON values go to the column " +
			"_kafka_overflow."},
	{Name: "iceberg.partition.by", Type: String, Default: partitioning.Default, Valid: partitionSpec, Enforced: true,
		Doc: "Partitioning of the table: none, or a list such as day(created), bucket(16, id), region; " +
			"unless it is set, a new table in upsert mode has none."},
	{Name: "iceberg.commit.interval.ms", Type: Long, Default: "60000", Valid: atLeast(100), Enforced: true,
		Synonyms: []string{"log.iceberg.commit.interval.ms"},
		Doc:      "Milliseconds between commits of new records to the table."},
	{Name: "iceberg.snapshot.retention.ms", Type: Long, Default: "21600000", Valid: atLeast(1000), Enforced: true,
		Doc: "Milliseconds for which earlier snapshots of the table stay readable."},
	{Name: "iceberg.erasure.lag.ms", Type: Long, Default: "-2", Valid: atLeast(-2), Enforced: true,
		Doc: "Milliseconds for which a deleted or replaced row may stay in any file of the table; -1 is no limit, " +
			"and -2 is 7 days or a shorter max.compaction.lag.ms, but at least twice the snapshot retention."},
	{Name: "iceberg.target.file.bytes", Type: Int, Default: "33554432", Valid: between(65536, 1024*mib), Enforced: true,
		Doc: "Target size of the table's data files, in bytes."},
	{Name: "iceberg.on.data.loss", Type: String, Default: "stop", Valid: oneOf("stop", "continue"), Enforced: true,
		Doc: "Whether the table stops or continues when records are deleted from the topic before it has them."},
	{Name: IcebergRetentionWait, Type: Long, Default: "86400000", Valid: atLeast(0), Enforced: true,
		Doc: "Milliseconds for which retention and compaction keep records and tombstones that the table lacks, " +
			"unless their disk is 90% full; 0 does not wait."},
	{Name: "iceberg.dropped.columns", Type: String, Default: "keep", Valid: oneOf("keep", "drop"), Enforced: true,
		Doc: "Whether a copy of a database table keeps or drops the columns that its source has dropped."},
	{Name: "iceberg.accept.incomplete", Type: Long, Default: "0", Valid: atLeast(0), Enforced: true,
		Doc: "Accepts the differences of an incomplete table that arose up to this time, which its status names."},
	{Name: IcebergRebuild, Type: Long, Default: "0", Valid: atLeast(0), Enforced: true,
		Doc: "A number above that of the last rebuild builds the table again from the earliest record."},
	{Name: IcebergRebuildLoss, Type: Long, Default: "0", Valid: atLeast(0), Enforced: true,
		Doc: "The iceberg.rebuild.id of a rebuild that may lose rows whose records the topic no longer has."},
	{Name: "iceberg.claim.from", Type: String, Default: "", Enforced: true,
		Doc: "Lets a copied or recovered cluster take over the table of its original, which the table's status names."},
}

var brokerIcebergKeys = []Key{
	{Name: "log.iceberg.commit.interval.ms", Type: Long, Default: "60000", Valid: atLeast(100), Update: ClusterWide,
		Enforced: true, Doc: "Default of iceberg.commit.interval.ms for topics."},
	{Name: IcebergURL, Type: String, Default: "", Valid: storeURL, Enforced: true,
		Doc: "Object store for Iceberg tables, the same on all nodes, by default reached with the remote.storage.* " +
			"endpoint and credentials; empty means iceberg/ in the location of tiered storage."},
	{Name: IcebergNamespace, Type: String, Default: "kafka", Enforced: true,
		Valid: matching(`^[a-z0-9_]+$`, "lower-case ASCII letters, digits and underscores"),
		Doc:   "Namespace of the Iceberg tables; that of dead-letter tables has the suffix _dlq."},
	{Name: "iceberg.memory.bytes", Type: Long, Default: "0", Valid: atLeast(0), Enforced: true,
		Doc: "Bytes that the Iceberg tables of the broker hold in memory, at least 8 MiB; 0 is 128 MiB, or an eighth " +
			"of a lower memory limit."},
	{Name: "iceberg.catalog.listeners", Type: List, Default: "", Enforced: true,
		Doc: "URLs of the built-in read-only Iceberg REST catalog, such as http://127.0.0.1:8181, or empty to " +
			"disable it; https uses the ssl settings, which can be overridden with the prefix listener.name.iceberg."},
	{Name: "iceberg.catalog.allow.anonymous", Type: Boolean, Default: "false", Enforced: true,
		Doc: "Whether the Iceberg catalog serves clients without credentials, as User:ANONYMOUS, even though a " +
			"Kafka listener authenticates its clients."},
	{Name: IcebergRESTURL, Type: String, Default: "", Valid: webAddress, Enforced: true,
		Doc: "URL of an external Iceberg REST catalog to which tables are committed; empty uses none."},
	{Name: "iceberg.rest.warehouse", Type: String, Default: "", Enforced: true,
		Doc: "Warehouse to request from the external catalog."},
	{Name: "iceberg.rest.prefix", Type: String, Default: "", Enforced: true,
		Doc: "Prefix of the external catalog's paths, if the catalog does not name one itself."},
	{Name: icebergToken, Type: Password, Null: true, Enforced: true,
		Doc: "Bearer token with which the broker authenticates to the external catalog."},
	{Name: icebergCredential, Type: Password, Null: true, Enforced: true,
		Doc: "OAuth2 client credentials for the external catalog, as CLIENT_ID:SECRET or SECRET."},
	{Name: "iceberg.rest.vended.credentials", Type: Boolean, Default: "true", Enforced: true,
		Doc: "Whether the broker requests credentials for each table's files from the external catalog, and prefers " +
			"them to its own."},
	{Name: "iceberg.rest.oauth2.url", Type: String, Default: "", Valid: webAddress, Enforced: true,
		Doc: "OAuth2 token endpoint for iceberg.rest.credential; empty means that of the external catalog."},
	{Name: "iceberg.rest.scope", Type: String, Default: "catalog", Enforced: true,
		Doc: "OAuth2 scope to request with iceberg.rest.credential, such as PRINCIPAL_ROLE:ALL for Apache Polaris."},
	{Name: icebergSigning, Type: String, Default: "", Enforced: true,
		Valid: matching(`^(|glue|s3tables|s3)$`, "glue, s3tables, s3 or empty"),
		Doc: "AWS service for which requests to the external catalog are signed with the credentials of the " +
			"tables' store; empty means no signing."},
	{Name: icebergRegistry, Type: List, Default: "", Valid: webAddresses, Enforced: true,
		Doc: "URLs of an external schema registry that has the schemas of tables' records; empty means the " +
			"cluster's own."},
	{Name: icebergRegistryKey, Type: Password, Null: true, Valid: secretPair("USER:PASSWORD"), Enforced: true,
		Doc: "Credentials for iceberg.schema.registry.url, as USER:PASSWORD."},
}

var (
	partitionSpec = Valid{
		Rule:  "none, or a list of columns and transforms",
		ok:    func(v value) bool { _, err := partitioning.Parse(v.text); return err == nil },
		fault: func(v value) string { _, err := partitioning.Parse(v.text); return err.Error() },
	}
	webAddresses = Valid{Rule: "a list of URLs that begin with http:// or https://", ok: func(v value) bool {
		return !slices.ContainsFunc(v.list, func(u string) bool { return u == "" || !webAddress.ok(value{text: u}) })
	}}
)

func matching(pattern, rule string) Valid {
	re := regexp.MustCompile(pattern)
	return Valid{Rule: rule, ok: func(v value) bool { return re.MatchString(v.text) }}
}

func secretPair(form string) Valid { return matching(`^$|^[^:]+:`, form) }

// IsIceberg reports whether a topic's own settings turn its Iceberg table on.
func IsIceberg(settings []protocol.ConfigEntry) bool { return isTrue(settings, IcebergEnable) }

// IcebergTableName returns the name of the table of a topic with these settings.
func IcebergTableName(topic string, settings []protocol.ConfigEntry) string {
	if name, _ := Find(settings, IcebergTable); strings.TrimSpace(name) != "" {
		return strings.TrimSpace(name)
	}
	return strings.ReplaceAll(topic, ".", "_")
}

// IcebergWait returns the iceberg.retention.wait.ms of a topic with these settings, which is at most a century.
func IcebergWait(settings []protocol.ConfigEntry) int64 {
	r := resolver{overrides: settings}
	return min(r.number(IcebergRetentionWait), 100*365*24*3600*1000)
}

// HasIceberg reports whether the broker has a store for Iceberg tables.
func (b *Broker) HasIceberg() bool {
	return b.HasRemoteStorage() || b.String(IcebergURL) != "" || b.String(IcebergRESTURL) != ""
}

// TableSettings returns the values in force of a topic's iceberg.* settings, and of those about its compaction.
// They are trimmed, and iceberg.table.name is never empty.
func (b *Broker) TableSettings(topic string, settings []protocol.ConfigEntry) map[string]string {
	r := resolver{values: b.values, overrides: settings}
	out := map[string]string{
		"cleanup.policy":      strings.Join(r.list("cleanup.policy"), ","),
		"delete.retention.ms": r.text("delete.retention.ms"),

		"max.compaction.lag.ms": r.text("max.compaction.lag.ms"),
	}
	for i := range icebergTopicKeys {
		out[icebergTopicKeys[i].Name] = r.text(icebergTopicKeys[i].Name)
	}
	out[IcebergTable] = IcebergTableName(topic, settings)
	return out
}

// checkIceberg refuses several ways of authenticating to the external catalog, which share one header.
func (b *Broker) checkIceberg() error {
	set := slices.DeleteFunc([]string{icebergToken, icebergCredential, icebergSigning}, func(key string) bool {
		return b.String(key) == ""
	})
	if len(set) > 1 && b.String(IcebergRESTURL) != "" {
		return &Invalid{Key: set[1], Conflict: true, Reason: set[0] + " contradicts " + set[1] + ": remove one of them"}
	}
	return nil
}

// icebergLacks returns the setting without which an iceberg.* broker setting has no effect, if that is not set.
func (b *Broker) icebergLacks(key string) string {
	var needs string
	switch {
	case key == "iceberg.rest.oauth2.url", key == "iceberg.rest.scope":
		needs = icebergCredential
	case strings.HasPrefix(key, "iceberg.rest.") && key != IcebergRESTURL:
		needs = IcebergRESTURL
	case key == icebergRegistryKey:
		needs = icebergRegistry
	case strings.HasPrefix(key, IcebergPrefix) && !b.HasIceberg():
		needs = IcebergURL
	}
	if needs == "" || b.String(needs) != "" || b.String(key) == "" {
		return ""
	}
	return needs
}
