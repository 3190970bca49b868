package iceberg

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
)

const erasureLag = "iceberg.erasure.lag.ms"

// eraseTimeMax bounds for how long erasure keeps a writer from its records, apart from the last file.
const eraseTimeMax = 10 * time.Second

// erasure is what a writer knows about the bound on how long deleted rows stay in files.
type erasure struct {
	compactionLag int64  // max.compaction.lag.ms of a compacted topic; otherwise 0
	warning       string // for the status
	letterErasure
}

// erasureRule follows the topic's settings. While they cannot be read, it uses the last ones.
func (w *writer) erasureRule(ctx context.Context) rules.Erasure {
	c := w.task.Config
	setting := min(c.Int(erasureLag), durationMax)
	if setting == rules.ErasureAuto && w.upserts != nil {
		if topic, err := w.task.Topics.Settings(ctx, w.topic); err == nil && isCompacted(topic) {
			w.erasure.compactionLag = topic.Int("max.compaction.lag.ms")
		} else if err == nil {
			w.erasure.compactionLag = 0
		}
	}
	return rules.NewErasure(setting, w.erasure.compactionLag, intervalOf(c), retentionOf(c))
}

// erase rewrites the files that have had deleted rows for too long, and notes what prevents their erasure.
func (w *writer) erase(ctx context.Context) error {
	if w.rebuild != nil { // a draft deletes no file
		return nil
	}
	rule := w.erasureRule(ctx)
	end := time.Now().Add(min(time.Duration(intervalOf(w.task.Config))*time.Millisecond, eraseTimeMax))
	err := w.table.Erase(ctx, rule, end)
	var obstacles []string
	if rule.Explicit || w.upserts != nil {
		obstacles = w.table.ErasureObstacles(rule)
	}
	if d := w.dead.table; d != nil && err == nil {
		err = d.Erase(ctx, rule, end)
		if others := d.ErasureObstacles(rule); w.erasesLetters() && obstacles == nil && others != nil {
			obstacles = []string{"in the dead-letter table, " + strings.Join(others, "; ")}
		}
	}
	if rule.Explicit && w.maintenanceError != nil {
		obstacles = append(obstacles, "maintenance fails")
	}
	w.erasure.warning = ""
	if obstacles != nil {
		w.erasure.warning = fmt.Sprintf("deleted rows can stay in files for longer than %s (%v): %s", erasureLag,
			time.Duration(rule.Bound)*time.Millisecond, strings.Join(obstacles, "; "))
	}
	return err
}
