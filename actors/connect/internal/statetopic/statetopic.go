// Package statetopic creates the topics that hold a Connect worker's state.
package statetopic

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const (
	// propagationMax bounds how long brokers may take to learn of a topic that the controller has created.
	propagationMax = 30 * time.Second
	retryPause     = 100 * time.Millisecond
)

// Create creates a compacted topic that is not tiered, whatever the cluster's default, so that it can be read during an
// outage of the object store. It waits until a broker knows the topic, also if another worker has just created it: the
// error is then kerr.TopicAlreadyExists.
func Create(ctx context.Context, client *kgo.Client, topic string, partitions int32, replicas int16) error {
	const tiered = "remote.storage.enable"
	adm := kadm.NewClient(client)
	settings := map[string]*string{"cleanup.policy": new("compact"), tiered: new("false")}
	_, err := adm.CreateTopic(ctx, partitions, replicas, settings, topic)
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) ||
		errors.Is(err, kerr.InvalidRequest) {
		delete(settings, tiered) // older brokers and some managed services refuse it
		_, err = adm.CreateTopic(ctx, partitions, replicas, settings, topic)
	}
	if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
		_ = Retry(ctx, func() error { return lookUp(ctx, client, topic) }) // the first use reports a failure
	}
	return err
}

// Retry repeats a request about a topic that exists, for as long as a broker may not have learned of it.
func Retry(ctx context.Context, request func() error) error {
	deadline := time.Now().Add(propagationMax)
	for {
		err := request()
		early := errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.LeaderNotAvailable) ||
			errors.Is(err, kerr.NotLeaderForPartition)
		if !early || time.Now().After(deadline) || !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

// lookUp bypasses the client's metadata cache, which also keeps errors.
func lookUp(ctx context.Context, client *kgo.Client, topic string) error {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}
