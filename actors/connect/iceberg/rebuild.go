package iceberg

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
)

// While rebuildSetting is above the ID of the table's last rebuild, the writer leaves the table as it is, and fills a
// rules.Draft as it would a new table. Once that has caught up, one commit publishes it, and a second one its dead
// letters. Any writer of the table completes that second step.

const (
	rebuildSetting = "iceberg.rebuild.id"
	lossSetting    = "iceberg.rebuild.accept.loss"
	// goalAgeMin is how far behind the topic a draft may be published, in milliseconds, unless two commits take longer.
	goalAgeMin = 10_000
)

// rebuild is a writer's rebuild in progress.
type rebuild struct {
	drafts
	// before is the old table's checkpoint when this writer began.
	before rules.Checkpoint
	// goal has the ends of the partitions at the time goalAt, and ends the latest ones.
	goal, ends    []connect.OffsetRange
	goalAt        int64
	waiting, loss string // for the status
	warned        string
}

// beginRebuild begins or continues the rebuild that the settings request, if any.
func (w *writer) beginRebuild(ctx context.Context) error {
	id := w.task.Config.Int(rebuildSetting)
	if id == 0 || w.table != nil || w.rebuild != nil {
		return nil
	}
	v, err := w.lake.catalog.Load(ctx, w.name)
	switch {
	case errors.Is(err, catalog.ErrNoTable): // a new table counts as rebuilt
		return nil
	case err != nil || rules.RebuiltBy(v.Metadata) >= id:
		return err
	}
	if err := errors.Join(w.checkReplaceable(ctx, w.name, v.Metadata), w.lake.files.Root(v.Location)); err != nil {
		return err
	}
	r := &rebuild{before: rules.LastCheckpoint(v.Metadata), goalAt: now()}
	r.drafts = drafts{Catalog: w.lake.catalog, w: w, found: v.Properties[rules.RebuildKey]}
	r.see(v)
	r.goal, err = w.availableOffsets(ctx)
	if err != nil {
		return err
	}
	r.ends, r.state = r.goal, rules.RebuildOf(v.Metadata)
	continues := r.state.ID == id && r.state.TopicID == w.topicID
	if continues && r.state.Letters != nil {
		if continues, err = w.lettersFit(ctx, r.state.Letters); err != nil {
			return err
		}
	}
	if !continues {
		r.state = rules.Rebuild{ID: id, TopicID: w.topicID, Began: now()}
	}
	r.state.Writer, w.rebuild = rand.Text(), r
	if continues {
		return nil
	}
	if err := r.checkLossAtStart(ctx); err != nil {
		return err
	}
	w.task.Log.Info("rebuilding the Iceberg table", "table", w.name.String(), "id", id)
	return r.save(ctx, r.state)
}

// checkReplaceable refuses a table that is not of this topic, or of an earlier one of its name in this cluster.
func (w *writer) checkReplaceable(ctx context.Context, name catalog.Name, m *format.Metadata) error {
	p := m.Properties
	switch {
	case p[topicKey] != w.topic:
		return &StopError{"the table " + name.String() + " is not of this topic, so it is not rebuilt", newTable}
	case p[restoreKey] != w.lake.restore, w.lake.owner == nil && p[ownerKey] != "" && p[topicIDKey] != w.topicID:
		return &StopError{"the table " + name.String() + " belongs to another cluster, so it is not rebuilt", newTable}
	}
	return w.checkOwner(ctx, m)
}

func (w *writer) availableOffsets(ctx context.Context) ([]connect.OffsetRange, error) {
	logs, err := w.task.Topics.Offsets(ctx, w.topic)
	if i := slices.IndexFunc(logs, func(log connect.OffsetRange) bool { return log.End < 0 }); err == nil && i >= 0 {
		err = connect.Retriable(fmt.Errorf("partition %d of the topic is unavailable", i))
	}
	return logs, err
}

func (w *writer) lettersFit(ctx context.Context, d *rules.Draft) (bool, error) {
	v, err := w.lake.catalog.Load(ctx, w.lettersName())
	if errors.Is(err, catalog.ErrNoTable) {
		return false, nil
	}
	return err == nil && d.Fits(v.Metadata), err
}

// rebuiltBy returns rules.RebuiltKey for a table that the writer creates, or nothing.
func (w *writer) rebuiltBy(name catalog.Name) string {
	if name != w.name {
		return w.table.Properties[rules.RebuiltKey]
	} else if id := w.task.Config.Int(rebuildSetting); id > 0 {
		return strconv.FormatInt(id, 10)
	}
	return ""
}

// advanceRebuild follows a flush, and publishes a draft that is ready.
func (w *writer) advanceRebuild(ctx context.Context) error {
	r := w.rebuild
	if r == nil {
		return nil
	}
	caughtUp, err := r.hasCaughtUp(ctx)
	if err != nil {
		return err
	}
	r.waiting = r.awaited()
	r.report()
	if !caughtUp || r.waiting != "" {
		return nil
	}
	if w.table == nil { // the topic is empty
		if err := w.create(ctx, nil); err != nil {
			return err
		}
		if err := w.flush(ctx); err != nil {
			return err
		}
	}
	if err := w.publish(ctx); err != nil {
		return err
	}
	w.task.Log.Info("the Iceberg table was rebuilt", "table", w.name.String(), "id", r.state.ID)
	w.rebuild, w.table, w.upserts, w.binding, w.dead, w.values = nil, nil, nil, nil, deadLetters{}, newValues(w)
	if err := w.load(ctx); err != nil {
		return fmt.Errorf("%w: loading the rebuilt table: %s", rules.ErrFenced, err.Error())
	}
	return w.deliverDeadLetters(ctx) // which opens their table
}

