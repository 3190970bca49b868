package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
)

// Login has the options that properties of a Kafka client stand for, by the names that Java's has for them: TLS and logins above all.
type Login func(properties connect.Config) ([]kgo.Opt, error)

// side is one of the two clusters.
type side string

const (
	atSource side = "source"
	atTarget side = "target"
)

// open is a client of one of the clusters. Properties for all clients there are the weakest, those for this kind of client there the strongest.
// Source: MirrorConnectorConfig.sourceConsumerConfig.
func (f *flow) open(s side, kind string, more ...kgo.Opt) (*kgo.Client, error) {
	properties := f.properties(s, kind)
	opts, err := f.login(properties)
	if err != nil {
		return nil, fmt.Errorf("the settings for cluster %s: %w", f.alias(s), err)
	}
	cl, err := kgo.NewClient(slices.Concat(opts, []kgo.Opt{kgo.SeedBrokers(properties.List("bootstrap.servers")...)}, more)...)
	if err != nil {
		return nil, fmt.Errorf("the settings for cluster %s: %w", f.alias(s), err)
	}
	return cl, nil
}

func (f *flow) properties(s side, kind string) connect.Config {
	out := f.config.Under(string(s) + ".cluster.")
	delete(out, "alias")
	for _, prefix := range []string{kind + ".", string(s) + "." + kind + "."} {
		out.Override(f.config.Under(prefix))
	}
	return out
}

func (f *flow) alias(s side) string {
	if s == atSource {
		return f.source
	}
	return f.target
}

// cluster is one to be asked and changed, by messages of kadm's and by others.
type cluster struct {
	*kadm.Client
	raw *kgo.Client
}

// pair is both clusters.
type pair struct{ source, target cluster }

func (f *flow) admin() (p pair, err error) {
	if p.source.raw, err = f.open(atSource, "admin", kgo.MetadataMinAge(shortest)); err != nil {
		return p, err
	}
	if p.target.raw, err = f.open(atTarget, "admin", kgo.MetadataMinAge(shortest)); err != nil {
		p.source.raw.Close()
		return p, err
	}
	p.source.Client, p.target.Client = kadm.NewClient(p.source.raw), kadm.NewClient(p.target.raw)
	return p, nil
}

func (p pair) close() {
	p.source.raw.Close()
	p.target.raw.Close()
}

// away says which cluster did not do what it was asked, in words for who reads the status.
func (f *flow) away(s side, what string, err error) error {
	return connect.Retriable(fmt.Errorf("cluster %s: %s: %w", f.alias(s), what, err))
}

// ensure makes one of the mirror's own topics, unless it is there. Source: MirrorUtils.createSinglePartitionCompactedTopic.
func ensure(ctx context.Context, adm cluster, topic string, config connect.Config, replicasKey string) error {
	compact := "compact"
	replicas := int16(config.Int(replicasKey))
	_, err := adm.CreateTopic(ctx, 1, replicas, map[string]*string{"cleanup.policy": &compact}, topic)
	if errors.Is(err, kerr.InvalidReplicationFactor) {
		err = fmt.Errorf("%s=%d needs that many brokers: %w", replicasKey, replicas, err)
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) { // also if it is there
		if found, unknown := adm.ListTopics(ctx, topic); unknown == nil && found.Has(topic) && found.Error() == nil {
			return nil
		}
	}
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("creating topic %s: %w", topic, err)
	}
	return nil
}

// readAll passes the records of all partitions of a topic to each, up to their current ends. A missing topic is empty.
func (f *flow) readAll(ctx context.Context, where side, topic string, each func(record.Record)) error {
	cl, err := f.open(where, "consumer")
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	return link.ReadTopic(ctx, cl, topic, map[int32]int64{}, each)
}

// every is how often something is done by a setting NAME.interval.seconds; 0 if it is not, by NAME.enabled or a negative interval.
func every(c connect.Config, name string) time.Duration {
	seconds := c.Int(name + ".interval.seconds")
	if !c.Bool(name+".enabled") || seconds < 0 {
		return 0
	}
	return max(time.Duration(seconds)*time.Second, shortest)
}

// shortest is what an interval of 0 stands for.
const shortest = 100 * time.Millisecond
