package scenarios

import (
	"io"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// LogDirs is any of the swarms while replicas move between the log directories of their nodes.
func LogDirs(seed uint64, trace io.Writer) *Result {
	plan, s := DrawPlan(seed), sim.NewStream(seed, "log-dirs")
	[]func(*Plan, *sim.Stream){func(*Plan, *sim.Stream) {}, drawTransactions, drawGroups, drawCompaction, drawCluster}[s.IntN(5)](&plan, s)
	plan.LogDirs, plan.LogMoves = "/one,/two,/three", s.Duration(20*time.Millisecond, 400*time.Millisecond)
	r := RunPlan(seed, plan, trace)
	r.Scenario = "log-dirs"
	return r
}

// moveLog wants a replica in one of the directories, which may be the one that it is in or about to leave. Where the plan has crashes at operations of the
// disk, some aim at the move.
func (n *node) moveLog(s *sim.Stream) {
	if !n.ready() || n.life.process.Paused() {
		return
	}
	l, dirs := n.life, strings.Split(n.run.plan.LogDirs, ",")
	m := &partition.AlterLogDirs{}
	l.broker.Table().Each(func(h *partition.Handle) bool {
		if s.Chance(0.2) {
			m.Replicas = append(m.Replicas, partition.WantedDir{Partition: h.Partition, Dir: dirs[s.IntN(len(dirs))]})
		}
		return true
	})
	if n.run.plan.CrashPoints > 0 && s.Chance(0.1) {
		n.host.Disk.Inject(&sim.Rule{Op: sim.OpRename, Pattern: "*", Skip: s.IntN(8), Times: 1, Effect: []sim.Effect{sim.CrashBefore, sim.CrashAfter}[s.IntN(2)]})
	}
	l.process.After(0, func() { l.broker.System().Ask(l.broker.Partitions(), m, 0, func(any, error) {}) })
}
