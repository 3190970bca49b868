package workerhealth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cluster/config"
)

// tieredCheckMax bounds how long CheckTieredState delays the start of a worker.
const tieredCheckMax = 5 * time.Second

// CheckTieredState looks for tiered topics of a worker, as earlier releases have created them, and keeps their records
// on the brokers from now on. It returns why the worker needs the object store to start, or nothing.
func CheckTieredState(ctx context.Context, settings connect.Config, options []kgo.Opt, log *slog.Logger) string {
	ctx, cancel := context.WithTimeout(ctx, tieredCheckMax)
	defer cancel()
	seeds := kgo.SeedBrokers(settings.List("bootstrap.servers")...)
	adm, err := kadm.NewOptClient(append(slices.Clip(options), seeds)...)
	if err != nil {
		return "" // the worker reports it
	}
	defer adm.Close()
	settings = worker.Settings.Filled(settings)
	topics, _ := adm.DescribeTopicConfigs(ctx, // a worker needs no permission for this
		settings["config.storage.topic"], settings["offset.storage.topic"], settings["status.storage.topic"])
	var remote []string
	for _, t := range topics {
		tiered := slices.ContainsFunc(t.Configs, func(c kadm.Config) bool {
			return c.Key == config.RemoteEnable && c.MaybeValue() == "true"
		})
		if tiered {
			keepLocal(ctx, adm, t, log)
		}
		if t.Err == nil && offloaded(ctx, adm, t.Name, tiered) {
			remote = append(remote, t.Name)
		}
	}
	if len(remote) == 0 {
		return ""
	}
	why := fmt.Sprintf("it needs the object store to start, because records of %s are only in tiered storage; "+
		"see 'troupe cluster tiering'", strings.Join(remote, ", "))
	log.Warn("the worker's state is not local: "+why, "next", "stop the workers, copy these topics to compacted ones "+
		"with "+config.RemoteEnable+"=false, and name those in the *.storage.topic settings")
	return why
}

// keepLocal lifts the local retention of a topic whose name the brokers may not know, unless the topic sets one.
func keepLocal(ctx context.Context, adm *kadm.Client, t kadm.ResourceConfig, log *slog.Logger) {
	if config.IsStateTopic(t.Name, nil) || slices.ContainsFunc(t.Configs, func(c kadm.Config) bool {
		return strings.HasPrefix(c.Key, "local.retention.") && c.Source == kmsg.ConfigSourceDynamicTopicConfig ||
			c.Key == "cleanup.policy" && c.MaybeValue() != "compact"
	}) {
		return
	}
	keys := []string{"retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes"}
	var changes []kadm.AlterConfig
	for _, key := range keys {
		changes = append(changes, kadm.AlterConfig{Name: key, Value: new("-1")})
	}
	altered, err := adm.AlterTopicConfigs(ctx, changes, t.Name)
	for _, a := range altered {
		err = cmp.Or(err, a.Err)
	}
	if err != nil {
		log.Warn("cannot keep a tiered topic of the worker on local disk", "topic", t.Name, "error", err,
			"next", "set "+strings.Join(keys, ", ")+" to -1")
		return
	}
	log.Info("a tiered topic of the worker now has unlimited local retention", "topic", t.Name)
}

// offloaded reports whether a topic's first records are not on local disk. That can also be so for a restored topic
// that does not show as tiered. During an outage, a broker cannot tell where such a log starts.
func offloaded(ctx context.Context, adm *kadm.Client, topic string, tiered bool) (found bool) {
	starts, _ := adm.ListStartOffsets(ctx, topic)
	local, _ := adm.ListLocalLogStartOffsets(ctx, topic)
	starts.Each(func(start kadm.ListedOffset) {
		l, _ := local.Lookup(topic, start.Partition)
		found = found || l.Offset > max(start.Offset, 0) || tiered && errors.Is(start.Err, kerr.KafkaStorageError)
	})
	return found
}
