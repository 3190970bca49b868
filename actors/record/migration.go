package record

// The tagged fields with which a migration controls troupe brokers. Their values are JSON. Each is sent in a request
// that is otherwise empty, so a broker that ignores the field changes nothing.
const (
	// MigrationTag is a field of DescribeCluster, with a MigrationRequest or a MigrationResponse. Apache Kafka
	// responds without it.
	MigrationTag = 30001
	// CredentialTag is a field of the AlterUserScramCredentials request, with a StoredCredential.
	CredentialTag = 30002
)

// FinishedTag is a field of a group in the DescribeShareGroupOffsets request. Partitions of the response then have it
// too, with the OffsetRanges after their start offsets that the group has finished.
const FinishedTag = 30003

// SecretTag is an empty tagged field of a topic in DescribeConfigs. The response repeats it if the topic is secret, or
// would be if it existed.
const SecretTag = 30004

// OffsetRange includes both ends.
type OffsetRange struct{ First, Last int64 }

// MigrationRequest has at most one operation. Without any it only reads, and needs no permission.
type MigrationRequest struct {
	// ReserveAbove is the highest known producer ID of another cluster.
	ReserveAbove *int64
	// Truncate lists partitions of Topic that the receiving broker leads.
	Topic    string
	Truncate []TruncationRequest
}

// TruncationRequest asks that a partition of a mirror topic end at End.
type TruncationRequest struct {
	Partition int32
	End       int64
	// LeaderEpoch is from the first response. It makes a repeated or late request harmless. Nil only validates.
	LeaderEpoch *int32
}

// MigrationResponse is the state of the responding broker.
type MigrationResponse struct {
	// ProducerIDFloor is the lowest producer ID that it may issue. For ReserveAbove it is the controller's value.
	ProducerIDFloor int64
	// Truncations are in the order of the request.
	Truncations []TruncationResponse
}

// TruncationResponse is the state of one partition. The client repeats its request until Done.
type TruncationResponse struct {
	ErrorCode    int16
	ErrorMessage string
	LeaderEpoch  int32
	Done         bool
}

// StoredCredential is a SCRAM credential as Kafka's metadata has it.
type StoredCredential struct {
	User, Mechanism            string
	Iterations                 int32
	Salt, StoredKey, ServerKey []byte
}
