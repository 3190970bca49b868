package demo

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	nodeCount = 3
	downtime  = 10 * time.Second // until a killed node restarts by itself

	starting = "starting" // until the node is in the ISR of all its partitions
	running  = "running"
	down     = "down"
)

type node struct {
	ID      int32  `json:"id"`
	PID     int    `json:"pid"`
	State   string `json:"state"`
	Leaders int    `json:"leaders"` // partitions that it leads

	kill, restart func() // end the current process and the downtime after it
}

// cluster supervises the node processes.
type cluster struct {
	dir    string
	ports  ports
	client *kgo.Client // its seed brokers are the nodes, in order

	workerPassword string

	mu        sync.Mutex
	nodes     [nodeCount]node
	kills     int
	sourcePID int
}

// supervise runs a node until ctx ends, and restarts it after any kill. It fails if the node exits with an error.
func (c *cluster) supervise(ctx context.Context, id int32) (err error) {
	for ctx.Err() == nil && err == nil {
		err = c.runOnce(ctx, id)
	}
	return err
}

func (c *cluster) runOnce(ctx context.Context, id int32) error {
	cycle, restart := context.WithCancel(ctx)
	defer restart()
	alive, kill := context.WithCancel(cycle)
	defer kill()
	n, path := &c.nodes[id-1], nodePath(c.dir, id)
	cmd, err := startNode(alive, path, nodeSettings(c.dir, c.ports, id))
	if err != nil {
		return fmt.Errorf("starting node %d: %w", id, err)
	}
	c.mu.Lock()
	*n = node{ID: id, PID: cmd.Process.Pid, State: starting, kill: kill, restart: restart}
	c.mu.Unlock()
	var watcher sync.WaitGroup
	watcher.Go(func() { c.watch(alive, id) })
	err = cmd.Wait()
	kill()
	watcher.Wait()
	if cmd.ProcessState.ExitCode() > 0 {
		return nodeFailure(fmt.Sprint("node ", id), path, err)
	}
	c.mu.Lock()
	n.State = down
	c.mu.Unlock()
	sleep.For(cycle, downtime)
	return nil
}

// watch polls one node's metadata. The others could still list a restarted node in the ISRs of its previous process.
func (c *cluster) watch(ctx context.Context, id int32) {
	for interval := 50 * time.Millisecond; sleep.For(ctx, interval); {
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.client.SeedBrokers()[id-1])
		if err != nil {
			continue
		}
		leaders, inSync := map[int32]int{}, len(metadata.Brokers) >= nodeCount
		for _, t := range metadata.Topics {
			for _, p := range t.Partitions {
				leaders[p.Leader]++
				inSync = inSync && slices.Contains(p.ISR, id) == slices.Contains(p.Replicas, id)
			}
		}
		c.mu.Lock()
		if n := &c.nodes[id-1]; n.State == starting && inSync {
			n.State, interval = running, time.Second
		}
		for i := range c.nodes {
			c.nodes[i].Leaders = leaders[c.nodes[i].ID]
		}
		c.mu.Unlock()
	}
}

func (c *cluster) status() (nodes []node, kills int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.nodes[:]), c.kills
}

// live selects the address of a running node, from one address for each node.
func (c *cluster) live(addresses []string) string {
	nodes, _ := c.status()
	return addresses[max(0, slices.IndexFunc(nodes, func(n node) bool { return n.State == running }))]
}

// kill sends SIGKILL to a node, provided that all are running.
func (c *cluster) kill(id int32, dryRun bool) (node, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.nodes[:], unavailable); i >= 0 {
		return node{}, &problem.Error{What: fmt.Sprintf("node %d is %s", i+1, c.nodes[i].State),
			Why: "three nodes tolerate one failure at a time", Next: "wait until it has caught up"}
	}
	n := &c.nodes[id-1]
	if !dryRun {
		n.kill()
		n.State = down
		c.kills++
	}
	return *n, nil
}

// restart ends a node's downtime early. It has no effect on a node that is up.
func (c *cluster) restart(id int32, dryRun bool) (node, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[id-1]
	if n.State == down && !dryRun {
		n.restart()
	}
	return n, nil
}

// awaitRunning returns when all nodes run or ctx ends.
func (c *cluster) awaitRunning(ctx context.Context) error {
	for sleep.For(ctx, 20*time.Millisecond) {
		if nodes, _ := c.status(); !slices.ContainsFunc(nodes, unavailable) {
			return nil
		}
	}
	return fmt.Errorf("waiting for the nodes: %w", ctx.Err())
}

func unavailable(n node) bool { return n.State != running }
