package worker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// sinkCopiesAge is for how long, per topic, a sink's description of its tables is used. Each costs a read of the
// table's metadata.
const sinkCopiesAge = 2 * time.Second

// copyFinder implements task.Spec.Copies for one task, with the tables of the brokers and of the sinks.
type copyFinder struct {
	worker *Worker

	mu     sync.Mutex
	bySink map[string]sinkCopies
}

type sinkCopies struct {
	topics  []string
	copies  map[string]connect.Copy
	expires time.Time
}

func (f *copyFinder) find(ctx context.Context, topics []string) (map[string]connect.Copy, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := map[string]connect.Copy{}
	if f.worker.Copies != nil {
		found, err := f.worker.Copies(ctx, topics)
		if err != nil {
			return nil, fmt.Errorf("the tables of the brokers: %w", err)
		}
		maps.Copy(all, found)
	}
	slices.Sort(topics)
	known := f.bySink
	f.bySink = map[string]sinkCopies{}
	for _, name := range f.worker.Connectors() {
		f.bySink[name] = f.ofSink(ctx, name, topics, known[name])
		for topic, c := range f.bySink[name].copies {
			other := all[topic]
			all[topic] = connect.Copy{Exists: c.Exists || other.Exists, Refresh: max(c.Refresh, other.Refresh)}
		}
	}
	return all, nil
}

// ofSink returns nothing for a connector that keeps no copies. A topic whose table cannot be read has one that exists.
func (f *copyFinder) ofSink(ctx context.Context, name string, topics []string, last sinkCopies) sinkCopies {
	e, err := f.worker.known(name)
	if err != nil {
		return sinkCopies{}
	}
	if plugin, _ := f.worker.Config.Plugins.Connector(e.config["connector.class"]); plugin.Copies == nil {
		return sinkCopies{}
	}
	s, _, err := f.worker.spec(name, e.config)
	if err != nil {
		return last
	}
	read := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !task.Reads(s.Config, topic) })
	if len(read) == 0 {
		return sinkCopies{}
	}
	if slices.Equal(read, last.topics) && time.Now().Before(last.expires) {
		return last
	}
	age := min(sinkCopiesAge*time.Duration(len(read)), time.Minute)
	return sinkCopies{read, s.Plugin.Copies(ctx, s.Config, read), time.Now().Add(age)}
}
