package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

// Labels of the subjects. The first word is the product, which is also the name of its deployment.
const (
	troupeDisk    = "troupe disk"
	troupeOS      = "troupe os"
	baselineDisk  = "baseline disk"
	baselineOS    = "baseline os"
	defaultKafka  = "kafka"
	flushingKafka = "kafka flush.messages=1"
)

// durabilities are the topic settings by which one deployment serves several subjects.
var durabilities = map[string]map[string]string{
	troupeOS:      {"durability": "os"},
	baselineOS:    {"durability": "os"},
	flushingKafka: {"flush.messages": "1"},
}

// suspendable keeps a Kafka cluster from fencing brokers, shrinking ISRs or electing leaders after a suspension.
var suspendable = map[string]string{
	"broker.session.timeout.ms": "3600000", "controller.quorum.fetch.timeout.ms": "3600000",
	"replica.lag.time.max.ms": "3600000", "replica.socket.timeout.ms": "3600000",
}

func productOf(label string) string {
	product, _, _ := strings.Cut(label, " ")
	return product
}

// nodesOf returns the brokers of a product, or nil if the run does not have the product.
func (r *run) nodesOf(product string, nodes int) (out []process.Subject) {
	switch {
	case product == "troupe":
		return troupeNodes(r.binary, nodes, troupePorts, r.overrides)
	case product == "baseline" && r.baseline != "":
		return troupeNodes(r.baseline, nodes, baselinePorts, nil)
	case product == "kafka" && r.jars != "":
		for _, s := range process.KafkaMembers(r.jars, nodes, kafkaPorts, kafkaJVM...) {
			out = append(out, supervised(s, nil))
		}
	}
	return out
}

func troupeNodes(binary string, nodes, port int, overrides map[string]string) []process.Subject {
	out := []process.Subject{process.Troupe(binary, loopback(port), loopback(port+2))}
	if nodes > 1 {
		out = process.Members(binary, nodes, port)
	}
	for i, s := range out {
		out[i] = supervised(s, overrides)
	}
	return out
}

// supervised applies settings that take precedence over a row's, and ends the process with this one: a suspended JVM
// would otherwise outlive an interrupted run.
func supervised(s process.Subject, overrides map[string]string) process.Subject {
	command := s.Command
	s.Command = func(dir string, settings map[string]string) (*exec.Cmd, error) {
		cmd, err := command(dir, merged(settings, overrides))
		if err == nil {
			cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		}
		return cmd, err
	}
	return s
}

// merged combines settings; later ones take precedence.
func merged(all ...map[string]string) map[string]string {
	out := map[string]string{}
	for _, settings := range all {
		maps.Copy(out, settings)
	}
	return out
}

// deployment is a running broker or cluster that takes turns with others. Between its turns, Kafka is suspended with
// SIGSTOP, because idle JVMs keep compiling and polling. troupe is left running.
type deployment struct {
	brokers []*process.Broker
	dir     string
	jvm     bool
	topics  int // created so far
}

func deploy(nodes []process.Subject, dir string, settings map[string]string) (*deployment, error) {
	d := &deployment{dir: dir, jvm: nodes[0].Name == "kafka"}
	settings = merged(map[string]string{"min.insync.replicas": fmt.Sprint(min(len(nodes), 2))}, settings)
	if d.jvm {
		settings = merged(suspendable, settings)
	}
	if err := os.RemoveAll(dir); err != nil { // left in -work by an interrupted run
		return nil, err
	}
	cluster, err := process.StartAll(nodes, dir, settings)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	d.brokers = cluster.Brokers
	d.suspend()
	return d, nil
}

func (d *deployment) close() {
	for _, b := range d.brokers {
		b.Kill()
	}
	_ = os.RemoveAll(d.dir)
	unix.Sync()
}

func (d *deployment) suspend() {
	if d.jvm {
		for _, b := range d.brokers {
			b.Halt()
		}
	}
}

// during runs work with an admin connection, and leaves no dirty pages or background work to the next turn.
func (d *deployment) during(work func(admin *client) error) error {
	for _, b := range d.brokers {
		b.GoOn()
	}
	defer d.settle()
	defer d.suspend()
	admin, err := dial(d.brokers[0].Addr)
	if err != nil {
		return err
	}
	defer admin.Close()
	admin.replicas = int16(len(d.brokers))
	return work(admin)
}

// settle flushes the page cache and waits, for at most settleMax more, until the brokers and the disk are idle.
func (d *deployment) settle() {
	const window, settleMax = 100 * time.Millisecond, 2 * time.Second
	unix.Sync()
	for end := time.Now().Add(settleMax); time.Now().Before(end); {
		cpu, disk := cpuOf(d.brokers), diskBusy()
		time.Sleep(window)
		if cpuOf(d.brokers)-cpu < window/10 && diskBusy()-disk < window/10 {
			return
		}
	}
}

// arena holds the deployments of a comparison, one for each product. Each is started when a subject first needs it.
type arena struct {
	nodes    int
	settings map[string]string
	adapt    func(process.Subject) process.Subject // nil: the nodes stay as they are
	running  map[string]*deployment
}

func newArena(nodes int, settings map[string]string) *arena {
	return &arena{nodes: nodes, settings: settings, running: map[string]*deployment{}}
}

func (a *arena) close() {
	for _, d := range a.running {
		d.close()
	}
	clear(a.running)
}

// contenders returns those of the subjects that the run has and that -subjects selects.
func (r *run) contenders(a *arena, labels ...string) (out []*contender, err error) {
	for _, label := range labels {
		product := productOf(label)
		nodes := r.nodesOf(product, a.nodes)
		if nodes == nil || !r.wants(label) {
			continue
		}
		if a.running[product] == nil {
			if a.adapt != nil {
				for i, s := range nodes {
					nodes[i] = a.adapt(s)
				}
			}
			d, err := deploy(nodes, filepath.Join(r.work, fmt.Sprint(product, "-", a.nodes)), a.settings)
			if err != nil {
				return nil, err
			}
			a.running[product] = d
		}
		out = append(out, &contender{label: label, deployment: a.running[product]})
	}
	return out, nil
}

func (r *run) wants(label string) bool {
	return slices.ContainsFunc(strings.Split(r.only, ","), func(prefix string) bool {
		return strings.HasPrefix(label, prefix)
	})
}

// contender is a subject of one workload: a topic with the subject's durability on a deployment.
type contender struct {
	*deployment
	label string
	topic string
}

func (c *contender) nextTopic() {
	c.topics++
	c.topic = fmt.Sprint("load", c.topics)
}

func (c *contender) createTopic(admin *client, partitions int32, configs map[string]string) error {
	c.nextTopic()
	return admin.readyWith(c.topic, partitions, merged(durabilities[c.label], configs))
}

// turn measures the contender once, and fails if a suspension has disturbed its replication.
func (c *contender) turn(measure func(admin *client) (sample, error)) turn {
	return turn{label: c.label, measure: func() (s sample, err error) {
		err = c.during(func(admin *client) error {
			if s, err = measure(admin); err != nil || !c.jvm {
				return err
			}
			return admin.checkUndisturbed(c.topic)
		})
		return s, err
	}}
}
