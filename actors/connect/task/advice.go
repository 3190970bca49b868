package task

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// advised says what to do about errors that do not pass by themselves.
func advised(err error) error {
	for known, advice := range map[*kerr.Error]string{
		kerr.MessageTooLarge:         "if the records are small, allow DescribeConfigs on the topic or lower producer.override.max.request.size to its max.message.bytes; else raise max.message.bytes and that setting, or skip such records with errors.tolerance=all",
		kerr.UnknownTopicOrPartition: "create the topic, or have it created with topic.creation.default.partitions and topic.creation.default.replication.factor",
		kerr.ProducerFenced:          "another process has taken over this task",
		kerr.InvalidProducerEpoch:    "another process has taken over this task, or the transaction was open for longer than producer.override.transaction.timeout.ms",
	} {
		if errors.Is(err, known) {
			return fmt.Errorf("%w; %s", err, advice)
		}
	}
	return err
}
