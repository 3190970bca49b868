package connect

import "context"

// Plugin is a connector that a worker can run: it has either Source or Sink.
type Plugin struct {
	// Class is what connector.class calls it. It is found by its last part alone too, and by each of Aliases: the classes of Java whose settings it understands.
	Class    string
	Aliases  []string
	Version  string
	Doc      string
	Settings Settings

	// Check finds what is wrong with settings that are valid one by one: that no database answers, say. It answers by the names of the settings. nil: nothing is.
	Check func(ctx context.Context, config Config) map[string][]string
	// Tasks shares the work among at most limit tasks (≥ 1), each with the settings it is given. nil: one task, or of a sink as many as there may
	// be, which share partitions, each with those of the connector.
	Tasks func(ctx context.Context, config Config, limit int) ([]Config, error)
	// Watch runs as long as the connector does, on one worker, and calls changed when Tasks would now share the work differently. nil: that never happens.
	Watch func(ctx context.Context, config Config, changed func()) error

	Source func() Source
	Sink   func() Sink
	// ExactlyOnce says that offsets of this source name one place for good, so that transactions make each record count once. Source: KIP-618.
	ExactlyOnce bool
	// Lingers says that a Poll of this source works or waits for long, and can be called again after its context has ended. That then ends when the task is to pause, too.
	Lingers bool
	// AlterOffsets hears of offsets that somebody sets, before they count; an Offset of nil is forgotten. A source refuses those that it could not begin at. A sink that
	// keeps offsets beside what it writes moves them there: it is given kafka_topic, kafka_partition and kafka_offset. nil: all are taken. Source: KIP-875.
	AlterOffsets func(config Config, offsets []SourceOffset) error
	// ResetOffsets has a sink forget all offsets that it keeps beside what it writes, also those of partitions that its group knows nothing of. nil: it keeps none.
	ResetOffsets func(config Config) error

	// Keys classifies the keys that are not in Settings. Any other key causes a warning.
	Keys Keys
	// Review finds more that is not honoured, such as parameters of a URL. It contacts nobody. It may be nil.
	Review func(config Config) []Finding
	// KeepsNulls has converters and transforms leave a null as it is, unless they are configured to replace it with
	// the default of its field.
	KeepsNulls bool
	// Converter is the class for keys, values and headers unless the connector's own settings name one. If it is
	// empty, the worker's converters apply.
	Converter string
	// Capture describes the tables that a source copies, and Verify has a sink compare its own with them. Either may
	// be nil.
	Capture func(ctx context.Context, config Config) (Capture, error)
	Verify  func(ctx context.Context, config Config, v Verification) error
	// Copies describes the tables that a sink keeps of some of its topics, for SourceTask.Copies. It may be nil.
	Copies func(ctx context.Context, config Config, topics []string) map[string]Copy
}

// Plugins is everything that the configurations of a worker can name.
type Plugins struct {
	Connectors []Plugin
	Converters []ConverterPlugin
	Transforms []TransformPlugin
	Predicates []PredicatePlugin
}
