package iceberg

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// Sink is the connector.
var Sink = connect.Plugin{
	Class: "iceberg-sink", Version: "1.0", Doc: "Writes each topic to an Apache Iceberg table, exactly once.",
	Settings:  slices.Concat(lakeSettings, storeSettings, tableSettings),
	Converter: "org.apache.kafka.connect.converters.ByteArrayConverter", KeepsNulls: true,
	Check: check, Review: review, Tasks: tasks, Copies: copies, Verify: verify,
	Sink:         func() connect.Sink { return &TableSink{} },
	AlterOffsets: func(connect.Config, []connect.SourceOffset) error { return errOffsets },
	ResetOffsets: func(connect.Config) error { return errOffsets },
}

var errOffsets = errors.New("the offsets are part of the table: set a higher iceberg.rebuild.id to start over")

const (
	storageURL    = "iceberg.storage.url"
	restURL       = "iceberg.rest.url"
	registryURL   = "iceberg.schema.registry.url"
	tableName     = "iceberg.table.name"
	modeSetting   = "iceberg.mode"
	formatSetting = "iceberg.value.format"
	partitionBy   = "iceberg.partition.by"
	onDataLoss    = "iceberg.on.data.loss"

	keyFormatSetting  = "iceberg.key.format"
	columnsMaxSetting = "iceberg.json.max.columns"
	acceptSetting     = "iceberg.accept.incomplete"
	droppedSetting    = "iceberg.dropped.columns"

	auto, appendMode, upsertMode = "auto", "append", "upsert"

	defaultRetention = "21600000"
	// defaultSnapshots bounds the metadata of a table with frequent commits and the default retention.
	defaultSnapshots = 500
)

// lakeSettings are broker settings too.
var lakeSettings = connect.Settings{
	{Name: storageURL, Type: connect.Text, Importance: connect.High, Group: "Catalog",
		Doc: "Directory of the tables, as an s3://, azblob://, gs:// or file:// URL, unless a catalog chooses it."},
	{Name: "iceberg.namespace", Type: connect.Text, Default: "kafka", Valid: matching(`^[a-z0-9_]+$`), Group: "Catalog",
		Doc: "Namespace of the tables; that of dead-letter tables has the suffix _dlq."},
	{Name: restURL, Type: connect.Text, Importance: connect.High, Group: "Catalog", Valid: matching(`^$|^https?://`),
		Doc: "URL of an Iceberg REST catalog, which then chooses the location of the tables."},
	{Name: "iceberg.rest.warehouse", Type: connect.Text, Group: "Catalog", Doc: "Warehouse to request from it."},
	{Name: "iceberg.rest.prefix", Type: connect.Text, Group: "Catalog", Doc: "Prefix of its paths, if it names none."},
	{Name: "iceberg.rest.token", Type: connect.Password, Group: "Catalog", Doc: "Bearer token for it."},
	{Name: "iceberg.rest.credential", Type: connect.Password, Group: "Catalog",
		Doc: "OAuth2 client credentials for it, as CLIENT_ID:SECRET or SECRET."},
	{Name: "iceberg.rest.vended.credentials", Type: connect.Boolean, Default: "true", Group: "Catalog",
		Doc: "Whether to request credentials for each table's files from it, and prefer them to the store's."},
	{Name: "iceberg.rest.oauth2.url", Type: connect.Text, Group: "Catalog",
		Doc: "OAuth2 token endpoint; by default that of the catalog."},
	{Name: "iceberg.rest.scope", Type: connect.Text, Default: "catalog", Group: "Catalog", Doc: "OAuth2 scope."},
	{Name: "iceberg.rest.sigv4.service", Type: connect.Text, Valid: connect.OneOf("", "glue", "s3tables", "s3"),
		Group: "Catalog", Doc: "AWS service for which requests to it are signed with the store's credentials."},
	{Name: registryURL, Type: connect.List, Importance: connect.High, Group: "Schemas",
		Doc: "URLs of the schema registry, for values that no converter has decoded."},
	{Name: "iceberg.schema.registry.basic.auth.user.info", Type: connect.Password, Group: "Schemas",
		Doc: "USER:PASSWORD of the registry."},
	{Name: memorySetting, Type: connect.Long, Default: "0", Valid: connect.AtLeast(0), Group: "Table",
		Doc: "Bytes that the tables of a task hold in memory, at least 8 MiB; 0 is 128 MiB, or one larger file."},
}

// storeSettings have the names of the S3 connectors.
var storeSettings = connect.Settings{
	{Name: "store.url", Type: connect.Text, Group: "S3", Doc: "Endpoint URL; by default that of AWS."},
	{Name: "s3.region", Type: connect.Text, Group: "S3", Doc: "The region of the bucket."},
	{Name: "aws.access.key.id", Type: connect.Text, Group: "S3",
		Doc: "Access key ID; by default from the AWS environment variables, credentials file or instance role."},
	{Name: "aws.secret.access.key", Type: connect.Password, Group: "S3", Doc: "Secret access key."},
	{Name: "aws.session.token", Type: connect.Password, Group: "S3", Doc: "Session token of temporary keys."},
	{Name: "s3.credentials.provider.sts.role.arn", Type: connect.Text, Group: "S3", Doc: "A role to assume."},
	{Name: "s3.credentials.provider.sts.role.external.id", Type: connect.Text, Group: "S3",
		Doc: "External ID that the role requires."},
	{Name: "s3.ssea.name", Type: connect.Text, Group: "S3", Doc: "Server-side encryption: AES256 or aws:kms."},
	{Name: "s3.sse.kms.key.id", Type: connect.Text, Group: "S3", Doc: "The KMS key to encrypt with."},
}

