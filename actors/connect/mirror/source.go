package mirror

import (
	"context"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// adminTimeout bounds what is asked of a cluster beside the records.
const adminTimeout = time.Minute

const (
	assignedPartitions = "task.assigned.partitions"
	assignedGroups     = "task.assigned.groups"
)

// sourceTasks makes the topics that the target lacks, and shares the partitions.
func (l Login) sourceTasks(ctx context.Context, config connect.Config, limit int) ([]connect.Config, error) {
	if !config.Bool("enabled") {
		return nil, nil
	}
	f, p, err := l.both(config)
	if err != nil {
		return nil, err
	}
	defer p.close()
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	if config.Bool("emit.offset-syncs.enabled") && !f.keeps() {
		where, adm := f.syncsAt(), p.source
		if where == atTarget {
			adm = p.target
		}
		if err := ensure(ctx, adm, f.syncsTopic(), config.Int("offset-syncs.topic.replication.factor")); err != nil {
			return nil, f.away(where, "preparing the mirror", err)
		}
	}
	topics, err := f.copied(ctx, p.source)
	if err == nil {
		err = f.provide(ctx, p, topics)
	}
	var tasks []connect.Config
	for _, partitions := range deal(topics, limit) {
		names := make([]string, len(partitions))
		for i, p := range partitions {
			names[i] = p.Topic + "-" + strconv.Itoa(int(p.Partition))
		}
		tasks = append(tasks, with(config, assignedPartitions, names))
	}
	return tasks, err
}

func with(config connect.Config, name string, list []string) connect.Config {
	out := maps.Clone(config)
	out[name] = strings.Join(list, ",")
	return out
}

func (l Login) both(config connect.Config) (*flow, pair, error) {
	f, err := l.flow(config)
	if err != nil {
		return nil, pair{}, err
	}
	p, err := f.admin()
	return f, p, err
}

// syncsAt is the cluster that has the topic of offset syncs, and syncsTopic what it is called there: by the cluster at the other end.
func (f *flow) syncsAt() side { return side(f.config.Text("offset-syncs.topic.location")) }

func (f *flow) syncsTopic() string {
	if f.syncsAt() == atTarget {
		return f.policy.OffsetSyncs(f.source)
	}
	return f.policy.OffsetSyncs(f.target)
}

// watchSource looks for new topics and partitions, and keeps settings and rights of copies as those of their topics.
func (l Login) watchSource(ctx context.Context, config connect.Config, changed func()) error {
	if !config.Bool("enabled") {
		return nil
	}
	f, p, err := l.both(config)
	if err != nil {
		return err
	}
	defer p.close()
	var before map[string]int
	return repeat(ctx, []chore{
		{every(config, "refresh.topics"), func(ctx context.Context) error {
			now, err := f.copied(ctx, p.source)
			if err == nil {
				err = f.provide(ctx, p, now)
			}
			if err != nil {
				return err // what is new still is next time
			}
			if before == nil || !maps.Equal(before, now) {
				changed() // the first time too: nobody knows whether the tasks were made before or after
			}
			before = now
			return nil
		}},
		{every(config, "sync.topic.configs"), func(ctx context.Context) error {
			topics, err := f.copied(ctx, p.source)
			if err != nil {
				return err
			}
			return f.syncSettings(ctx, p, topics)
		}},
		{every(config, "sync.topic.acls"), func(ctx context.Context) error { return f.syncRights(ctx, p) }},
	})
}

// chore is done again and again; an interval of 0 stands for never.
type chore struct {
	every time.Duration
	do    func(context.Context) error
}

// repeat does chores until ctx ends, each at once and then in its interval. What fails is logged and done again.
func repeat(ctx context.Context, chores []chore) error {
	due := make([]time.Time, len(chores))
	for ctx.Err() == nil {
		next := time.Now().Add(time.Hour)
		for i, c := range chores {
			if c.every == 0 {
				continue
			}
			if now := time.Now(); !now.Before(due[i]) {
				bounded, cancel := context.WithTimeout(ctx, adminTimeout)
				if err := c.do(bounded); err != nil && ctx.Err() == nil {
					slog.Warn("mirror", "error", err)
				}
				cancel()
				due[i] = now.Add(c.every)
			}
			if due[i].Before(next) {
				next = due[i]
			}
		}
		pause(ctx, time.Until(next))
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
