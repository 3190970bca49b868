package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-broker/troupe/simulations/internal/faultydisk"
	"github.com/troupe-broker/troupe/simulations/internal/wire"
	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	kafkaPort, peerPort, registryPort, workerPort = 9092, 9095, 8081, 8083
	metricsAddress                                = "127.0.0.1:9644"
	diskBytes                                     = 768 << 20
)

// cluster is production, the standby, a branch or the target of a migration.
type cluster struct {
	w    *world
	name string // also of its profile and its settings file
	// binary is the release of the operator's command, and of the nodes that start from now on.
	binary string
	// old says that the binary is the last release, which lacks some settings, commands and native clients.
	old      bool
	hosts    []int // on which it can have nodes
	settings map[string]string
	nodes    []*node
	lastID   int
	shared   atomic.Pointer[view]
}

// view is what other goroutines know of a cluster. It is immutable.
type view struct {
	binary, worker string
	nodes          []node
}

func (c *cluster) view() *view { return c.shared.Load() }

func (c *cluster) publish() {
	v := &view{binary: c.binary}
	for _, n := range c.nodes {
		v.nodes = append(v.nodes, *n)
		v.worker = fmt.Sprintf("https://admin:%s@%s", c.w.planted.get("admin"), c.w.site.address(n.host, workerPort))
	}
	c.shared.Store(v)
}

type node struct {
	id, host int
	name     string
	dir      string // relative to the run's directory
	disk     *faultydisk.Disk
	// twoDisks says that the metadata log is in memory, apart from the disk that can fail.
	twoDisks bool
	process  *daemon
	starts   int
}

func (n *node) dataDir() string { return n.dir + "/disk/troupe" }

func (n *node) metadataDir() string {
	if n.twoDisks {
		return n.dir + "/metadata"
	}
	return n.dataDir()
}

func (w *world) newCluster(name, binary string, hosts ...int) *cluster {
	c := &cluster{w: w, name: name, hosts: hosts}
	c.use(binary)
	return c
}

// use changes the release.
func (c *cluster) use(binary string) {
	c.binary = binary
	c.publish()
	c.old = !strings.Contains(c.query("config docs demotion").stdout, "auto.demotion.enable")
}

// addresses returns those of all its hosts, so that a client's list of bootstrap servers stays valid.
func (c *cluster) addresses(port int) (addresses []string) {
	for _, host := range c.hosts {
		addresses = append(addresses, c.w.site.address(host, port))
	}
	return addresses
}

// configure changes the file that all nodes share. An empty value removes a setting.
func (c *cluster) configure(changes map[string]string) {
	maps.Copy(c.settings, changes)
	maps.DeleteFunc(c.settings, func(_, value string) bool { return value == "" })
	c.w.write(c.name+".properties", strings.Join(process.Properties(c.settings), "\n")+"\n")
}

// saveProfile gives the operator the addresses of the present nodes.
func (c *cluster) saveProfile() {
	c.publish()
	var brokers []string
	for _, n := range c.nodes {
		brokers = append(brokers, c.w.site.address(n.host, kafkaPort))
	}
	c.troupe("profile create %s --force -b %s --tls-ca secure/ca.pem --user admin --password-file admin.password "+
		"-X schema.registry.url=%s -X basic.auth.credentials.source=SASL_INHERIT",
		c.name, strings.Join(brokers, ","), c.registry())
}

func (c *cluster) registry() string {
	return "https://" + c.w.site.address(c.nodes[0].host, registryPort)
}

// addNode prepares a node with a new ID, on a free host.
func (c *cluster) addNode() *node {
	free := slices.DeleteFunc(slices.Clone(c.hosts), func(host int) bool {
		return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.host == host })
	})
	c.lastID++
	n := &node{id: c.lastID, host: pick(c.w, free...), twoDisks: c.lastID%2 == 1}
	n.name = fmt.Sprintf("%s-%d", c.name, n.id)
	n.dir = "data/" + n.name
	c.mountDisk(n)
	if n.twoDisks {
		c.w.must(wire.Volume(c.w.path(n.metadataDir()), diskBytes))
	}
	c.w.shell("cp -r secure %s/", n.metadataDir())
	c.nodes = append(c.nodes, n)
	return n
}

func (c *cluster) mountDisk(n *node) {
	var err error
	n.disk, err = faultydisk.Mount(c.w.path(n.dir, "disk"), diskBytes)
	c.w.must(err)
	c.w.shell("mkdir -p %s", n.dataDir())
}

// discard throws away the disks of a node that has stopped.
func (c *cluster) discard(n *node) {
	c.nodes = slices.DeleteFunc(c.nodes, func(other *node) bool { return other == n })
	c.publish()
	c.w.must(n.disk.Close())
	if n.twoDisks {
		c.w.must(wire.Unmount(c.w.path(n.metadataDir())))
	}
	c.w.shell("rm -r %s", n.dir)
}

// destroy kills all nodes at once, and discards them.
func (c *cluster) destroy() {
	c.killAll()
	for len(c.nodes) > 0 {
		c.discard(c.nodes[0])
	}
}

func (c *cluster) killAll() {
	var kills []func()
	for _, n := range c.nodes {
		kills = append(kills, n.process.kill)
	}
	together(kills...)
}

// start runs a node with a command such as "start". Of two neighbouring IDs, one has GOMAXPROCS=16.
func (c *cluster) start(n *node, command string) {
	address := c.w.site.Hosts[n.host].Addr
	own := map[string]string{
		"node.id":                           fmt.Sprint(n.id),
		"log.dirs":                          c.w.path(n.dataDir()),
		"metadata.log.dir":                  c.w.path(n.metadataDir()),
		"listeners":                         "SASL_SSL://" + c.w.site.address(n.host, kafkaPort),
		"peer.listeners":                    c.w.site.address(n.host, peerPort),
		"connect.rest.advertised.host.name": address.String(),
	}
	if c.settings["connect.enable"] == "" {
		delete(own, "connect.rest.advertised.host.name")
	}
	line := fmt.Sprintf("%s --secure --config %s.properties --set %s", command, c.name,
		strings.Join(process.Properties(own), " --set "))
	processors := []string{"GOMAXPROCS=2", "GOMAXPROCS=16"}[(uint64(n.id)+c.w.seed)%2]
	n.process = c.background(n.name, n.host, []string{processors}, line)
	n.starts++
	c.publish()
}

// bootstrap starts a new cluster with a command such as "start", and waits until its Kafka listeners respond.
func (c *cluster) bootstrap(size int, command string) {
	for range size {
		c.addNode()
	}
	for _, n := range c.nodes {
		c.start(n, fmt.Sprintf("%s --bootstrap-expect %d", command, size))
	}
	c.saveProfile()
	c.w.await(commands, c.name+" does not serve", func() error {
		for _, n := range c.nodes {
			n.process.mustRun()
		}
		return c.query("cluster info --timeout 1s").err()
	})
}

// roll restarts the nodes one at a time.
func (c *cluster) roll(await func()) {
	for _, i := range c.w.rng.Perm(len(c.nodes)) {
		c.nodes[i].process.stop()
		c.start(c.nodes[i], "start")
		await()
		c.w.settleIfDue()
	}
}