// tableSettings are topic settings too.
var tableSettings = connect.Settings{
	{Name: tableName, Type: connect.Text, Valid: matching(`^[A-Za-z0-9_-]{0,249}$`), Group: "Table",
		Doc: "Name of the table of a single topic; by default the topic name with underscores for dots."},
	{Name: modeSetting, Type: connect.Text, Default: auto, Valid: connect.OneOf(auto, appendMode, upsertMode),
		Group: "Table", Importance: connect.High,
		Doc: "A row per record (append) or per key (upsert); only append runs more than one task."},
	{Name: formatSetting, Type: connect.Text, Default: auto, Group: "Table",
		Valid: connect.OneOf(auto, bySchema, asText, asBytes, asJSON),
		Doc:   "How values that no converter has decoded become columns; json gives plain JSON typed columns."},
	{Name: keyFormatSetting, Type: connect.Text, Default: auto, Valid: connect.OneOf(auto, asJSON, asText, asBytes),
		Group: "Table", Doc: "How keys become the column _kafka_key_decoded; auto decodes them if values are json."},
	{Name: columnsMaxSetting, Type: connect.Int, Default: "500", Valid: columnsMaxRange, Group: "Table",
		Doc: "Number of columns, nested ones included, beyond which the fields of JSON go to _kafka_overflow."},
	{Name: partitionBy, Type: connect.Text, Group: "Table",
		Valid: func(text string) error { _, err := partitioning.Parse(text); return err },
		Doc: "Partitioning of the table: none, or a list such as day(created), bucket(16, id), region; by default " +
			partitioning.Default + ", and none for a new table in upsert mode."},
	{Name: "iceberg.commit.interval.ms", Type: connect.Long, Default: "60000", Valid: connect.AtLeast(100),
		Group: "Table", Doc: "Milliseconds between commits."},
	{Name: "iceberg.snapshot.retention.ms", Type: connect.Long, Default: defaultRetention, Valid: connect.AtLeast(1000),
		Group: "Table", Doc: "Milliseconds for which earlier snapshots stay readable."},
	{Name: erasureLag, Type: connect.Long, Default: "-2", Valid: connect.AtLeast(-2), Group: "Table",
		Doc: "Milliseconds for which a deleted or replaced row may stay in any file of the table; -1 is no limit, " +
			"and -2 is 7 days or a shorter max.compaction.lag.ms, but at least twice the snapshot retention."},
	{Name: "iceberg.target.file.bytes", Type: connect.Int, Default: "33554432", Valid: connect.AtLeast(65536),
		Group: "Table", Doc: "Target size of data files."},
	{Name: onDataLoss, Type: connect.Text, Default: "stop", Valid: connect.OneOf("stop", "continue"), Group: "Table",
		Doc: "Whether to stop or continue when records are deleted from the topic before the table has them."},
	{Name: droppedSetting, Type: connect.Text, Default: "keep", Valid: connect.OneOf("keep", "drop"), Group: "Table",
		Doc: "Whether a copy of a database table keeps or drops the columns that its source has dropped."},
	{Name: acceptSetting, Type: connect.Long, Default: "0", Valid: connect.AtLeast(0), Group: "Table",
		Doc: "Accepts the differences of an incomplete table that arose up to this time, which its status names."},
	{Name: rebuildSetting, Type: connect.Long, Default: "0", Valid: connect.AtLeast(0), Group: "Table",
		Doc: "A number above that of the last rebuild builds each table again from the earliest record."},
	{Name: lossSetting, Type: connect.Long, Default: "0", Valid: connect.AtLeast(0), Group: "Table",
		Doc: "The iceberg.rebuild.id of a rebuild that may lose rows whose records the topic no longer has."},
}

// columnsMaxRange leaves room below the limit of a table's fields.
func columnsMaxRange(value string) error {
	if n, _ := strconv.Atoi(strings.TrimSpace(value)); n < 1 || n > 4000 {
		return errors.New("it must be between 1 and 4000")
	}
	return nil
}

func matching(pattern string) func(string) error {
	re := regexp.MustCompile(pattern)
	return func(value string) error {
		if !re.MatchString(value) {
			return errors.New("it must match " + pattern)
		}
		return nil
	}
}

// storeKeys maps connection settings to storeSettings.
var storeKeys = map[string]string{
	connection.Endpoint: "store.url", connection.Region: "s3.region", connection.AccessKeyID: "aws.access.key.id",
	connection.SecretAccessKey: "aws.secret.access.key", connection.SessionToken: "aws.session.token",
	connection.RoleARN:    "s3.credentials.provider.sts.role.arn",
	connection.ExternalID: "s3.credentials.provider.sts.role.external.id",
	connection.SSE:        "s3.ssea.name", connection.KMSKey: "s3.sse.kms.key.id",
}

