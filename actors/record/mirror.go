package record

// What a mirror that keeps offsets and the brokers that it writes to agree on. Kafka knows neither.
const (
	// MirrorSource is the setting of a topic that takes the log of another one, in another cluster, and nothing from producers. Its value says which.
	MirrorSource = "mirror.source"
	// MirrorTag is the tagged field of a partition in Produce by which its records are batches of that log: an int64, the offset at which the log here has to end for them. It
	// is far from the fields that Kafka may have one day.
	MirrorTag = 30000
)

// MirroredProducer marks the ids of producers that wrote to another cluster. Here they mean nobody: without the mark a producer of this cluster, whose id is as small, would
// find its sequences used once the topic is no mirror any more, and its records taken for others.
const MirroredProducer = 1 << 62
