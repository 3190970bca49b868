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
	{Name: "name", Type: connect.Text, Required: true, Importance: connect.High, Group: common, Doc: "The name of this connector, by which it is known in its cluster."},
	{Name: "connector.class", Type: connect.Text, Required: true, Importance: connect.High, Group: common, Doc: "What kind of connector it is: a class, the last part of one, or an alias."},
	{Name: "tasks.max", Type: connect.Int, Default: "1", Importance: connect.High, Group: common, Valid: taskCount, Doc: "How many tasks may share the work."},
	{Name: "tasks.max.enforce", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: common, Doc: "Whether a connector fails that makes more tasks than tasks.max."},
	{Name: "key.converter", Type: connect.Class, Importance: connect.Low, Group: common, Doc: "How keys look in topics; that of the worker unless set. Its own settings begin with key.converter."},
	{Name: "value.converter", Type: connect.Class, Importance: connect.Low, Group: common, Doc: "How values look in topics; that of the worker unless set. Its own settings begin with value.converter."},
	{Name: "header.converter", Type: connect.Class, Importance: connect.Low, Group: common, Doc: "How headers look in topics; that of the worker unless set."},
	{Name: "transforms", Type: connect.List, Empty: true, Importance: connect.Low, Group: "Transforms", Doc: "Names of transforms, in their order. transforms.NAME.type has the class of each, and its settings begin with transforms.NAME."},
	{Name: "predicates", Type: connect.List, Empty: true, Importance: connect.Low, Group: "Predicates", Doc: "Names of predicates, by which transforms decide what they are for. predicates.NAME.type has the class of each."},
	{Name: "config.action.reload", Type: connect.Text, Default: "restart", Importance: connect.Low, Group: common, Valid: connect.OneOf("none", "restart"), Doc: "What happens when a secret changes that the configuration refers to."},
	{Name: "errors.retry.timeout", Type: connect.Long, Default: "0", Group: errorPart, Doc: "For how many milliseconds a failed conversion or transform is tried again; -1: for ever."},
	{Name: "errors.retry.delay.max.ms", Type: connect.Long, Default: "60000", Group: errorPart, Valid: connect.AtLeast(0), Doc: "The longest pause between two attempts. Pauses grow from 300 ms on."},
	{Name: "errors.tolerance", Type: connect.Text, Default: "none", Group: errorPart, Valid: anyCase("none", "all"), Doc: "none: a record that cannot be processed ends its task. all: it is skipped."},
	{Name: "errors.log.enable", Type: connect.Boolean, Default: "false", Group: errorPart, Doc: "Whether each error that is tolerated is logged, too."},
	{Name: "errors.log.include.messages", Type: connect.Boolean, Default: "false", Group: errorPart, Doc: "Whether the log then says which record it was."},
}

// SourceSettings are what every source connector can be told. Source: ConnectorConfig, SourceConnectorConfig.
var SourceSettings = append(every[:len(every):len(every)], connect.Settings{
	{Name: "topic.creation.groups", Type: connect.List, Empty: true, Importance: connect.Low, Group: "Topic Creation", Doc: "Names of groups of topics that are made alike: topic.creation.NAME.include has expressions for topics, and other settings after topic.creation.NAME. are those of the topic. The group default is for all others."},
	{Name: "exactly.once.support", Type: connect.Text, Default: "requested", Group: onceGroup, Valid: anyCase("required", "requested"), Doc: "required: the connector is refused where it cannot write each record once."},
	{Name: "transaction.boundary", Type: connect.Text, Default: "poll", Group: onceGroup, Valid: anyCase("poll", "interval", "connector"), Doc: "What is written in one transaction: what the source reads at a time (poll; connector is the same here), or in an interval."},
	{Name: "transaction.boundary.interval.ms", Type: connect.Long, Importance: connect.Low, Group: onceGroup, Valid: connect.AtLeast(0), Doc: "How long the interval is; offset.flush.interval.ms of the worker unless set."},
	{Name: "offsets.storage.topic", Type: connect.Text, Importance: connect.Low, Group: "offsets.topic", Doc: "A topic for the offsets of this connector alone; that of the worker unless set."},
}...)

// SinkSettings are what every sink connector can be told. Source: ConnectorConfig, SinkConnectorConfig.
var SinkSettings = append(every[:len(every):len(every)], connect.Settings{
	{Name: "topics", Type: connect.List, Empty: true, Importance: connect.High, Group: common, Doc: "The topics to read."},
	{Name: "topics.regex", Type: connect.Text, Empty: true, Importance: connect.High, Group: common, Valid: expression, Doc: "An expression for the topics to read, instead of topics."},
	{Name: "errors.deadletterqueue.topic.name", Type: connect.Text, Empty: true, Group: errorPart, Doc: "The topic for records that cannot be processed, if errors.tolerance is all."},
	{Name: "errors.deadletterqueue.topic.replication.factor", Type: connect.Int, Default: "3", Group: errorPart, Doc: "How many replicas that topic gets if it has to be made."},
	{Name: "errors.deadletterqueue.context.headers.enable", Type: connect.Boolean, Default: "false", Group: errorPart, Doc: "Whether records there have headers that begin with __connect.errors. and say what went wrong."},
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
