package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/internal/statetopic"
)

// replicas is how many copies topics get unless somebody says otherwise, if there are as many brokers.
const replicas = 3

// prepare makes the topics of a group that are missing, and refuses those in which configurations would be lost or out of order. It fills in replication factors.
// Source: TopicAdmin.verifyTopicCleanupPolicyOnlyCompact, KafkaConfigBackingStore.
func prepare(ctx context.Context, c *Config) error {
	client, err := kgo.NewClient(c.client()...) // of its own: one that asked for the topics too early would not look again at once
	if err != nil {
		return err
	}
	defer client.Close()
	adm, settings := kadm.NewClient(client), c.Settings
	brokers, err := adm.ListBrokers(ctx)
	if err != nil {
		return fmt.Errorf("fetching broker metadata from %s: %w", settings["bootstrap.servers"], err)
	}
	for _, kind := range []string{"config", "offset", "status"} {
		factor := kind + ".storage.replication.factor"
		if settings[factor] == "" {
			settings[factor] = strconv.Itoa(min(replicas, len(brokers)))
		}
	}
	if err := ensure(ctx, client, settings["config.storage.topic"], true, 1, settings.Int("config.storage.replication.factor")); err != nil {
		return err
	}
	return ensure(ctx, client, settings["status.storage.topic"], false, settings.Int("status.storage.partitions"), settings.Int("status.storage.replication.factor"))
}

// ensure makes a compacted topic, or looks at the one that is there. What has to stay ordered is in one partition.
func ensure(ctx context.Context, client *kgo.Client, topic string, ordered bool, partitions, factor int64) error {
	policy := "compact"
	err := statetopic.Create(ctx, client, topic, int32(partitions), int16(factor))
	if err == nil {
		return nil
	}
	denied := errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) // also if it is there
	notMade := fmt.Errorf("creating topic %s: %w", topic, err)
	if !denied && !errors.Is(err, kerr.TopicAlreadyExists) {
		return notMade
	}
	adm := kadm.NewClient(client)
	var found kadm.TopicDetails
	describe := func() (err error) {
		found, err = adm.ListTopics(ctx, topic)
		return cmp.Or(err, found.Error())
	}
	if denied {
		err = describe()
	} else {
		err = statetopic.Retry(ctx, describe)
	}
	if err != nil && denied {
		return notMade
	}
	if err != nil {
		return fmt.Errorf("describing topic %s: %w", topic, err)
	}
	if n := len(found[topic].Partitions); ordered && n != 1 {
		return fmt.Errorf("topic %s has %d partitions, but needs exactly one to keep configurations in order: choose another config.storage.topic, or delete the topic if its data is not needed", topic, n)
	}
	described, err := adm.DescribeTopicConfigs(ctx, topic)
	if err != nil || described[0].Err != nil {
		return nil // who may not see it can still use it
	}
	for _, c := range described[0].Configs {
		if c.Key == "cleanup.policy" && c.MaybeValue() != policy {
			return fmt.Errorf("topic %s has cleanup.policy=%s, which would delete connector state: set it to compact, with  troupe topic alter %s --set cleanup.policy=compact", topic, c.MaybeValue(), topic)
		}
	}
	return nil
}
