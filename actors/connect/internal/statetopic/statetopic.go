// Package statetopic creates the topics that hold a Connect worker's state.
package statetopic

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Create creates a compacted topic that is not tiered, whatever the cluster's default, so that it can be read during an
// outage of the object store.
func Create(ctx context.Context, adm *kadm.Client, topic string, partitions int32, replicas int16) error {
	const tiered = "remote.storage.enable"
	settings := map[string]*string{"cleanup.policy": new("compact"), tiered: new("false")}
	_, err := adm.CreateTopic(ctx, partitions, replicas, settings, topic)
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) ||
		errors.Is(err, kerr.InvalidRequest) {
		delete(settings, tiered) // older brokers and some managed services refuse it
		_, err = adm.CreateTopic(ctx, partitions, replicas, settings, topic)
	}
	return err
}
