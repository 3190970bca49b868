package migrate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Status is the progress of a migration.
type Status struct {
	Clusters
	Brokers []string  `json:"brokers" doc:"addresses of the source"`
	Time    time.Time `json:"time" doc:"of the measurement"`
	Running bool      `json:"running" doc:"whether troupe migrate start runs"`
	Amounts
	BytesPerSecond int64         `json:"bytes_per_second"`
	SecondsLeft    *float64      `json:"seconds_left" doc:"an estimate; null unless the lag shrinks"`
	Topics         []TopicStatus `json:"topics"`
	Items          link.Items    `json:"items" doc:"everything that is not simply copied"`
	Omitted        int           `json:"omitted,omitempty" doc:"topics and items that a stored status lacks"`
}

// Amounts are the size of source topics, and what remains to be copied.
type Amounts struct {
	Offsets   int64 `json:"offsets"`
	Lag       int64 `json:"lag" doc:"offsets that are not copied yet"`
	Bytes     int64 `json:"bytes"`
	BytesLeft int64 `json:"bytes_left" doc:"an estimate"`
	Unknown   bool  `json:"unknown,omitempty" doc:"some partitions could not be compared, and are not counted"`
}

func (a *Amounts) add(p link.PartitionProgress) {
	a.Offsets, a.Lag = a.Offsets+max(p.End-p.Start, p.Lag()), a.Lag+p.Lag()
	a.Bytes, a.BytesLeft, a.Unknown = a.Bytes+p.Bytes, a.BytesLeft+bytesLeft(p), a.Unknown || p.Err != nil
}

func bytesLeft(p link.PartitionProgress) int64 {
	return scaled(p.Bytes, p.Lag(), p.End-p.Start)
}

// TopicStatus is the progress of one topic.
type TopicStatus struct {
	Topic      string     `json:"topic"`
	Phase      link.Phase `json:"phase" doc:"following, promoting, cut_over, rolling_back or rolled_back"`
	Partitions int        `json:"partitions"`
	Amounts
}

// heartbeat is what a running copy stores every few seconds.
type heartbeat struct {
	Time           time.Time  `json:"time"`
	BytesPerSecond int64      `json:"bytes_per_second"`
	SecondsLeft    *float64   `json:"seconds_left"`
	Synced         time.Time  `json:"synced"`   // when the last synchronization ended
	Failures       link.Items `json:"failures"` // those of writes, which a comparison cannot find
}

// heartbeatAge is when a copy that was killed no longer counts as running.
const heartbeatAge = 15 * time.Second

// addHeartbeat returns the running copy's failures.
func (s *Status) addHeartbeat(store *link.Store) link.Items {
	var h heartbeat
	store.Get(keyBrokers, &s.Brokers)
	s.Running = store.Get(keyHeartbeat, &h) && store.Age(keyHeartbeat) < heartbeatAge
	if !s.Running {
		h = heartbeat{}
	}
	s.BytesPerSecond, s.SecondsLeft = h.BytesPerSecond, h.SecondsLeft
	return h.Failures
}

func (m *Migration) status(progress []link.PartitionProgress, items ...link.Items) *Status {
	s := &Status{Clusters: m.clusters, Time: time.Now().UTC(), Topics: []TopicStatus{}}
	for _, p := range progress {
		if p.Partition.Partition == 0 {
			s.Topics = append(s.Topics, TopicStatus{Topic: p.Topic, Phase: p.Phase})
		}
		t := &s.Topics[len(s.Topics)-1]
		t.Partitions++
		t.add(p)
		s.add(p)
	}
	s.Items = m.report(items...).In(link.Changed, link.LeftOut, link.Pending, link.Failed)
	return s
}

// goal is the end offsets that the source had at first. A topic with producers never has a lag of zero.
type goal map[link.Partition]int64

// missing returns the partitions that have not reached the goal.
func (g goal) missing(progress []link.PartitionProgress) (out link.Items) {
	for _, p := range progress {
		if _, ok := g[p.Partition]; !ok && p.End >= 0 {
			g[p.Partition] = p.End
		}
		if p.Lag() > 0 && p.Copied < g[p.Partition] {
			out = append(out, p.NotCopied(min(p.End, g[p.Partition])))
		}
	}
	return out
}