// accessOf applies the settings only to S3, and leaves other clouds to the worker's environment. Otherwise a user of
// the REST API could have the worker's bearer token sent to any server.
func accessOf(c connect.Config) objectstore.Config {
	values := map[string]string{connection.URL: "s3://"}
	for name, key := range storeKeys {
		values[name] = c.Text(key)
	}
	return objectstore.Config{Connection: &connection.Family{
		Key: func(name string) string { return storeKeys[name] },
		Get: func(name string) string { return values[name] },
	}}
}

func check(ctx context.Context, c connect.Config) map[string][]string {
	wrong := func(name, text string) map[string][]string { return map[string][]string{name: {text}} }
	switch {
	case c.Text(storageURL)+c.Text(restURL) == "":
		return wrong(storageURL, "set "+storageURL+" or "+restURL)
	case c.Text(tableName) != "" && len(c.List("topics")) != 1:
		return wrong(tableName, "a table has one topic, which topics must name: give it a connector of its own")
	case strings.EqualFold(strings.TrimSpace(c.Text("consumer.override.isolation.level")), "read_uncommitted"):
		return wrong("consumer.override.isolation.level", "a table has only committed records")
	}
	if cloud := connection.Cloud(c.Text(storageURL)); cloud == connection.Azure || cloud == connection.Google {
		for _, s := range storeSettings {
			if c.Text(s.Name) != "" {
				return wrong(s.Name, "it applies only to s3://; other clouds use the worker's environment")
			}
		}
	}
	lake, err := NewLake(LakeConfig{Settings: c, Store: accessOf(c)})
	if err == nil {
		defer lake.Close()
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		_, _, err = lake.Metadata(ctx, lake.namespace, cmp.Or(c[tableName], "probe"))
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if c.Text(restURL) != "" {
		return wrong(restURL, err.Error())
	}
	return wrong(storageURL, err.Error())
}

// review warns of what changes or drops values before the sink sees them.
func review(c connect.Config) (found []connect.Finding) {
	warn := func(key, message string) { found = append(found, connect.Finding{Key: key, Message: message}) }
	converter := c.Text("value.converter")
	for _, name := range c.List("transforms") {
		if key := "transforms." + name + ".unix.precision"; c[key] == "microseconds" || c[key] == "nanoseconds" {
			warn(key, "The transform "+name+" keeps only milliseconds, so the table's timestamps are truncated.")
		}
		if converter == "" && strings.HasSuffix(c["transforms."+name+".type"], "$Value") {
			warn("value.converter", "The transform "+name+" gets undecoded bytes, because value.converter is not set.")
		}
	}
	switch {
	case strings.Contains(converter, "Protobuf") || strings.Contains(converter, "Avro"):
		warn("value.converter", "With this converter the table has Connect's types, which lack recursion, uint64 and "+
			"exact timestamps. Unless transforms need it, set "+registryURL+" in its place.")
	case c.Text("transforms") != "" && strings.EqualFold(c.Text("value.converter.schemas.enable"), "false"):
		warn("value.converter", "Without a schema, numbers pass through transforms as 64 bits, and may be rounded.")
	}
	if c.Int(rebuildSetting) > 0 && c.Int("tasks.max") > 1 && c.Text(modeSetting) == appendMode {
		warn(rebuildSetting, "The connector runs one task while this is set: remove it once the tables are rebuilt.")
	}
	if c.Text("errors.tolerance") == "all" && c.Text("errors.deadletterqueue.topic.name") == "" &&
		converter+c.Text("transforms") != "" {
		warn("errors.tolerance", "Records that a converter or a transform refuses are skipped, and are not in the "+
			"dead-letter table: set errors.deadletterqueue.topic.name.")
	}
	return found
}

// tasks runs one task for upserts, since a key may move to another partition, and for a rebuild.
func tasks(_ context.Context, c connect.Config, limit int) ([]connect.Config, error) {
	if c.Text(modeSetting) != appendMode || c.Int(rebuildSetting) > 0 {
		limit = 1
	}
	return slices.Repeat([]connect.Config{c}, limit), nil
}

// durationMax keeps sums of times from overflowing, in milliseconds.
const durationMax = 100 * 365 * 24 * 3600 * 1000

func intervalOf(c connect.Config) int64 { return min(c.Int("iceberg.commit.interval.ms"), durationMax) }

// retentionOf keeps snapshots for at least two commits, or one task's expiry would fence the open batch of another.
func retentionOf(c connect.Config) rules.Retention {
	const name = "iceberg.snapshot.retention.ms"
	r := rules.Retention{Age: max(min(c.Int(name), durationMax), 2*intervalOf(c))}
	if c.Text(name) == defaultRetention {
		r.CountMax = defaultSnapshots
		if bound := c.Int(erasureLag); bound >= 0 {
			r.Age = max(min(r.Age, bound/3), 2*intervalOf(c))
		}
	}
	return r
}
