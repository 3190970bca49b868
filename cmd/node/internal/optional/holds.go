package optional

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// HoldsFile is beside the metadata log, and says since when retention has waited. Without it the waits begin again.
	HoldsFile = "retention-holds"

	holdsTick = time.Second
	// repeatTicks is how often offsets that have not changed are sent again, for nodes that have restarted.
	repeatTicks = 5
	// reportLife is for how long the holds of another node count after its last message.
	reportLife = 3 * holdsTick
	// saveAfter keeps the short waits for a table's next commit out of the file, in milliseconds.
	saveAfter = 5000
)

// Holds makes retention wait for Iceberg tables. It tells other nodes the offsets of the tables that are written here,
// and tells the writers of other tables what is held for them.
type Holds struct {
	*partition.Holds
	Router actors.PID // protocol.TablesRouter

	host *Host
	// left has the shortest hold of each table that is written here, on any node.
	left atomic.Pointer[map[protocol.TopicID]protocol.RetentionHold]
}

// StartHolds must precede the partition host and tiered storage. files has the metadata log.
func StartHolds(host *Host, files env.FS, log *slog.Logger) (_ *Holds, err error) {
	h := &Holds{host: host}
	h.Holds = partition.HoldRetention(host.Table, h.policy)
	h.left.Store(new(map[protocol.TopicID]protocol.RetentionHold))
	content, err := storage.ReadFile(files, cluster.MetadataDir+"/"+HoldsFile)
	if err == nil {
		err = h.Restore(content)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read "+HoldsFile+": retention begins its wait for Iceberg tables again", "error", err)
	}
	h.Router, err = host.System.Spawn(actors.Spec{Name: "retention-holds", New: func() actors.Actor {
		return &holdsActor{Holds: h, files: files, saved: content, reports: map[protocol.NodeID]holdsReport{}}
	}})
	return h, err
}

func (h *Holds) policy(id protocol.TopicID) partition.HoldPolicy {
	img := h.host.Images.Load()
	t, ok := img.TopicByID(id)
	if !ok || !config.IsIceberg(t.Config) || h.host.IsSecret(t.Name) {
		return partition.HoldPolicy{}
	}
	return partition.HoldPolicy{Table: config.IcebergTableName(t.Name, t.Config), Wait: config.IcebergWait(t.Config)}
}

// warning is empty unless retention has waited for a table for longer than its next commits should take. h may be nil.
func (h *Holds) warning(t *image.Topic, interval int64) string {
	if h == nil {
		return ""
	}
	held, ok := (*h.left.Load())[t.ID]
	if !ok {
		return ""
	}
	return holdWarning(held, config.IcebergWait(t.Config), interval)
}

// holdWarning takes milliseconds.
func holdWarning(held protocol.RetentionHold, wait, interval int64) string {
	left := (time.Duration(held.Left) * time.Millisecond).Round(time.Second)
	switch waited := wait - held.Left; {
	case held.Left <= wait/4:
		return fmt.Sprintf("in %v retention deletes records of partition %d that the table lacks: repair the table, "+
			"or raise %s", left, held.Partition.Partition, config.IcebergRetentionWait)
	case (waited-reportLife.Milliseconds())/2 > interval:
		return fmt.Sprintf("retention of partition %d waits for the table, for at most %v more (%s) or until its disk "+
			"is %d%% full", held.Partition.Partition, left, config.IcebergRetentionWait, partition.HoldDiskPercent)
	}
	return ""
}

type holdsActor struct {
	*Holds
	ticks   int
	image   *image.Image
	writers map[protocol.TopicID]protocol.NodeID // of the tables in image
	sent    map[protocol.TopicID]protocol.TableOffsets
	reports map[protocol.NodeID]holdsReport

	files  env.FS
	saved  []byte // the content of HoldsFile
	saving bool
}

type holdsReport struct {
	holds []protocol.RetentionHold
	at    time.Duration // monotonic
}

