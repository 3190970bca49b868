package worker

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Config says how a worker runs. Settings with bootstrap.servers and Plugins are all that it needs.
type Config struct {
	// Settings are those of connect-distributed.properties. What a worker does not know is nobody's mistake.
	Settings connect.Config
	Plugins  connect.Plugins
	// URL is where other workers and people reach the REST interface of this one, http://host:port. Without it others notice only when its session ends that it was
	// killed, and cannot send on what the leader has to decide.
	URL string
	// Client has more for the connections: TLS, logins.
	Client []kgo.Opt
	// Login has the options that settings beginning with ssl., sasl. and security. stand for; nil: connectors cannot have their own.
	Login           func(connect.Config) ([]kgo.Opt, error)
	Version, Commit string
	Log             *slog.Logger // nil: slog.Default
	// Copies returns the Iceberg tables that the brokers keep of some topics. It may be nil.
	Copies func(ctx context.Context, topics []string) (map[string]connect.Copy, error)
	// VerifyTables is connect.Plugin.Verify for those tables. It may be nil.
	VerifyTables func(ctx context.Context, v connect.Verification) error

	dial dialer // to other workers; nil: by TCP
}

// Settings are those of a worker that matter here, with their defaults. Those of the offsets, of converters and of the clients of connectors are in package task.
var Settings = connect.Settings{
	{Name: "bootstrap.servers", Type: connect.List, Default: "localhost:9092", Importance: connect.High, Doc: "Bootstrap brokers, as host:port."},
	{Name: "group.id", Type: connect.Text, Default: "connect-cluster", Importance: connect.High, Doc: "The group of workers that share connectors."},
	{Name: "config.storage.topic", Type: connect.Text, Default: "connect-configs", Importance: connect.High, Doc: "Topic that stores configurations. It has one partition and is compacted."},
	{Name: "offset.storage.topic", Type: connect.Text, Default: "connect-offsets", Importance: connect.High, Doc: "Topic that stores source offsets."},
	{Name: "status.storage.topic", Type: connect.Text, Default: "connect-status", Importance: connect.High, Doc: "Topic that stores connector and task status."},
	{Name: "config.storage.replication.factor", Type: connect.Int, Doc: "Replication factor used to create the topic. Default: 3, or the number of brokers if lower."},
	{Name: "offset.storage.replication.factor", Type: connect.Int, Doc: "As config.storage.replication.factor."},
	{Name: "status.storage.replication.factor", Type: connect.Int, Doc: "As config.storage.replication.factor."},
	{Name: "offset.storage.partitions", Type: connect.Int, Default: "25", Valid: connect.AtLeast(1), Doc: "Number of partitions used to create the topic."},
	{Name: "status.storage.partitions", Type: connect.Int, Default: "5", Valid: connect.AtLeast(1), Doc: "Number of partitions used to create the topic."},
	{Name: "session.timeout.ms", Type: connect.Int, Default: "10000", Valid: connect.AtLeast(1000), Doc: "Time without heartbeats after which a worker is removed from the group."},
	{Name: "heartbeat.interval.ms", Type: connect.Int, Default: "500", Valid: connect.AtLeast(10), Doc: "Interval between group heartbeats. It determines how quickly workers notice a rebalance."},
	{Name: "rebalance.timeout.ms", Type: connect.Int, Default: "10000", Valid: connect.AtLeast(1000), Doc: "How long a rebalance waits for a worker to rejoin. Workers need not stop tasks first, so this is lower than in Kafka Connect."},
	{Name: "exactly.once.source.support", Type: connect.Text, Default: "enabled", Valid: connect.OneOf("disabled", "preparing", "enabled"), Doc: "Whether to enable exactly-once delivery for sources that support it."},
	{Name: "offset.flush.interval.ms", Type: connect.Long, Default: "60000", Valid: connect.AtLeast(1), Doc: "How often tasks commit offsets."},
	{Name: "key.converter", Type: connect.Class, Default: "org.apache.kafka.connect.json.JsonConverter", Doc: "Converter for record keys."},
	{Name: "value.converter", Type: connect.Class, Default: "org.apache.kafka.connect.json.JsonConverter", Doc: "Converter for record values."},
	{Name: restartDelay, Type: connect.Long, Default: "10000", Valid: connect.AtLeast(0), Doc: restartSettings[0].Doc + " A connector can override it."},
	{Name: restartDelayMax, Type: connect.Long, Default: "300000", Valid: connect.AtLeast(0), Doc: restartSettings[1].Doc + " A connector can override it."},
	{Name: restartLimit, Type: connect.Int, Default: "100", Valid: connect.AtLeast(-1), Doc: restartSettings[2].Doc + " A connector can override it."},
}

// restartSettings are what every connector can be told besides those of Kafka Connect; the worker's hold unless it is.
var restartSettings = connect.Settings{
	{Name: restartDelay, Type: connect.Long, Importance: connect.Low, Group: "Error Handling", Valid: connect.AtLeast(0), Doc: "Delay before a failed connector or task is restarted. It doubles with each consecutive failure."},
	{Name: restartDelayMax, Type: connect.Long, Importance: connect.Low, Group: "Error Handling", Valid: connect.AtLeast(0), Doc: "Maximum restart delay. Running for this long resets the failure count."},
	{Name: restartLimit, Type: connect.Int, Importance: connect.Low, Group: "Error Handling", Valid: connect.AtLeast(-1), Doc: "Maximum number of consecutive restarts; 0: none, as in Kafka Connect; -1: unlimited."},
}

// client has the options for a connection of the worker's own.
func (c *Config) client(own ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(c.Settings.List("bootstrap.servers")...)}, append(c.Client[:len(c.Client):len(c.Client)], own...)...)
}
