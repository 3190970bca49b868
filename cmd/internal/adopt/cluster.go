package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/cmd/node"
)

// Cluster is what was found on all nodes. Kafka's local directories stay locked until Close.
type Cluster struct {
	ID string
	*kraft.Moved
	// Local are the brokers whose directories were given.
	Local []*Adoption
	// Brokers are all brokers, in order of ID.
	Brokers []Broker
	// Controllers are the dedicated controllers whose metadata was compared, Unread the others.
	Controllers, Unread []protocol.NodeID
	// SharePartitions counts the positions of share groups.
	SharePartitions int

	opened []*Adoption // Local, and dedicated controllers
}

// LookAll finds out what there is to adopt, and changes nothing. *Refused says why it cannot be adopted. nodes are
// those on this machine, at least one. reports are those of all nodes, or nil if all are on this machine. The caller
// closes the Cluster, also after an error.
func LookAll(e env.Env, nodes []Config, reports []*Report) (c *Cluster, err error) {
	c = &Cluster{}
	if reports, err = c.open(e, nodes, reports); err != nil {
		return c, err
	}
	p, err := newPlan(reports, nodes[0].Build, node.NewID(e.Rand))
	if err != nil {
		return c, err
	}
	c.Moved, c.Brokers = p.Moved, p.addresses()
	for _, batches := range p.appended {
		c.SharePartitions += len(batches)
	}
	for _, r := range reports {
		if !r.Broker {
			c.Controllers = append(c.Controllers, r.Node)
		}
	}
	c.Unread = slices.DeleteFunc(slices.Sorted(slices.Values(p.state.Voters)), func(id protocol.NodeID) bool {
		return p.reports[id] != nil
	})
	for _, a := range c.opened {
		p.assign(a)
		if err := c.add(a); err != nil {
			return c, err
		}
	}
	if len(c.Local) == 0 {
		return c, refuse("run this step on the brokers only",
			"node %d is a dedicated controller, which troupe does not need", c.opened[0].Node)
	}
	return c, nil
}

// open opens the local nodes, and returns the reports in order of node ID: the given ones, or else new ones.
func (c *Cluster) open(e env.Env, nodes []Config, given []*Report) (reports []*Report, err error) {
	if err := checkPaths(nodes); err != nil {
		return nil, err
	}
	for _, config := range nodes {
		a, err := open(e, config)
		c.opened = append(c.opened, a)
		if err != nil {
			return nil, err
		}
	}
	c.ID, reports = c.opened[0].Cluster, slices.Clone(given)
	for _, a := range c.opened {
		if given != nil {
			err = a.matches(given)
		} else {
			var r *Report
			r, err = a.report()
			reports = append(reports, r)
		}
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(reports, func(a, b *Report) int { return cmp.Compare(a.Node, b.Node) })
	for i, r := range reports {
		if r.Cluster != c.ID {
			return nil, refuse("pass the nodes of one cluster",
				"node %d belongs to cluster %s, but node %d to cluster %s", c.opened[0].Node, c.ID, r.Node, r.Cluster)
		}
		if i > 0 && r.Node == reports[i-1].Node {
			return nil, refuse("pass each node and each report once", "node %d is given twice", r.Node)
		}
	}
	return reports, nil
}

// matches requires that the other nodes know the node as it is now.
func (a *Adoption) matches(reports []*Report) error {
	switch i := slices.IndexFunc(reports, func(r *Report) bool { return r.Node == a.Node && r.Cluster == a.Cluster }); {
	case i < 0:
		return refuse(reportAgain, "there is no report of node %d of cluster %s", a.Node, a.Cluster)
	case reports[i].Fingerprint != a.fingerprint():
		return refuse(reportAgain, "the directories of node %d differ from its report: Kafka has run since, "+
			"or other directories were given", a.Node)
	}
	return nil
}

// checkPaths refuses directories that are named twice, and new ones inside others.
func checkPaths(nodes []Config) error {
	var from, to []string
	for _, n := range nodes {
		from, to = append(from, n.From...), append(to, n.To...)
	}
	inside := func(path, dir string) bool {
		rel, err := filepath.Rel(dir, path)
		return err == nil && filepath.IsLocal(rel)
	}
	for i, dir := range from {
		if slices.Contains(from[:i], dir) {
			return refuse("pass each directory once; on separate machines, use --write-report and --reports",
				"%s is given twice", dir)
		}
		if k := slices.IndexFunc(to, func(path string) bool { return inside(path, dir) }); k >= 0 {
			return refuse("a directory outside it",
				"%s is inside the Kafka directory %s and would prevent Kafka from starting", to[k], dir)
		}
	}
	for i, dir := range to {
		for _, other := range to[:i] {
			if inside(dir, other) || inside(other, dir) {
				return refuse("separate directories", "the new directories %s and %s overlap", other, dir)
			}
		}
	}
	return nil
}

// add checks the targets of a local node and makes it one of Local, unless it is a dedicated controller.
func (c *Cluster) add(a *Adoption) error {
	if !a.isBroker() {
		return nil
	}
	if err := a.lookAtTargets(); err != nil {
		return err
	}
	a.count()
	a.Moved, c.Left, c.Local = c.Moved, append(c.Left, a.strays()...), append(c.Local, a)
	return nil
}

// Topics returns what the local nodes have of each topic.
func (c *Cluster) Topics() []Topic {
	var all []*part
	for _, a := range c.Local {
		all = append(all, a.parts...)
	}
	return topicsOf(all)
}

// Carry fills the new directories of the local nodes that LookAll has found. See Adoption.Carry.
func (c *Cluster) Carry(ctx context.Context) error {
	for _, a := range c.Local {
		if err := a.Carry(ctx); err != nil {
			return fmt.Errorf("node %d: %w", a.Node, err)
		}
	}
	return nil
}

// Close unlocks Kafka's directories.
func (c *Cluster) Close() (err error) {
	for _, a := range c.opened {
		err = errors.Join(err, a.Close())
	}
	return err
}
