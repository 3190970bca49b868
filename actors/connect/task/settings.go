package task

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Headings under which programs show the settings.
const (
	common    = "Common"
	errorPart = "Error Handling"
	onceGroup = "Exactly Once Support"
)

// TasksMax bounds tasks.max: each task is a record in the topic of configurations, and in the memory of every worker. Kafka Connect has no such bound.
const TasksMax = 10_000

// every connector has these settings. Source: ConnectorConfig.
var every = connect.Settings{
	{Name: "name", Type: connect.Text, Required: true, Importance: connect.High, Group: common, Doc: "Connector name, unique in the Connect cluster."},
	{Name: "connector.class", Type: connect.Text, Required: true, Importance: connect.High, Group: common, Doc: "Connector type: a full class name, a simple class name or an alias."},
	{Name: "tasks.max", Type: connect.Int, Default: "1", Importance: connect.High, Group: common, Valid: taskCount, Doc: "Maximum number of tasks."},
	{Name: "tasks.max.enforce", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: common, Doc: "Whether to fail a connector that creates more tasks than tasks.max."},
	{Name: "key.converter", Type: connect.Class, Importance: connect.Low, Group: common, Doc: "Converter for record keys. Default: the worker's. Its settings take the prefix key.converter."},
	{Name: "value.converter", Type: connect.Class, Importance: connect.Low, Group: common, Doc: "Converter for record values. Default: the worker's. Its settings take the prefix value.converter."},
	{Name: "header.converter", Type: connect.Class, Importance: connect.Low, Group: common, Doc: "Converter for record headers. Default: the worker's."},
	{Name: "transforms", Type: connect.List, Empty: true, Importance: connect.Low, Group: "Transforms", Doc: "Names of the transforms to apply, in order. transforms.NAME.type sets the class of each, and its settings take the prefix transforms.NAME."},
	{Name: "predicates", Type: connect.List, Empty: true, Importance: connect.Low, Group: "Predicates", Doc: "Names of predicates, which select the records that a transform applies to. predicates.NAME.type sets the class of each."},
	{Name: "config.action.reload", Type: connect.Text, Default: "restart", Importance: connect.Low, Group: common, Valid: connect.OneOf("none", "restart"), Doc: "What to do when a secret referenced by the configuration changes."},
	{Name: "errors.retry.timeout", Type: connect.Long, Default: "0", Group: errorPart, Doc: "How long to retry a failed conversion or transform, in milliseconds. -1 means forever."},
	{Name: "errors.retry.delay.max.ms", Type: connect.Long, Default: "60000", Group: errorPart, Valid: connect.AtLeast(0), Doc: "Maximum backoff between retries. The backoff starts at 300 ms."},
	{Name: "errors.tolerance", Type: connect.Text, Default: "none", Group: errorPart, Valid: anyCase("none", "all"), Doc: "none: a record that cannot be processed fails the task. all: the record is skipped."},
	{Name: "errors.log.enable", Type: connect.Boolean, Default: "false", Group: errorPart, Doc: "Whether to log tolerated errors."},
	{Name: "errors.log.include.messages", Type: connect.Boolean, Default: "false", Group: errorPart, Doc: "Whether logged errors identify the record."},
}

// SourceSettings are what every source connector can be told. Source: ConnectorConfig, SourceConnectorConfig.
var SourceSettings = append(every[:len(every):len(every)], connect.Settings{
	{Name: "topic.creation.groups", Type: connect.List, Empty: true, Importance: connect.Low, Group: "Topic Creation", Doc: "Names of topic creation groups. topic.creation.NAME.include lists regular expressions for topics; other settings under topic.creation.NAME. configure those topics. The group default covers all other topics."},
	{Name: "exactly.once.support", Type: connect.Text, Default: "requested", Group: onceGroup, Valid: anyCase("required", "requested"), Doc: "required: reject the connector if it cannot provide exactly-once delivery."},
	{Name: "transaction.boundary", Type: connect.Text, Default: "poll", Group: onceGroup, Valid: anyCase("poll", "interval", "connector"), Doc: "Transaction boundary: one transaction per poll, or per interval. connector is treated as poll."},
	{Name: "transaction.boundary.interval.ms", Type: connect.Long, Importance: connect.Low, Group: onceGroup, Valid: connect.AtLeast(0), Doc: "Transaction interval. Default: the worker's offset.flush.interval.ms."},
	{Name: "offsets.storage.topic", Type: connect.Text, Importance: connect.Low, Group: "offsets.topic", Doc: "Separate offset topic for this connector. Default: the worker's."},
}...)

// SinkSettings are what every sink connector can be told. Source: ConnectorConfig, SinkConnectorConfig.
var SinkSettings = append(every[:len(every):len(every)], connect.Settings{
	{Name: "topics", Type: connect.List, Empty: true, Importance: connect.High, Group: common, Doc: "The topics to read."},
	{Name: "topics.regex", Type: connect.Text, Empty: true, Importance: connect.High, Group: common, Valid: expression, Doc: "Regular expression for the topics to read; an alternative to topics."},
	{Name: "errors.deadletterqueue.topic.name", Type: connect.Text, Empty: true, Group: errorPart, Doc: "The topic for records that cannot be processed, if errors.tolerance is all."},
	{Name: "errors.deadletterqueue.topic.replication.factor", Type: connect.Int, Default: "3", Group: errorPart, Doc: "Replication factor used to create the dead letter queue topic."},
	{Name: "errors.deadletterqueue.context.headers.enable", Type: connect.Boolean, Default: "false", Group: errorPart, Doc: "Whether dead letter records get error context headers, prefixed with __connect.errors."},
}...)

// anyCase takes these values however they are written.
func anyCase(values ...string) func(string) error {
	valid := connect.OneOf(values...)
	return func(value string) error { return valid(strings.ToLower(value)) }
}

func taskCount(value string) error {
	if n, _ := strconv.Atoi(strings.TrimSpace(value)); n > TasksMax {
		return fmt.Errorf("Value must be at most %d", TasksMax)
	}
	return connect.AtLeast(1)(value)
}

func expression(value string) error {
	_, err := whole(value)
	return err
}
