package main

import (
	"slices"

	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/pairs"
)

const (
	upgrade            = "upgrade"
	nodesMin, nodesMax = 3, 5
)

// step is an operation or a fault.
type step struct {
	name string
	run  func(*world)
	// possible is nil if it always is.
	possible func(*world) bool
	// gentle says that it restarts no node and replaces no stored data, so that it hides no growth.
	gentle bool
	// onRelease says that the last release passes it, so that it can precede the upgrade.
	onRelease bool
}

var operations = []*step{
	{name: "apply-unchanged", run: (*world).applyUnchanged, gentle: true, onRelease: true},
	{name: "apply-changed", run: (*world).applyChanged, gentle: true, onRelease: true},
	{name: "restart", run: (*world).restart, onRelease: true},
	{name: upgrade, run: (*world).upgrade, possible: (*world).beforeUpgrade},
	{name: "add-node", run: (*world).addNode, onRelease: true,
		possible: func(w *world) bool { return len(w.prod.nodes) < nodesMax }},
	{name: "drain-node", run: (*world).drainNode, onRelease: true,
		possible: func(w *world) bool { return len(w.prod.nodes) > nodesMin }},
	{name: "replace-node", run: (*world).replaceNode, onRelease: true},
	{name: "replace-disk", run: (*world).replaceDisk, onRelease: true},
	{name: "rotate-certificates", run: (*world).rotateCertificates, gentle: true, onRelease: true},
	{name: "rotate-passwords", run: (*world).rotatePasswords, gentle: true, onRelease: true},
	{name: "rotate-keys", run: (*world).rotateKeys, onRelease: true},
	{name: "move-store", run: (*world).moveStore},
	{name: "restore-topic", run: (*world).restoreTopic, onRelease: true},
	{name: "restore-cluster", run: (*world).restoreCluster},
	{name: "branch", run: (*world).branch, gentle: true},
	{name: "migrate", run: (*world).migrate, gentle: true},
	{name: "change-schema", run: (*world).changeSchema, gentle: true, onRelease: true},
	{name: "change-table", run: (*world).changeTable, gentle: true},
}

func findStep(name string) *step {
	for _, s := range slices.Concat(operations, faults) {
		if s.name == name {
			return s
		}
	}
	return nil
}

func names(steps []*step) (names []string) {
	for _, s := range steps {
		names = append(names, s.name)
	}
	return names
}

func stepNames() []string { return names(slices.Concat(operations, faults)) }

// newCoverage has every ordered pair, except for an upgrade after what the last release cannot do.
func newCoverage() pairs.Coverage {
	return pairs.New(names(operations), func(p pairs.Pair) bool {
		return p.Second != upgrade || findStep(p.First).onRelease
	})
}
