package link

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/extension"
	"github.com/troupe-broker/troupe/actors/record"
)

// ErrUnsupported means that a cluster lacks troupe's extensions for migrations. Nothing was changed there.
var ErrUnsupported = extension.ErrUnsupported

// Supported reports whether the cluster has ReserveProducerIDs, ImportCredential and TruncateMirror. It changes
// nothing and needs no ACL.
func Supported(ctx context.Context, c *kgo.Client) (bool, error) {
	return extension.Supported(ctx, c)
}

// ReserveProducerIDs makes every broker of the target issue only producer IDs far above sourceID, the highest one seen
// on the source, or 0. record.MirroredProducer in it is ignored. It needs CLUSTER_ACTION, and can be repeated.
func ReserveProducerIDs(ctx context.Context, target *kgo.Client, sourceID int64) error {
	return extension.ReserveProducerIDs(ctx, target, sourceID)
}

// Credential is a SCRAM credential as Kafka's metadata has it. Mechanism is SCRAM-SHA-256 or SCRAM-SHA-512.
type Credential struct {
	User, Mechanism            string
	Iterations                 int32
	Salt, StoredKey, ServerKey []byte
}

// ImportCredential stores a credential, so that its password works on the target. It replaces the user's credential of
// that mechanism. It needs ALTER on the cluster, and can be repeated.
func ImportCredential(ctx context.Context, target *kgo.Client, c Credential) error {
	return extension.ImportCredential(ctx, target, record.StoredCredential(c))
}

// TruncateMirror makes every replica of the named partitions of a mirror topic end at the given offsets, and set the
// rest aside. An offset must not be inside a batch or above the log end offset; all are checked before any takes
// effect. In a compaction gap, the log gets an empty batch before the offset. Compaction is not undone: records that
// the removed ones had replaced stay lost. It needs CLUSTER_ACTION and DELETE on the topic, and can be repeated.
func TruncateMirror(ctx context.Context, c *kgo.Client, topic string, ends map[int32]int64) error {
	return extension.TruncateMirror(ctx, c, topic, ends)
}
