package task

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
)

// options are what settings of Kafka clients mean to ours, by their names in Java. Others that only tune a client change nothing.
var options = map[string]func(value string) (kgo.Opt, error){
	"bootstrap.servers":   func(v string) (kgo.Opt, error) { return kgo.SeedBrokers(connect.SplitList(v)...), nil },
	"client.id":           func(v string) (kgo.Opt, error) { return kgo.ClientID(v), nil },
	"client.rack":         func(v string) (kgo.Opt, error) { return kgo.Rack(v), nil },
	"metadata.max.age.ms": millis(func(d time.Duration) kgo.Opt { return kgo.MetadataMaxAge(max(d, 10*time.Second)) }),

	"acks":                   acks,
	"enable.idempotence":     idempotence,
	"compression.type":       compression,
	"linger.ms":              millis(func(d time.Duration) kgo.Opt { return kgo.ProducerLinger(d) }),
	"max.request.size":       number(func(n int32) kgo.Opt { return kgo.ProducerBatchMaxBytes(n) }),
	"delivery.timeout.ms":    millis(func(d time.Duration) kgo.Opt { return kgo.RecordDeliveryTimeout(d) }),
	"transaction.timeout.ms": positiveMillis(func(d time.Duration) kgo.Opt { return kgo.TransactionTimeout(d) }),

	// franz-go refuses a maximum of 0. As with 1, each response then has one batch.
	"fetch.min.bytes":           number(func(n int32) kgo.Opt { return kgo.FetchMinBytes(max(n, 0)) }),
	"fetch.max.bytes":           number(func(n int32) kgo.Opt { return kgo.FetchMaxBytes(max(n, 1)) }),
	"max.partition.fetch.bytes": number(func(n int32) kgo.Opt { return kgo.FetchMaxPartitionBytes(max(n, 1)) }),
	"fetch.max.wait.ms":         millis(func(d time.Duration) kgo.Opt { return kgo.FetchMaxWait(d) }),
	"auto.offset.reset":         reset,
	"isolation.level":           isolation,
	"group.id":                  func(v string) (kgo.Opt, error) { return kgo.ConsumerGroup(v), nil },
	"group.instance.id":         func(v string) (kgo.Opt, error) { return kgo.InstanceID(v), nil },
	"session.timeout.ms":        millis(func(d time.Duration) kgo.Opt { return kgo.SessionTimeout(d) }),
	"heartbeat.interval.ms":     positiveMillis(func(d time.Duration) kgo.Opt { return kgo.HeartbeatInterval(d) }),
	"max.poll.interval.ms":      millis(func(d time.Duration) kgo.Opt { return kgo.RebalanceTimeout(d) }),
}

func number(make func(int32) kgo.Opt) func(string) (kgo.Opt, error) {
	return func(v string) (kgo.Opt, error) {
		n, err := strconv.ParseInt(v, 10, 32)
		return make(int32(n)), err
	}
}

func millis(make func(time.Duration) kgo.Opt) func(string) (kgo.Opt, error) {
	return func(v string) (kgo.Opt, error) {
		n, err := strconv.ParseInt(v, 10, 64)
		return make(time.Duration(min(n, 1<<31)) * time.Millisecond), err
	}
}

// positiveMillis raises a duration to 1 ms, because franz-go refuses a shorter one even where it does not use it.
func positiveMillis(option func(time.Duration) kgo.Opt) func(string) (kgo.Opt, error) {
	return millis(func(d time.Duration) kgo.Opt { return option(max(d, time.Millisecond)) })
}

// oneOf takes values that have an option of their own.
func oneOf(v string, of map[string]kgo.Opt) (kgo.Opt, error) {
	o, ok := of[strings.ToLower(v)]
	if !ok {
		return nil, fmt.Errorf("must be one of %s", strings.Join(slices.Sorted(maps.Keys(of)), ", "))
	}
	return o, nil
}

func compression(v string) (kgo.Opt, error) {
	return oneOf(v, map[string]kgo.Opt{
		"none": kgo.ProducerBatchCompression(kgo.NoCompression()), "gzip": kgo.ProducerBatchCompression(kgo.GzipCompression()),
		"snappy": kgo.ProducerBatchCompression(kgo.SnappyCompression()), "lz4": kgo.ProducerBatchCompression(kgo.Lz4Compression()),
		"zstd": kgo.ProducerBatchCompression(kgo.ZstdCompression()),
	})
}

