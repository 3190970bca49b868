package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Change says what became of one topic or other resource.
type Change struct {
	Name   string `json:"name"`
	Done   string `json:"done" doc:"what was done, or 'would be ...' with --dry-run; empty if it failed"`
	Error  string `json:"error,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
	Risk   string `json:"risk,omitempty" doc:"how a change of settings can delete or reject data, a line for each risk"`
	// Deletes says, in a dry run, that one of the risks is the deletion of data that exists.
	Deletes bool `json:"-"`
}

type Changes []Change

// MarshalJSON keeps a dry run from saying that something was done.
func (r Change) MarshalJSON() ([]byte, error) {
	type plain Change
	r.Done = display.WouldBe(r.Done, r.DryRun)
	return display.JSON(plain(r))
}

// failed collects what went wrong with single topics, or other things, into one error.
type failed []failure

// failure is what went wrong with one thing.
type failure struct {
	kind, name string
	err        error
}

func (f failure) like(other failure) bool {
	return f.kind == other.kind && f.err.Error() == other.err.Error()
}

func (f *failed) add(topic string, err error, message string) Change {
	return f.addOf("topic", topic, err, message)
}

// addOf is add for a thing of another kind.
func (f *failed) addOf(kind, name string, err error, message string) Change {
	if message != "" && message != err.Error() {
		err = &problem.BrokerError{Code: err, Message: message}
	}
	*f = append(*f, failure{kind, name, err})
	return Change{Name: name, Error: display.ErrorText(err)}
}

// err says every reason once, with all the things it is about.
func (f failed) err() error {
	var out []error
	for i, one := range f {
		if slices.ContainsFunc(f[:i], one.like) {
			continue
		}
		kind, names := one.kind, strconv.Quote(one.name)
		for _, other := range f[i+1:] {
			if other.like(one) {
				kind, names = one.kind+"s", names+", "+strconv.Quote(other.name)
			}
		}
		out = append(out, fmt.Errorf("%s %s: %w", kind, names, one.err))
	}
	return errors.Join(out...)
}

// TopicOptions describe new topics.
type TopicOptions struct {
	Partitions  int32 // -1 is the broker's default
	Replication int16 // -1 is the broker's default
	Configs     map[string]*string
	IfNotExists bool // an existing topic is no error
	DryRun      bool // only validate
}

// CreateTopics creates topics, and returns one result for each.
func (c *Client) CreateTopics(ctx context.Context, topics []string, o TopicOptions) (Changes, error) {
	create := c.Admin.CreateTopics
	if o.DryRun {
		create = c.Admin.ValidateCreateTopics
	}
	got, err := create(ctx, o.Partitions, o.Replication, o.Configs, topics...)
	if err != nil {
		return nil, err
	}
	c.warnOfFewReplicas(ctx, got, o.Replication < 0)
	return createdRows(topics, got, o.DryRun, o.IfNotExists)
}

func createdRows(topics []string, got kadm.CreateTopicResponses, dry, existsOK bool) (Changes, error) {
	var rows Changes
	var bad failed
	for _, name := range topics {
		r := got[name]
		switch {
		case existsOK && errors.Is(r.Err, kerr.TopicAlreadyExists):
			rows = append(rows, Change{Name: name, Done: "there already"})
		case r.Err != nil:
			rows = append(rows, bad.add(name, r.Err, r.ErrMessage))
		default:
			done := "created"
			if r.NumPartitions > 0 {
				done = fmt.Sprintf("created: %s, replication %d", display.Count(int(r.NumPartitions), "partition"), r.ReplicationFactor)
			}
			rows = append(rows, Change{Name: name, Done: done, DryRun: dry})
		}
	}
	return rows, bad.err()
}

func describeAlterations(configs []kadm.AlterConfig) string {
	var parts []string
	for _, c := range configs {
		switch k, known := config.BrokerKey(c.Name); {
		case c.Op == kadm.DeleteConfig:
			parts = append(parts, "unset "+c.Name)
		case known:
			parts = append(parts, "set "+c.Name+"="+k.Shown(*c.Value))
		default:
			parts = append(parts, "set "+c.Name+"="+*c.Value)
		}
	}
	return strings.Join(parts, ", ")
}

// AlterTopics changes settings and, if partitions is positive, grows the topics to so many. dry only validates.
func (c *Client) AlterTopics(ctx context.Context, topics []string, configs []kadm.AlterConfig, partitions int32,
	dry bool,
) (rows Changes, err error) {
	var bad failed
	if len(configs) > 0 {
		err = alterTopicConfigs(ctx, c, topics, configs, dry, &rows, &bad)
	}
	if err == nil && partitions > 0 {
		err = growTopics(ctx, c, topics, int(partitions), dry, &rows, &bad)
	}
	return rows, errors.Join(bad.err(), err)
}

func alterTopicConfigs(ctx context.Context, c *Client, topics []string, configs []kadm.AlterConfig, dry bool, rows *Changes, bad *failed) error {
	alter := c.Admin.AlterTopicConfigs
	if dry {
		alter = c.Admin.ValidateAlterTopicConfigs
	}
	got, err := alter(ctx, configs, topics...)
	if err != nil {
		return err
	}
	alteredRows("topic", topics, got, Change{Done: "altered: " + describeAlterations(configs), DryRun: dry}, rows, bad)
	c.addRisks(ctx, kmsg.ConfigResourceTypeTopic, configs, *rows)
	return nil
}

// alteredRows says what became of each topic or group that was altered; well is the row of one that was, but for its name.
func alteredRows(kind string, names []string, got kadm.AlterConfigsResponses, well Change, rows *Changes, bad *failed) {
	for _, name := range names {
		r, err := got.On(name, nil)
		if err == nil {
			err = r.Err
		}
		if err != nil {
			*rows = append(*rows, bad.addOf(kind, name, err, r.ErrMessage))
			continue
		}
		well.Name = name
		*rows = append(*rows, well)
	}
}

func growTopics(ctx context.Context, c *Client, topics []string, total int, dry bool, rows *Changes, bad *failed) error {
	grow := c.Admin.UpdatePartitions
	if dry {
		grow = c.Admin.ValidateUpdatePartitions
	}
	got, err := grow(ctx, total, topics...)
	if err != nil {
		return err
	}
	for _, name := range topics {
		r, err := got.On(name, nil)
		if err == nil {
			err = r.Err
		}
		if err != nil {
			*rows = append(*rows, bad.add(name, err, r.ErrMessage))
			continue
		}
		*rows = append(*rows, Change{Name: name, Done: "grown to " + display.Count(total, "partition"), DryRun: dry})
	}
	return nil
}

// PlanDeleteTopics returns the topics a delete is about; every one exists.
func (c *Client) PlanDeleteTopics(ctx context.Context, args []string, regex bool) ([]kadm.TopicDetail, error) {
	if len(args) == 0 {
		return nil, nil
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	topics, err := c.Admin.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	var out []kadm.TopicDetail
	if !regex {
		for _, name := range args {
			if !topics.Has(name) {
				return nil, unknownTopic(ctx, c, name)
			}
			out = append(out, topics[name])
		}
		return out, nil
	}
	match, err := Matcher(args)
	if err != nil {
		return nil, err
	}
	for _, t := range topics.Sorted() {
		if match(t.Topic) {
			out = append(out, t)
		}
	}
	if len(out) == 0 {
		return nil, &problem.Error{What: "no topic matches " + strings.Join(args, " "), Next: "troupe topic list", Kind: problem.NotFound}
	}
	return out, nil
}

// DeleteTopics deletes the topics of a plan, with all their records.
func (c *Client) DeleteTopics(ctx context.Context, victims []kadm.TopicDetail) (Changes, error) {
	var names []string
	for _, t := range victims {
		names = append(names, t.Topic)
	}
	got, err := c.Admin.DeleteTopics(ctx, names...)
	if err != nil {
		return nil, c.Explain(err)
	}
	var rows Changes
	var bad failed
	for _, name := range names {
		r, err := got.On(name, nil)
		if err == nil {
			err = r.Err
		}
		if err != nil {
			rows = append(rows, bad.add(name, err, r.ErrMessage))
			continue
		}
		rows = append(rows, Change{Name: name, Done: "deleted"})
	}
	return rows, bad.err()
}
