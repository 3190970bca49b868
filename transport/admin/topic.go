package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/pattern"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// TopicInfo is a line of topic list.
type TopicInfo struct {
	Topic       string `json:"topic"`
	ID          string `json:"id" doc:"topic id"`
	Partitions  int    `json:"partitions"`
	Replication int    `json:"replication" doc:"replicas of partition 0"`
	Leaderless  int    `json:"leaderless" doc:"partitions without a leader"`
	Lagging     int    `json:"under_replicated" doc:"partitions with fewer in-sync replicas than replicas"`
	Internal    bool   `json:"internal"`
	Error       string `json:"error,omitempty"`
}

type Topics []TopicInfo

func rowOf(t kadm.TopicDetail) TopicInfo {
	r := TopicInfo{Topic: t.Topic, ID: protocol.TopicID(t.ID).String(), Partitions: len(t.Partitions), Internal: t.IsInternal, Error: display.ErrorText(t.Err), Replication: t.Partitions.NumReplicas()}
	for _, p := range t.Partitions {
		if p.Leader < 0 {
			r.Leaderless++
		}
		if len(p.ISR) < len(p.Replicas) {
			r.Lagging++
		}
	}
	return r
}

// ListTopics returns the topics, sorted by name.
func (c *Client) ListTopics(ctx context.Context, internal bool) (Topics, error) {
	topics, err := c.liveTopics(ctx)
	if err != nil {
		return nil, err
	}
	rows := Topics{}
	for _, t := range topics.Sorted() {
		if internal || !t.IsInternal {
			rows = append(rows, rowOf(t))
		}
	}
	return rows, nil
}

// Matcher tells which names one of the expressions matches as a whole; all names if there are none.
func Matcher(expressions []string) (func(string) bool, error) {
	re, err := WholeNames(expressions)
	if err != nil {
		return nil, err
	}
	return func(name string) bool { return len(expressions) == 0 || re.MatchString(name) }, nil
}

// WholeNames is an expression that matches what one of these does, and no mere part of a name.
func WholeNames(expressions []string) (*regexp.Regexp, error) {
	re, err := pattern.Whole(expressions...)
	if err != nil {
		return nil, problem.Usage("a Go regular expression: .* matches anything", "bad expression: %v", err)
	}
	return re, nil
}

// TopicDescription is what topic describe prints of one topic.
type TopicDescription struct {
	TopicInfo
	Bytes   int64       `json:"bytes" doc:"on the disks of the partitions' leaders, -1 if unknown"`
	Copies  int64       `json:"bytes_with_replicas" doc:"on the disks of all replicas, -1 if unknown"`
	Configs []Setting   `json:"configs" doc:"settings that differ from the default; all of them with --configs"`
	Parts   []Partition `json:"partition_list"`

	RemoteBytes *int64 `json:"remote_bytes,omitempty" doc:"if tiered: in the object store, -1 if unknown"`

	Iceberg *IcebergTable `json:"iceberg,omitempty" doc:"with iceberg.enable: the topic's table"`
}

type Partition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader" doc:"node id, -1 for none"`
	LeaderEpoch int32   `json:"leader_epoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr" doc:"replicas in sync with the leader"`
	Start       int64   `json:"log_start_offset" doc:"first offset that can be read, -1 if unknown"`
	End         int64   `json:"high_watermark" doc:"exclusive end of what can be read, -1 if unknown"`
	Stable      int64   `json:"last_stable_offset" doc:"exclusive end of what read_committed sees, -1 if unknown"`
	Bytes       int64   `json:"bytes" doc:"of the leader's segments, -1 if unknown"`
	Error       string  `json:"error,omitempty"`

	LocalStart *int64 `json:"local_log_start_offset,omitempty" doc:"if tiered: first on the leader's disk, or -1"`
	LastTiered *int64 `json:"last_tiered_offset,omitempty" doc:"if tiered: last in the object store, or -1"`

	RemoteBytes *int64 `json:"remote_bytes,omitempty" doc:"if tiered: in the object store, -1 if unknown"`
}

type TopicDescriptions []TopicDescription

func (v TopicDescription) SizeText() string {
	if v.Copies == v.Bytes {
		return display.Bytes(v.Bytes)
	}
	return display.Bytes(v.Bytes) + " (" + display.Bytes(v.Copies) + " with all replicas)"
}

// measure adds the sizes. The sum over partitions is unknown if one of them is.
func (v *TopicDescription) measure(sizes replicaSizes) {
	unknown := false
	for i := range v.Parts {
		p := &v.Parts[i]
		p.Bytes = sizes.of(v.Topic, p.Partition, p.Leader)
		unknown = unknown || p.Bytes < 0
		v.Bytes += p.Bytes
		v.Copies += sizes.all(v.Topic, p.Partition)
	}
	if unknown {
		v.Bytes, v.Copies = -1, -1
	}
}