// hasCaughtUp reports whether the draft has all records that the topic had a short time ago.
func (r *rebuild) hasCaughtUp(ctx context.Context) (_ bool, err error) {
	ends, err := r.w.task.Topics.Offsets(ctx, r.w.topic)
	if err != nil || slices.ContainsFunc(ends, func(log connect.OffsetRange) bool { return log.End < 0 }) {
		return false, err
	}
	r.ends = ends
	if r.lag(r.goal) > 0 && r.lag(ends) > 0 {
		return false, nil
	}
	if len(ends) > len(r.goal) || now()-r.goalAt > max(goalAgeMin, 2*intervalOf(r.w.task.Config)) {
		r.goal, r.goalAt = ends, now()
	}
	return r.lag(r.goal) == 0 || r.lag(ends) == 0, nil
}

// lag returns the offsets before some ends that the draft lacks.
func (r *rebuild) lag(ends []connect.OffsetRange) (lag int64) {
	for partition, log := range ends {
		next := log.Start
		if at := r.w.partitions[int32(partition)]; at != nil {
			next = at.committed
		}
		lag += max(0, log.End-next)
	}
	return lag
}

// appends reports whether the draft is or will be in append mode, as far as that is known.
func (r *rebuild) appends() bool {
	return r.w.task.Config.Text(modeSetting) == appendMode || r.w.table != nil && r.w.upserts == nil
}

// awaited says what a copy of a database table lacks, or nothing.
func (r *rebuild) awaited() string {
	if r.appends() {
		return ""
	}
	c := r.state.Copy()
	if c.Incomplete() {
		return reasonsOf(c) + "; " + adviceFor(c)
	}
	if r.w.task.Config.Int(acceptSetting) < r.state.Began && r.state.AwaitsRefresh(r.before.Copy, r.w.lake.now()) {
		return fmt.Sprintf("its connector has yet to read the source table again; to do without that, set %s=%d",
			acceptSetting, r.state.Began)
	}
	return ""
}

// publish switches the table to the draft, unless that would lose rows. It may be repeated after an error.
func (w *writer) publish(ctx context.Context) error {
	r := w.rebuild
	base, err := r.loadOld(ctx)
	if err != nil {
		return err
	}
	if last := rules.LastCheckpoint(base.Metadata); r.isSameTopic() && !sameOffsets(last, r.before) {
		return fmt.Errorf("%w: an earlier writer has added records during the rebuild", rules.ErrFenced)
	}
	if err := r.checkLossAtEnd(ctx); err != nil {
		return err
	}
	letters, err := json.Marshal(r.state.Letters)
	if err != nil {
		return err
	}
	properties := map[string]string{rules.LettersKey: string(letters)}
	err = table.Publish(ctx, w.realTable(w.name), base, r.state.Rows, properties)
	if errors.Is(err, rules.ErrFenced) { // a file of the draft is gone, so the next writer must not continue it
		err = errors.Join(err, r.save(ctx, rules.Rebuild{}))
	}
	return retryConflict(err)
}

func sameOffsets(a, b rules.Checkpoint) bool {
	return maps.EqualFunc(a.Offsets, b.Offsets, func(a, b rules.Position) bool { return a.Next == b.Next })
}

// endRebuilds completes a rebuild of a table that has just been loaded, or removes one that was cancelled.
func (w *writer) endRebuilds(ctx context.Context, t *table.Table) error {
	if w.rebuild != nil {
		return nil
	}
	if t.Properties[rules.LettersKey] != "" {
		if err := w.publishLetters(ctx, t); err != nil {
			return retryConflict(err)
		}
	}
	if err := t.RemoveProperty(ctx, rules.LettersKey); err != nil {
		return err
	}
	return t.DropDraft(ctx)
}

// publishLetters gives the dead-letter table the dead letters of the last rebuild, unless it has them.
func (w *writer) publishLetters(ctx context.Context, t *table.Table) error {
	name := w.lettersName()
	base, err := w.lake.catalog.Load(ctx, name)
	if errors.Is(err, catalog.ErrNoTable) {
		return nil
	} else if err != nil || rules.RebuiltBy(base.Metadata) >= rules.RebuiltBy(t.Metadata) {
		return err
	}
	if err := errors.Join(w.checkReplaceable(ctx, name, base.Metadata), w.lake.files.Root(base.Location)); err != nil {
		return err
	}
	var draft *rules.Draft
	err = json.Unmarshal([]byte(t.Properties[rules.LettersKey]), &draft)
	if err != nil || draft != nil && !draft.Fits(base.Metadata) {
		return &StopError{"the dead-letter table " + name.String() + " was changed during the rebuild", startOver}
	}
	if draft == nil {
		properties := w.propertiesOf(name, appendMode, rules.Checkpoint{}, t.Properties[rules.RebuiltKey])
		draft = rules.NewDraft(base.Metadata, base.Schema().Fields, properties)
	}
	return table.Publish(ctx, w.realTable(name), base, draft, nil)
}