// settled reports whether waiting would resolve nothing more. What is pending in a topic that has failed stays so.
func settled(items link.Items) bool {
	failed := map[[2]string]bool{}
	for _, i := range items.In(link.Failed) {
		failed[[2]string{string(i.Kind), i.Name}] = true
		if i.Kind == link.KindTopic {
			failed[[2]string{string(link.KindRecords), i.Name}] = true
		}
	}
	return !slices.ContainsFunc(items.In(link.Pending), func(i link.Item) bool {
		return len(failed) == 0 || i.Kind == link.KindRecords && !failed[[2]string{string(i.Kind), i.Name}]
	})
}

// comparison is one look at both clusters.
type comparison struct {
	*Status
	all link.Items // with what is copied, and with the partitions that have not reached the goal
}

func (m *Migration) compare(ctx context.Context, g goal, deep bool) (c comparison, _ error) {
	progress, problems, err := m.link.Progress(ctx, nil, deep)
	if err != nil {
		return c, explain(err)
	}
	items := clusterItem("source", link.Failed, "%v", m.config.SourceError)
	if m.config.Source != nil {
		if items, err = m.link.Compare(ctx, link.Scope{}); err != nil {
			return c, err
		}
	}
	failures := new(Status).addHeartbeat(m.link.Store())
	c.Status = m.status(progress, items, problems, stillRelevant(failures, items, progress))
	c.addHeartbeat(m.link.Store())
	c.all = m.report(c.Items, items, g.missing(progress))
	return c, nil
}

// stillRelevant returns the reported failures that explain a difference that exists now.
func stillRelevant(failures, items link.Items, progress []link.PartitionProgress) link.Items {
	pending := items.In(link.Pending)
	return slices.DeleteFunc(failures, func(f link.Item) bool {
		if f.Kind == link.KindRecords {
			return !slices.ContainsFunc(progress, func(p link.PartitionProgress) bool {
				return p.Topic == f.Name && p.Lag() > 0
			})
		}
		return !slices.ContainsFunc(pending, func(i link.Item) bool {
			return i.Kind == f.Kind && (i.Name == f.Name || f.Name == "*")
		})
	})
}

var errNotRunning = &problem.Error{What: "the target is behind, and nothing is copying",
	Next: "troupe migrate start", Kind: problem.Unhealthy}

// Status compares the clusters once. It returns the status with an error if something has failed, or if something
// remains to be copied and no copy runs.
func (m *Migration) Status(ctx context.Context) (*Status, error) {
	if err := m.started(); err != nil {
		return nil, err
	}
	c, err := m.compare(ctx, goal{}, true)
	if err != nil {
		return nil, err
	}
	return c.Status, c.verdict()
}

func (c comparison) verdict() error {
	if err := unhealthy("the migration needs attention", c.all.In(link.Failed)); err != nil {
		return err
	}
	if !c.Running && len(c.all.In(link.Pending)) > 0 {
		return errNotRunning
	}
	return nil
}

// List returns the migrations into a cluster as they were last reported, without contacting their sources. With an
// error it returns the rest.
func List(ctx context.Context, target *admin.Client) ([]Status, error) {
	out := []Status{}
	topics, err := target.Admin.ListTopics(ctx)
	for _, name := range topics.Names() {
		alias, ok := link.AliasOf(name)
		if !ok || !strings.HasPrefix(alias, aliasPrefix) ||
			!target.May(ctx, protocol.ACLRead, protocol.ACLTopic, name) {
			continue
		}
		store, failure := link.OpenStore(ctx, target.Client, alias, false)
		err = errors.Join(err, failure)
		if failure != nil {
			continue
		}
		s, transfers := Status{Brokers: []string{}, Topics: []TopicStatus{}, Items: link.Items{}}, store.Transfers()
		store.Get(keyStatus, &s)
		s.addHeartbeat(store)
		for i := range s.Topics {
			s.Topics[i].Phase = cmp.Or(transfers[s.Topics[i].Topic].Phase, link.Following)
		}
		s.Source = store.SourceID()
		if s.Source != "" {
			out = append(out, s)
		}
		store.Close()
	}
	return out, err
}
