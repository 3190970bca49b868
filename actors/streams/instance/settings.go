package instance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/streams"
)

const cleanupPolicy, timestampType = "cleanup.policy", "message.timestamp.type"

// configureTopics corrects the settings of internal topics that existed before the application: a compacted repartition
// topic would lose records, and LogAppendTime would change their event time.
func configureTopics(ctx context.Context, adm *kadm.Client, t *streams.Topology, log *slog.Logger) error {
	for _, p := range t.Parts {
		for _, topic := range p.Internal {
			wanted := map[string]string{cleanupPolicy: "delete", timestampType: "CreateTime"}
			if _, err := enforce(ctx, adm, topic, wanted, log); err != nil {
				return err
			}
		}
		for _, s := range p.Stores {
			has, err := configureChangelog(ctx, adm, p, s.Name, log)
			if err != nil {
				return err
			}
			if ms, err := strconv.ParseInt(has["delete.retention.ms"], 10, 32); err == nil {
				kept := max(time.Duration(ms), 1) * time.Millisecond
				t.TombstoneRetention = min(kept, or(t.TombstoneRetention, kept))
			}
		}
	}
	return nil
}

// configureChangelog applies StoreConfig.Changelog, checks that the topic is compacted, and returns its settings.
func configureChangelog(ctx context.Context, adm *kadm.Client, p *streams.Part, store string,
	log *slog.Logger,
) (map[string]string, error) {
	topic, c, wanted := p.Changelog(store), p.StoreConfig(store), map[string]string{}
	if !c.SourceAsChangelog {
		wanted[timestampType] = "CreateTime"
	}
	maps.Copy(wanted, c.Changelog)
	has, err := enforce(ctx, adm, topic, wanted, log)
	switch policy := has[cleanupPolicy]; {
	case err != nil || policy == "" || strings.Contains(policy, "compact") || c.Changelog[cleanupPolicy] != "":
	case c.SourceAsChangelog && !c.AllowEmpty:
		err = fmt.Errorf("topic %s is the changelog of store %q, but has %s=%s, so retention would delete rows: "+
			"compact it, or remove StoreConfig.SourceAsChangelog, or set StoreConfig.AllowEmpty",
			topic, store, cleanupPolicy, policy)
	default:
		log.Warn("a changelog is not compacted, so retention will delete state: set cleanup.policy=compact",
			"topic", topic)
	}
	return has, err
}

// enforce sets the wanted settings that a topic reports with other values, and returns its settings.
func enforce(ctx context.Context, adm *kadm.Client, topic string, wanted map[string]string,
	log *slog.Logger,
) (map[string]string, error) {
	has, err := settingsOf(ctx, adm, topic)
	if err != nil {
		if !errors.Is(err, kerr.UnknownTopicOrPartition) { // else it was just created, with its settings
			log.Warn("cannot check the settings of an internal topic", "topic", topic, "error", err)
		}
		return wanted, nil
	}
	var changes []kadm.AlterConfig
	for name, value := range wanted {
		was, reported := has[name]
		if was != value && (reported || name != timestampType) {
			log.Info("changing a topic setting", "topic", topic, "setting", name, "from", was, "to", value)
			changes, has[name] = append(changes, kadm.AlterConfig{Name: name, Value: &value}), value
		}
	}
	if len(changes) == 0 {
		return has, nil
	}
	responses, err := adm.AlterTopicConfigs(ctx, changes, topic)
	for _, r := range responses {
		if r.Err != nil {
			err = fmt.Errorf("%w: %s", r.Err, r.ErrMessage)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("topic %s needs the settings %v, and setting them failed: %w", topic, wanted, err)
	}
	return has, nil
}

func settingsOf(ctx context.Context, adm *kadm.Client, topic string) (map[string]string, error) {
	described, err := adm.DescribeTopicConfigs(ctx, topic)
	settings := map[string]string{}
	for _, d := range described {
		err = errors.Join(err, d.Err)
		for _, c := range d.Configs {
			settings[c.Key] = c.MaybeValue()
		}
	}
	return settings, err
}