// DescribeTopics collects metadata, offsets and settings. A topic that is missing is an error after the others are shown.
func (c *Client) DescribeTopics(ctx context.Context, topics []string, allConfigs bool) (TopicDescriptions, error) {
	meta, err := c.liveTopics(ctx, topics...)
	if err != nil {
		return nil, err
	}
	var found []string
	var missing error
	for _, name := range topics {
		switch d := meta[name]; {
		case errors.Is(d.Err, kerr.UnknownTopicOrPartition), errors.Is(d.Err, kerr.InvalidTopicException):
			missing = errors.Join(missing, unknownTopic(ctx, c, name))
		case d.Err != nil:
			missing = errors.Join(missing, fmt.Errorf("topic %q: %w", name, d.Err))
		default:
			found = append(found, name)
		}
	}
	if len(found) == 0 {
		return nil, missing
	}
	offsets := &offsetLister{client: c, topics: meta, failed: map[TopicPartition]error{}}
	start, end := offsets.list(ctx, logStartTimestamp, false), offsets.list(ctx, logEndTimestamp, false)
	stable := offsets.list(ctx, logEndTimestamp, true)
	configs, configErr := c.Admin.DescribeTopicConfigs(ctx,
		c.Permitted(ctx, protocol.ACLDescribeConfigs, protocol.ACLTopic, found...)...)
	sizes := sizesOf(ctx, c, found)
	var views TopicDescriptions
	for _, name := range found {
		v := TopicDescription{TopicInfo: rowOf(meta[name])}
		if rc, cerr := configs.On(name, nil); cerr == nil && rc.Err != nil {
			configErr = errors.Join(configErr, fmt.Errorf("the settings of topic %q: %w", name, rc.Err))
		} else if cerr == nil {
			v.Configs = slices.DeleteFunc(configRows(rc.Configs, allConfigs), func(s Setting) bool {
				// A broker's default for tables is noise on a topic without one.
				inherited := strings.HasPrefix(s.Key, "iceberg.") && s.Source != "topic"
				return inherited && !allConfigs && !isIceberg(rc.Configs)
			})
		}
		for _, p := range meta[name].Partitions.Sorted() {
			p.Err = cmp.Or(p.Err, offsets.failed[TopicPartition{name, p.Partition}])
			v.Parts = append(v.Parts, Partition{
				Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR, Error: display.ErrorText(p.Err),
				Start: offsetIn(start, name, p.Partition), End: offsetIn(end, name, p.Partition), Stable: offsetIn(stable, name, p.Partition),
			})
		}
		v.measure(sizes)
		views = append(views, v)
	}
	views.addTiers(ctx, offsets, configs)
	return views, errors.Join(missing, offsets.err(nil), configErr, views.addIceberg(ctx, c, configs))
}

// DescribeMatchingTopics is DescribeTopics for the topics that match one of the expressions.
func (c *Client) DescribeMatchingTopics(ctx context.Context, expressions []string, allConfigs bool,
) (TopicDescriptions, error) {
	return readMatching(ctx, c, expressions, func(topics []string) (TopicDescriptions, error) {
		return c.DescribeTopics(ctx, topics, allConfigs)
	})
}

func offsetIn(l kadm.ListedOffsets, topic string, partition int32) int64 {
	if o, ok := l.Lookup(topic, partition); ok && o.Err == nil {
		return o.Offset
	}
	return -1
}

// Setting is one setting of a topic, group or broker.
type Setting struct {
	Key       string  `json:"key"`
	Value     *string `json:"value" doc:"null if it has none or may not be shown"`
	Source    string  `json:"source" doc:"where the value comes from"`
	Sensitive bool    `json:"sensitive,omitempty"`
}

// configRows sorts settings by key; only those that somebody set, unless all.
func configRows(configs []kadm.Config, all bool) []Setting {
	rows := []Setting{}
	for _, c := range configs {
		if all || c.Source != kmsg.ConfigSourceDefaultConfig {
			rows = append(rows, Setting{Key: c.Key, Value: c.Value, Source: sourceName(c.Source), Sensitive: c.Sensitive})
		}
	}
	sort.Slice(rows, func(i, j int) bool { return rows[i].Key < rows[j].Key })
	return rows
}

func sourceName(s kmsg.ConfigSource) string {
	switch s {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return "topic"
	case kmsg.ConfigSourceGroupConfig:
		return "group"
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return "broker, dynamic"
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return "cluster, dynamic"
	case kmsg.ConfigSourceStaticBrokerConfig:
		return "broker, at start"
	case kmsg.ConfigSourceDefaultConfig:
		return "default"
	}
	return strings.ToLower(s.String())
}

// unknownTopic is the problem of a topic nobody has, with the nearest name that exists.
func unknownTopic(ctx context.Context, c *Client, name string) error {
	p := &problem.Error{What: fmt.Sprintf("no topic %q", name), Next: "troupe topic list", Kind: problem.NotFound, Cause: kerr.UnknownTopicOrPartition}
	if isPattern(name) {
		p.Next = patternHelp("topic", name)
	} else if topics, err := c.Admin.ListTopics(ctx); err == nil {
		delete(topics, name) // the client remembers what was asked for
		if near := display.Nearest(name, topics.Names()); near != "" {
			p.Next = fmt.Sprintf("did you mean %q? 'troupe topic list' shows all", near)
		}
	}
	return p
}

// SelectTopics checks that the topics exist, or finds those that match.
func (c *Client) SelectTopics(ctx context.Context, args []string, regex bool) ([]string, error) {
	topics, err := c.Admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	var out []string
	if !regex {
		for _, name := range args {
			if t, ok := topics[name]; !ok || errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
				return nil, unknownTopic(ctx, c, name)
			}
		}
		return args, nil
	}
	match, err := Matcher(args)
	if err != nil {
		return nil, err
	}
	for _, t := range topics.Sorted() {
		if match(t.Topic) && !t.IsInternal {
			out = append(out, t.Topic)
		}
	}
	if len(out) == 0 {
		return nil, &problem.Error{What: "no topic matches " + strings.Join(args, " "), Next: "troupe topic list", Kind: problem.NotFound}
	}
	return out, nil
}

// isPattern reports whether a name cannot be one of a topic, but looks like an expression.
func isPattern(name string) bool { return strings.ContainsAny(name, `*?[](){}|^$+\`) }

// patternHelp says who takes patterns.
func patternHelp(kind, name string) string {
	with := "topic describe, topic delete and consume take expressions with -r"
	if kind == "group" {
		with = "group delete takes expressions with -r"
	}
	return fmt.Sprintf("%s; troupe %s list '%s' shows what that one matches", with, kind, name)
}
