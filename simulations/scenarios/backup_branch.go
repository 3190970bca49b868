package scenarios

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// branchRun is a second cluster in the world of its original, with the same bucket, settings and node IDs.
type branchRun struct {
	*backupRun
	original *backupRun
	point    *restorePoint
	// spare is a node of the original with an empty disk, which cannot reach the others.
	spare *node
}

// BackupBranch is Backup with a branch beside the cluster, both under faults. The branch may select topics and leave
// their records in the backup. It must serve them after its point has expired, and must not change the original.
func BackupBranch(seed uint64, trace io.Writer) *Result {
	return runBackup("backup-branch", seed, trace, func(b *backupRun) {
		branch := newBranch(b)
		defer branch.endScripts()
		var readers []*script
		b.underFaults(0, func() {
			b.startWorkloads()
			b.sleep(b.plan.Span / 2)
			if seed%4 != 0 && branch.start() {
				readers = branch.readUnderFaults()
			}
		})
		b.await(func() error {
			if branch.point == nil && !branch.start() {
				return fmt.Errorf("no restore point can be pinned: %s", b.describeBackups())
			}
			return nil
		})
		if !b.ok() {
			return
		}
		if readers == nil {
			readers = branch.readUnderFaults()
		}
		branch.awaitScripts(readers)
		branch.outlivePoint()
		branch.awaitScripts(branch.readCopies("late"))
		branch.await(branch.unready)
		branch.checkTopics()
		b.awaitPoint()
	})
}

func newBranch(b *backupRun) *branchRun {
	r := *b.run
	r.nodes = nil
	r.newest = image.Empty()
	r.plan.Nodes = 1 + b.draw.IntN(3)
	if r.plan.Nodes == 1 {
		r.plan.Wires = 0
	}
	branch := &branchRun{backupRun: &backupRun{operator: &operator{run: &r, draw: b.draw}}, original: b}
	r.configure = branch.configureNode
	join := []string{"spare:9"}
	for i := range r.plan.Nodes {
		r.nodes = append(r.nodes, newNamedNode(&r, protocol.NodeID(i+1), fmt.Sprint("branch-", i+1)))
	}
	for _, n := range slices.Concat(b.nodes, r.nodes) {
		join = append(join, n.host.Name+":9")
	}
	for _, n := range r.nodes {
		n.overrides = maps.Clone(b.nodes[0].overrides)
		maps.Copy(n.overrides, map[string]string{
			"backup.enable": "false", "peer.listeners": n.host.Name + ":9", "peer.join": strings.Join(join, ","),
			"peer.bootstrap.expect": fmt.Sprint(len(r.nodes)),
		})
	}
	branch.spare = newNamedNode(b.run, 9, "spare")
	branch.spare.overrides = map[string]string{
		"peer.listeners": "spare:9", "peer.join": "spare:10", "peer.bootstrap.expect": "0",
	}
	b.delivered = branch.checkLink
	return branch
}

// start pins the latest point and starts the nodes, as troupe restore does. It reports whether it got a pin in time.
func (b *branchRun) start() bool {
	series := &b.original.series
	if len(series.unexpired) == 0 {
		return false
	}
	p := series.unexpired[len(series.unexpired)-1]
	b.restore = b.restoreOf(p)
	if !b.pin() || !slices.Contains(series.unexpired, p) {
		return false
	}
	b.point = p
	b.backupModel = b.original.backupModel
	b.writes = slices.Clone(b.writes)
	b.restore.Branch = true
	b.restore.NoCopy = b.draw.Chance(0.7)
	for _, t := range b.modelled {
		if id := t.logs[0].key; p.logs[id] != nil && (len(b.copies) == 0 || b.draw.Chance(0.6)) {
			b.noteCopy(t.name, id.Topic, t, p, true)
			b.restore.Selection = append(b.restore.Selection, t.name)
		}
	}
	b.count(fmt.Sprintf("branches, copying=%v", !b.restore.NoCopy))
	b.spare.boot()
	b.startCluster()
	return true
}

func (b *branchRun) pin() (pinned bool) {
	r, ended := b.restore, false
	command := b.world.NewHost("restore-" + r.ID).Boot()
	reader := backup.NewReader(b.bucket.Client(command), backup.Loop{
		Resume:  func(f func()) { command.After(0, f) },
		Offload: func(work, then func()) { work(); command.After(0, then) },
	}, nil)
	reader.Pin(r.Series, r.Point, r.ID, sim.Epoch.Add(b.world.Now()+time.Hour), func(err error) {
		pinned, ended = err == nil, true
	})
	b.until(time.Minute, func() bool { return ended })
	return pinned
}

func (b *branchRun) readUnderFaults() []*script {
	m := b.unleash()
	defer m.heal()
	readers := b.readCopies("early")
	b.sleep(b.plan.Span)
	return readers
}

// outlivePoint waits until the point has expired, and restarts the branch, which empties its caches.
func (b *branchRun) outlivePoint() {
	for b.ok() && slices.Contains(b.original.series.unexpired, b.point) {
		b.original.awaitPoint()
	}
	if !b.restore.NoCopy {
		b.await(b.dependent)
	}
	b.sleep(b.draw.Exp(time.Second))
	b.await(b.unready)
	for _, n := range b.nodes {
		n.crash(false)
	}
}
