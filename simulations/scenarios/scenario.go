package scenarios

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/simulations/sim"
)

// Result is the verdict over one seed.
type Result struct {
	Scenario   string
	Seed       uint64
	Hash       uint64
	Steps      uint64
	Virtual    time.Duration
	Violations []string
	Acked      int64 // batches
	Read       int64 // records of the final read
	Lives      int
	// Seen counts what happened: answers by API and error, faults by class, rare paths of the node.
	Seen map[string]int
	// Drawn describes the plan.
	Drawn string
}

// Scenario is something a seed can run.
type Scenario struct {
	Name string
	// Doc says what it provokes and which promise or bug report it guards.
	Doc string
	Run func(seed uint64, trace io.Writer) *Result
}

// All are the scenarios, the general ones first.
func All() []Scenario {
	out := []Scenario{
		{"swarm", "one node, clients and faults as the seed draws them", Swarm},
		{"transactions", "the swarm with transactional producers: nothing aborted is shown, nothing torn, nothing hangs (D1-D8, G1-G5)", Transactions},
		{"groups", "the swarm with clients of coordinators: one owner, no stale commit, offsets stay, copies are made once (D3, D7, D12, E1-E8, J1)", Groups},
		{"compaction", "the swarm with compacted topics: the newest of every key stays, nothing deleted comes back, offsets stay (2.4-i, G7)", Compaction},
		{"cluster", "three to five nodes under all of that, whose network breaks too: one controller, and no node says what another does not (E7, I1-I8)", Cluster},
		{"failover", "the cluster with more work and rarer faults, for more than a minute: what one node has done the next one goes on with", Failover},
		{"applications", "the cluster with programs made of actors as clients, which die, too: nothing is left out, copies are made once (transport/native)", Applications},
		{"shares", "one node or a cluster with members of share groups: nothing accepted comes again, nothing is left out, no delivery count goes back; dead letters, key order, back-off (KIP-932, KIP-1191)", Shares},
		{"streams", "the cluster with instances of a streams application, which die, too: counts, windows and joins are exact (KIP-1071, KIP-447)", Streams},
		{"log-dirs", "any of the swarms while replicas move between log directories: after every crash one of them has the log (KIP-113; KAFKA-16297)", LogDirs},
		{"operator", "disks are replaced, restored, corrupt or full: no committed record is lost", Operator},
		{"drift", "a node joins or restarts with settings that delete more: no record is lost", driftedSettings},
		{"combined", "restores, staggered starts, repair, moves, removals, full disks: no silent loss", Combined},
		{"tiered", "any of the swarms with tiered topics and a faulty object store: uploads catch up", Tiered},
		{"tiered-operator", "operator with tiered topics, and restores of the whole cluster", TieredOperator},
		{"tiered-combined", "combined with tiered topics: the object store counts as a copy", TieredCombined},
		{"tiered-move", "tiered, while the store is copied, moved and deleted: no record is lost", tieredMove},
		{"tiered-deposed", "a deposed leader resumes an upload: it must not change the remote log", tieredDeposed},
		{"streams-stale-leader", "tasks restore their stores from a deposed leader: results are exact",
			streamsStaleLeader},
		{"coordinator-reload", "after a power loss, decided transactions complete and members stay fenced",
			coordinatorReload},
		{"long-links", "the scenarios of replicated with 1 to 40 ms of round trip between the nodes", longLinks},
		{"quick-restart", "the only replica restarts before it is fenced, and gets a new leader epoch", quickRestart},
		{"handover", "planned leader changes lose no record that was acknowledged with acks=1", plannedHandover},
		{"abandoned-tail", "a former leader's tail is reported only if it has acknowledged records", abandonedTail},
		{"backup", "every restore point has what the clients did, under faults of nodes and the bucket", Backup},
		{"backup-restore", "backup, with restores of topics and of the whole cluster under the same faults",
			BackupRestore},
		{"backup-branch", "backup, with a branch that runs beside the cluster and never changes it", BackupBranch},
		{"balancing", "automatic balancing and repair are safe and settle, whatever gossip reports", Balancing},
		{"gray", "slow and hung disks, wrong MTUs, starved nodes: writes resume, and health says why not", Gray},
		{"schemas", "the schema registry on three nodes: no id is given twice, no schema is lost", Schemas},
		{"handlers", "handlers of actor applications panic, hang and are slow: no record is lost", failingHandlers},
		{"storage", "one log under every kind of crash (D-RECOVER)", overWorld("storage", StorageLog)},
		{"commits", "one log and its journal through four power losses", overWorld("commits", commitLog)},
		{"raft", "the metadata group, whose members come and go, under every kind of crash, and a network that loses, delays and cuts (I1, I6, B21, H15, H20)", overWorld("raft", RaftLog)},
		{"links", "three nodes that ask one another over links that break in every way: each command is answered once", Links},
	}
	out = append(out, Scenario{"replicated", "the directed scenarios of several nodes, one after the other as the seeds go", Replicated})
	for _, d := range slices.Concat(directed, replicated) {
		out = append(out, Scenario{d.name, d.doc, d.run})
	}
	return out
}

// bugID is what a bug of another system is called here: testdata/bugs.txt lists those of logs and replicas.
var bugID = regexp.MustCompile(`\b[A-Z][0-9]{1,2}\b`)

// guards reports whether the scenario is after a bug.
func (s Scenario) guards(id string) bool { return slices.Contains(bugID.FindAllString(s.Doc, -1), id) }

// Named finds a scenario by its name, or by the id of a bug that it is after.
func Named(name string) (Scenario, error) {
	all := append(All(), Scenario{"all", "every scenario in turn, chosen by the seed", inTurn})
	i := slices.IndexFunc(all, func(s Scenario) bool { return s.Name == name || s.guards(name) })
	if i < 0 {
		var names []string
		for _, s := range all {
			names = append(names, s.Name)
		}
		return Scenario{}, fmt.Errorf("no scenario %q; there are %v", name, names)
	}
	return all[i], nil
}

func overWorld(name string, run func(uint64, io.Writer) *sim.World) func(uint64, io.Writer) *Result {
	return func(seed uint64, trace io.Writer) *Result {
		w := run(seed, trace)
		return &Result{
			Scenario: name, Seed: seed, Hash: w.Trace.Hash(), Steps: w.Steps(), Virtual: w.Now(), Violations: slices.Clone(w.Failures()), Seen: map[string]int{},
		}
	}
}