// acks and idempotence refuse what would lose records or their order, instead of doing it.
func acks(v string) (kgo.Opt, error) {
	return oneOf(v, map[string]kgo.Opt{"all": kgo.RequiredAcks(kgo.AllISRAcks()), "-1": kgo.RequiredAcks(kgo.AllISRAcks())})
}

func idempotence(v string) (kgo.Opt, error) {
	return oneOf(v, map[string]kgo.Opt{"true": kgo.RequiredAcks(kgo.AllISRAcks())})
}

// reset chooses where a partition without an offset starts. sink.gaps handles offsets that are out of range.
func reset(v string) (kgo.Opt, error) {
	start, end := kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())
	return oneOf(v, map[string]kgo.Opt{"earliest": start, "latest": end, "none": start})
}

func isolation(v string) (kgo.Opt, error) {
	return oneOf(v, map[string]kgo.Opt{"read_committed": kgo.FetchIsolationLevel(kgo.ReadCommitted()), "read_uncommitted": kgo.FetchIsolationLevel(kgo.ReadUncommitted())})
}

// overrides has the settings for producers or consumers, of the worker ("producer.") and of the connector ("producer.override."). Source: KIP-458.
func (s *Spec) overrides(kind string) connect.Config {
	all := s.Worker.Under(kind + ".")
	all.Override(s.Config.Under(kind + ".override."))
	return all
}

// lookAgain is how soon a client that lost a broker asks again who leads.
const lookAgain = 500 * time.Millisecond

// client has options for a client with such settings, after those that the task itself decides.
func (s *Spec) client(settings connect.Config, own ...kgo.Opt) ([]kgo.Opt, error) {
	out, login, wrong := slices.Concat(s.inherited(settings), []kgo.Opt{kgo.MetadataMinAge(lookAgain), kgo.ProducerBatchMaxBytes(batches.RequestMax)}, own), connect.Config{}, []error(nil)
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		value := strings.TrimSpace(settings[name])
		if logsIn(name) {
			login[name] = value
			continue
		}
		option, ok := options[name]
		if !ok {
			s.Log.Debug("ignoring a Java client setting that has no effect", "setting", name)
			continue
		}
		o, err := option(value)
		if err != nil {
			wrong = append(wrong, fmt.Errorf("cannot apply %s=%s: %w", name, value, err))
			continue
		}
		out = append(out, o)
	}
	if len(login) > 0 && s.Login == nil {
		wrong = append(wrong, fmt.Errorf("%s: connectors cannot override this worker's authentication settings", strings.Join(slices.Sorted(maps.Keys(login)), ", ")))
	} else if len(login) > 0 {
		more, err := s.Login(login)
		out, wrong = append(out, more...), append(wrong, err)
	}
	return out, errors.Join(wrong...)
}

// inherited is what a client has of the worker's. Settings that say who logs in, or whether anybody does, leave it the addresses alone: a later option takes no login
// away, and the first is the one that is used.
func (s *Spec) inherited(settings connect.Config) []kgo.Opt {
	if settings["security.protocol"]+settings["sasl.jaas.config"]+settings["sasl.username"]+
		settings["sasl.oauthbearer.token.endpoint.url"] == "" {
		return s.Client
	}
	return []kgo.Opt{kgo.SeedBrokers(s.Worker.List("bootstrap.servers")...)}
}

func logsIn(setting string) bool {
	return strings.HasPrefix(setting, "ssl.") || strings.HasPrefix(setting, "sasl.") || strings.HasPrefix(setting, "security.")
}

// cluster is how to reach the brokers of producers or consumers, and whether these are others than the worker's.
func (s *Spec) cluster(kind string) (client []kgo.Opt, other bool, err error) {
	const brokers = "bootstrap.servers"
	settings := s.overrides(kind)
	if settings[brokers] == "" || settings[brokers] == s.Worker[brokers] {
		return s.Client, false, nil
	}
	maps.DeleteFunc(settings, func(name, _ string) bool { return name != brokers && !logsIn(name) })
	client, err = s.client(settings)
	return client, true, err
}
