package adopt

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/partition"
)

// plan is what follows from the reports of all nodes. It must depend on nothing else, not even on a clock.
type plan struct {
	*kraft.Moved
	state    *kraft.State // the newest
	reports  map[protocol.NodeID]*Report
	brokers  []protocol.NodeID // sorted
	members  []uint64          // of the brokers
	seed     []string          // of the directory IDs
	appended map[protocol.TopicPartition][]record.Batch
}

// newPlan takes the reports of one cluster in order of node ID. random goes into the directory ID of a single broker.
func newPlan(reports []*Report, build, random string) (p *plan, err error) {
	p = &plan{reports: map[protocol.NodeID]*Report{}, appended: map[protocol.TopicPartition][]record.Batch{}}
	for _, r := range reports {
		p.reports[r.Node], p.seed = r, append(p.seed, r.Checksum)
	}
	newest := slices.MaxFunc(reports, func(a, b *Report) int { return a.MetadataEnd.Compare(b.MetadataEnd) })
	p.state, err = kraft.FromHistory(newest.Metadata)
	if err != nil {
		return nil, refuse(reportAgain, "the report of node %d: %v", newest.Node, err)
	}
	p.state.Voters, p.brokers = newest.Voters, slices.Sorted(maps.Keys(p.state.Brokers))
	if err := p.checkBrokers(reports); err != nil {
		return nil, err
	}
	if len(p.brokers) == 1 {
		p.seed = append(p.seed, random)
	}
	var brokers []*protocol.Registration
	for _, id := range p.brokers {
		b := &protocol.Registration{
			Node: id, Member: cluster.MemberID(p.directoryID(id)), Build: build, Level: image.SupportedLevel(false),
		}
		brokers, p.members = append(brokers, b), append(p.members, b.Member)
	}
	p.Moved, err = p.state.MoveCluster(newest.Cluster, brokers, p.log, controller.Now{Rand: rand.NewPCG(0, 0).Uint64})
	if _, ok := errors.AsType[*kraft.ReplicaError](err); ok {
		return nil, refuse("pass all directories of log.dirs, or Kafka's server.properties; if you did, "+restart,
			"%v", err)
	} else if err != nil {
		return nil, refuse("", "%v", err)
	}
	p.listSkipped()
	return p, p.planShares()
}

// checkBrokers requires a current report of every registered broker, and of no other broker.
func (p *plan) checkBrokers(reports []*Report) error {
	missing := slices.DeleteFunc(slices.Clone(p.brokers), func(id protocol.NodeID) bool { return p.reports[id] != nil })
	if len(missing) > 0 {
		return refuse("pass the directories of all brokers, or use --write-report and --reports on separate machines; "+
			"remove decommissioned brokers with kafka-cluster.sh unregister",
			"the cluster has the brokers %v, but the directories or reports of %v are missing", p.brokers, missing)
	}
	for _, r := range reports {
		switch registration, ok := p.state.Registrations[r.Node]; {
		case !ok && (r.Broker || len(p.brokers) == 0):
			return refuse("pass only the nodes that are in the cluster",
				"broker %d never registered, or was unregistered", r.Node)
		case ok && !r.Broker:
			return refuse("pass all directories of log.dirs, or Kafka's server.properties; if you did, "+restart,
				"broker %d has no log directory that was shut down cleanly", r.Node)
		case ok && len(reports) > 1 && r.MetadataEnd.Offset <= registration.BrokerEpoch:
			return refuse("use the broker's current directories and a new report; if you did, "+restart,
				"the directories or the report of broker %d are older than its last start", r.Node)
		}
	}
	return nil
}

// directoryID is that of a node's directory with the metadata log.
func (p *plan) directoryID(id protocol.NodeID) string {
	sum := digest(p.seed, id)[:16]
	sum[0] &= 0x7f // an ID must not begin with a dash
	return base64.RawURLEncoding.EncodeToString(sum)
}

func (p *plan) log(id protocol.NodeID, tp protocol.TopicPartition) *kraft.Log {
	if l := p.reports[id].Logs[tp.String()]; l != nil {
		return &l.Log
	}
	return nil
}

func (p *plan) leaderLog(tp protocol.TopicPartition) *logReport {
	return p.reports[p.Placements[tp].Leader].Logs[tp.String()]
}

// listSkipped adds the records that cannot be read to Left.
func (p *plan) listSkipped() {
	for _, what := range slices.Sorted(maps.Keys(p.state.Unknown)) {
		what = fmt.Sprintf("%d of %s", p.state.Unknown[what], what)
		p.Left = append(p.Left, kraft.Left{What: what, Why: "not supported by this release"})
	}
	for _, id := range p.brokers {
		logs := p.reports[id].Logs
		for _, name := range slices.Sorted(maps.Keys(logs)) {
			for _, left := range logs[name].Left {
				if len(p.brokers) > 1 {
					left.What += fmt.Sprintf(" on broker %d", id)
				}
				p.Left = append(p.Left, left)
			}
		}
	}
}

// copyUncommitted copies the segments that reach beyond the high watermark. If Kafka starts again, it may truncate
// them in place.
func (p *part) copyUncommitted() {
	for i, f := range slices.Backward(p.files) {
		p.files[i].linked = false
		if filepath.Ext(f.name) == ".log" && f.name <= segmentName(p.watermark) {
			return
		}
	}
}

// assign tells a local node what becomes of each of its logs.
func (p *plan) assign(a *Adoption) {
	a.directory, a.members = p.directoryID(a.Node), p.members
	all := a.parts
	a.parts = nil
	for _, log := range all {
		placed := p.Placements[log.tp]
		if placed == nil || !slices.Contains(placed.Replicas, a.Node) {
			p.Left = append(p.Left, kraft.Left{
				What: filepath.Join(a.sources[log.from].path, log.dir),
				Why:  "the topic was deleted, or the partition was reassigned to other brokers",
			})
			continue
		}
		keep, ok := placed.Keep[a.Node]
		if !ok {
			continue
		}
		log.start, log.compacted = max(log.start, min(placed.Start, keep)), min(log.compacted, keep)
		log.edit = &partition.AdoptedEdit{End: p.log(a.Node, log.tp).End, Keep: keep}
		if slices.Contains(placed.ISR, a.Node) {
			log.edit.Append = p.appended[log.tp]
		}
		if len(placed.Replicas) > 1 {
			log.watermark = placed.HighWatermark
			log.copyUncommitted()
		}
		a.parts = append(a.parts, log)
	}
}
