package controller

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// VotersMax is the default of controller.quorum.size: one of three voters may fail.
const VotersMax = 3

// QuorumOf chooses the voters of the metadata quorum, given the current ones and the leader self. All other registered
// nodes are learners. The number of voters is odd and at most size.
//
// A voter is replaced if it is lost, drained or no longer registered, or to spread the voters over more racks. Its
// replacement must be unfenced and ready. Racks and drains are ignored while a voter is fenced, so that a live voter
// never gives way to it. A drained leader stays until it has resigned; if it is the only voter, it gets a second one.
func QuorumOf(size int, img *image.Image, self protocol.NodeID, now []uint64,
	lost func(protocol.NodeID) bool, ready func(member uint64) bool,
) (voters, learners []uint64) {
	var keep, fenced, next, all []uint64
	racks, drained := map[uint64]string{}, map[uint64]bool{}
	for _, n := range img.Nodes() {
		if n.Member == 0 {
			continue
		}
		all, racks[n.Member], drained[n.Member] = append(all, n.Member), n.Rack, img.Cordoned(n.ID)
		switch votes := slices.Contains(now, n.Member); {
		case n.ID == self:
			keep = slices.Insert(keep, 0, n.Member)
		case votes && !lost(n.ID) && n.Fenced:
			fenced = append(fenced, n.Member)
		case votes && !lost(n.ID):
			keep = append(keep, n.Member)
		case !votes && !n.Fenced && ready(n.Member):
			next = append(next, n.Member)
		}
	}
	if voters = slices.Concat(keep, fenced, next); len(fenced) == 0 {
		voters = rankVoters(voters, racks, drained)
	}
	successor := len(fenced) == 0 && len(voters) > 1 && drained[voters[0]] && !drained[voters[1]]
	for _, m := range now { // a lost voter is better than a smaller quorum
		if !slices.Contains(voters, m) {
			voters = append(voters, m)
		}
	}
	size = min(size, len(all), len(voters))
	if size = max(1, size-1+size%2); successor {
		size = max(2, size)
	}
	voters = slices.Sorted(slices.Values(voters[:size]))
	learners = slices.DeleteFunc(all, func(m uint64) bool { return slices.Contains(voters, m) })
	slices.Sort(learners)
	return voters, learners
}

// Resigns reports whether a drained leader hands over to another voter, which can then replace it. The voters are those
// of QuorumOf.
func Resigns(img *image.Image, self protocol.NodeID, voters []uint64, ready func(member uint64) bool) bool {
	if !img.Cordoned(self) {
		return false
	}
	replaceable := len(voters) == 2
	for _, n := range img.Nodes() {
		fit := !n.Fenced && !n.InControlledShutdown && !img.Cordoned(n.ID) && ready(n.Member)
		if !slices.Contains(voters, n.Member) {
			replaceable = replaceable || fit
		} else if n.ID != self && !fit {
			return false
		}
	}
	return replaceable
}

// rankVoters alternates the racks, and puts drained members last, except for the first: that is the leader.
func rankVoters(members []uint64, racks map[uint64]string, drained map[uint64]bool) []uint64 {
	var first, last []uint64
	for i, m := range members {
		if i > 0 && drained[m] {
			last = append(last, m)
		} else {
			first = append(first, m)
		}
	}
	alternateRacks(first, racks)
	return append(first, last...)
}

// alternateRacks puts the first member of every rack before the second of any, and so on. Otherwise the order stays.
func alternateRacks(members []uint64, racks map[uint64]string) {
	seen, rank := map[string]int{}, map[uint64]int{}
	for _, m := range members {
		rank[m] = seen[racks[m]]
		seen[racks[m]]++
	}
	slices.SortStableFunc(members, func(a, b uint64) int { return rank[a] - rank[b] })
}
