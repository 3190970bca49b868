package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// signalTopic has signals for connectors: the key of a record is the topic.prefix of one, the value {"type": …, "data": {…}}. It has one partition. How far it was read is
// part of the offset, like the snapshot that a signal has asked for, so a signal counts once. Source: KafkaSignalChannel.
type signalTopic struct {
	client  *kgo.Client
	waiting kgo.Fetches // until all of them are done: the client gives them once
}

// openSignals is for signal.enabled.channels; next is what to begin at. nil without the channel kafka.
func openSignals(config connect.Config, next int64) (*signalTopic, error) {
	if !slices.Contains(config.List("signal.enabled.channels"), "kafka") {
		return nil, nil
	}
	brokers, topic := config.List("signal.kafka.bootstrap.servers"), config.Text("signal.kafka.topic")
	if len(brokers) == 0 {
		return nil, errors.New("signal.enabled.channels includes kafka, which requires signal.kafka.bootstrap.servers")
	}
	if topic == "" {
		topic = config.Text("topic.prefix") + "-signal"
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(next)}}))
	return &signalTopic{client: client}, err
}

// readSignals does what signals ask for that are there. It does not wait for any.
func (s *source) readSignals(ctx context.Context) error {
	if s.signals == nil {
		return nil
	}
	if len(s.signals.waiting) == 0 {
		s.signals.waiting = s.signals.client.PollFetches(nil) // nil: only what has arrived
	}
	fetches := s.signals.waiting
	fetches.EachError(func(topic string, _ int32, err error) {
		s.task.Log.Warn("cannot read signals", "topic", topic, "error", err)
	})
	for _, r := range fetches.Records() {
		if s.at.signals = r.Offset + 1; string(r.Key) != s.task.Config.Text("topic.prefix") {
			continue
		}
		var signal struct {
			Type string          `json:"type"`
			Data json.RawMessage `json:"data"`
		}
		if err := json.Unmarshal(r.Value, &signal); err != nil {
			ignoreSignal(s.task.Log, "ignoring a signal that is not valid JSON", "offset", r.Offset, "error", err)
			continue
		}
		if err := s.signaled(ctx, signal.Type, string(signal.Data)); err != nil {
			return err
		}
	}
	s.signals.waiting = nil
	// These are no part of the log: they stay when it has to be read again from where Poll returned last.
	s.returned.signals, s.returned.incremental = s.at.signals, s.at.incremental
	return nil
}