type (
	holdsDue   struct{}
	holdsSaved struct{ err error }
)

// Receive implements actors.Actor.
func (a *holdsActor) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		ctx.After(holdsTick, holdsDue{})
	case holdsDue:
		ctx.After(holdsTick, holdsDue{})
		if a.host.Joined() {
			a.tick(ctx)
		}
	case *protocol.TableProgress:
		for _, t := range m.Tables {
			a.Learn(t)
		}
		a.reports[m.From] = holdsReport{m.Holds, ctx.Mono()}
	case holdsSaved:
		a.saving = false
		if m.err != nil {
			ctx.Logger().Warn("cannot write "+HoldsFile+": after a restart retention waits longer", "error", m.err)
		}
	}
}

func (a *holdsActor) tick(ctx *actors.Context) {
	a.ticks++
	a.follow(a.host.Images.Load())
	a.Prune(a.hosts)
	byWriter := map[protocol.NodeID][]protocol.RetentionHold{}
	for _, held := range a.Active(ctx.Now().UnixMilli()) {
		writer := a.writers[held.Partition.Topic]
		byWriter[writer] = append(byWriter[writer], held)
	}
	a.reports[a.host.Node] = holdsReport{byWriter[a.host.Node], ctx.Mono()}
	a.summarize(ctx.Mono())
	a.save(ctx)
	tables := a.offsetsToSend()
	for _, node := range a.image.LiveNodes() {
		if node.ID == a.host.Node || tables == nil && byWriter[node.ID] == nil {
			continue
		}
		if router := a.host.Reach(node.ID, protocol.TablesRouter); !router.IsZero() {
			ctx.Send(router, &protocol.TableProgress{From: a.host.Node, Tables: tables, Holds: byWriter[node.ID]})
		}
	}
}

func (a *holdsActor) follow(img *image.Image) {
	if img == a.image {
		return
	}
	a.image, a.writers = img, map[protocol.TopicID]protocol.NodeID{}
	for t := range img.EachTopic {
		if p, ok := t.Partition(0); ok && config.IsIceberg(t.Config) {
			a.writers[t.ID] = p.Leader
		}
	}
}

// hosts goes by the metadata, because logs are opened only some time after a start.
func (a *holdsActor) hosts(tp protocol.TopicPartition) bool {
	_, p := a.image.Find(tp)
	return p != nil && slices.Contains(p.Replicas, a.host.Node)
}

func (a *holdsActor) offsetsToSend() (tables []protocol.TableOffsets) {
	before := a.sent
	a.sent = map[protocol.TopicID]protocol.TableOffsets{}
	for topic, writer := range a.writers {
		t, known := a.Offsets(topic)
		if writer != a.host.Node || !known {
			continue
		}
		a.sent[topic] = t
		changed := before[topic].Table != t.Table || !slices.Equal(before[topic].Offsets, t.Offsets)
		if changed || a.ticks%repeatTicks == 0 {
			tables = append(tables, t)
		}
	}
	return tables
}

func (a *holdsActor) summarize(now time.Duration) {
	maps.DeleteFunc(a.reports, func(_ protocol.NodeID, r holdsReport) bool { return now-r.at > reportLife })
	shortest := map[protocol.TopicID]protocol.RetentionHold{}
	for _, node := range slices.Sorted(maps.Keys(a.reports)) {
		for _, held := range a.reports[node].holds {
			if other, ok := shortest[held.Partition.Topic]; !ok || held.Left < other.Left {
				shortest[held.Partition.Topic] = held
			}
		}
	}
	a.left.Store(&shortest)
}

func (a *holdsActor) save(ctx *actors.Context) {
	content := a.Save(ctx.Now().UnixMilli() - saveAfter)
	if a.saving || bytes.Equal(content, a.saved) {
		return
	}
	a.saving, a.saved = true, content
	files := a.files
	ctx.Offload(func() any { return holdsSaved{storage.ReplaceFile(files, cluster.MetadataDir, HoldsFile, content)} })
}
