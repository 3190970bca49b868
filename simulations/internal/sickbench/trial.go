//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/internal/faultydisk"
	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	nodes, sickNode = 3, 2 // the index of node 3
	partitions      = 6
	firstPort       = 21500
	diskBytes       = 2 << 30
	setupMax        = 3 * time.Minute

	troupeSubject, kafkaSubject, kafkaSyncSubject = "troupe", "Kafka", "Kafka-fsync"
)

// subjectNames: Kafka-fsync has log.flush.interval.messages=1, and so troupe's default durability.
var subjectNames = []string{troupeSubject, kafkaSubject, kafkaSyncSubject}

// groupOf is the Unix group by which nft tells a node's sockets from the others.
func groupOf(node int) uint32 { return 61001 + uint32(node) }

// trial is one event on one new cluster.
type trial struct {
	options
	event    event
	subject  string
	dir      string
	disks    []*faultydisk.Disk
	sickDisk *faultydisk.Disk
	cluster  *process.Cluster
	loads    []*load

	overloadBytes atomic.Int64
}

func runTrial(o options, e event, subject string) error {
	dir, err := os.MkdirTemp("", "sickbench-")
	if err != nil {
		return err
	}
	t := &trial{options: o, event: e, subject: subject, dir: dir}
	err = errors.Join(t.measure(), t.close())
	if err != nil {
		return fmt.Errorf("%s, %s: %w", e.name, subject, err)
	}
	return nil
}

func (t *trial) measure() error {
	ctx, cancel := context.WithTimeout(context.Background(), setupMax)
	defer cancel()
	for _, step := range []func(context.Context) error{t.startCluster, t.startLoads, t.awaitLoads} {
		err := step(ctx)
		if err != nil {
			return err
		}
	}
	time.Sleep(t.warmup)
	p := periods{healthy: time.Now()}
	time.Sleep(t.healthy)
	span := t.sick
	if t.event.long {
		span = t.long
	}
	p.sick, p.end = time.Now(), time.Now().Add(span)
	ctx, cancel = context.WithDeadline(context.Background(), p.end)
	defer cancel()
	err := t.event.play(ctx, t)
	if err != nil {
		return err
	}
	for _, l := range t.loads {
		fmt.Println(l.figures(p).row(t.subject, l.label))
	}
	return t.reportDemotions(span)
}

func (t *trial) startCluster(context.Context) error {
	settings := map[string]string{
		"min.insync.replicas": "2", "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "6",
		"log.retention.bytes": "33554432", "log.segment.bytes": "16777216", "log.retention.check.interval.ms": "500",
	}
	subjects := process.Members(t.binary, nodes, firstPort)
	if t.subject != troupeSubject {
		subjects = process.KafkaMembers(t.jars, nodes, firstPort, "-Xms1g", "-Xmx1g", "-XX:+UseG1GC")
		settings["log.segment.delete.delay.ms"] = "0"
	}
	if t.subject == kafkaSyncSubject {
		settings["log.flush.interval.messages"] = "1"
	}
	for node := range subjects {
		dirs, err := t.mountDisks(node)
		if err != nil {
			return err
		}
		subjects[node] = inGroup(subjects[node].With(map[string]string{"log.dirs": dirs}), groupOf(node))
	}
	cluster, err := process.StartAll(subjects, t.dir, settings)
	t.cluster = cluster
	for _, d := range t.disks {
		d.SetFlushTime(healthyFlush)
	}
	return err
}

// mountDisks returns a node's log.dirs. The last disk that is mounted is the sick one.
func (t *trial) mountDisks(node int) (dirs string, _ error) {
	count := 1
	if node == sickNode && t.event.twoDisks {
		count = 2
	}
	for range count {
		d, err := faultydisk.Mount(filepath.Join(t.dir, fmt.Sprint("disk-", len(t.disks))), diskBytes)
		if err != nil {
			return "", err
		}
		t.disks, t.sickDisk = append(t.disks, d), d
		dirs += "," + d.Path + "/data"
	}
	return dirs[1:], nil
}

func inGroup(s process.Subject, group uint32) process.Subject {
	command := s.Command
	s.Command = func(dir string, settings map[string]string) (*exec.Cmd, error) {
		cmd, err := command(dir, settings)
		if err == nil {
			cmd.SysProcAttr = &syscall.SysProcAttr{
				Credential: &syscall.Credential{Gid: group}, Pdeathsig: syscall.SIGKILL,
			}
		}
		return cmd, err
	}
	return s
}

func (t *trial) admin() (*kadm.Client, error) {
	return kadm.NewOptClient(kgo.SeedBrokers(t.cluster.Addrs()...))
}

// createTopic waits until all nodes have registered.
func (t *trial) createTopic(ctx context.Context, name string) error {
	admin, err := t.admin()
	if err != nil {
		return err
	}
	defer admin.Close()
	for {
		_, err = admin.CreateTopic(ctx, partitions, nodes, nil, name)
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(time.Second)
	}
}

// startLoads gives each client a topic. With two disks, the partitions on the healthy one get a client of their own: a
// client that also waits for the hung disk would delay them itself.
func (t *trial) startLoads(ctx context.Context) error {
	for _, client := range t.clients {
		topic := "to-" + client
		err := t.createTopic(ctx, topic)
		if err != nil {
			return err
		}
		affected, others, err := t.splitPartitions(ctx, topic)
		if err == nil {
			err = t.startLoad(client, client, topic, affected)
		}
		if err == nil && len(others) > 0 {
			err = t.startLoad(client+", other disk", client, topic, others)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// splitPartitions returns the partitions with a replica on the sick disk, and the others.
func (t *trial) splitPartitions(ctx context.Context, topic string) (affected, others []int32, _ error) {
	admin, err := t.admin()
	if err != nil {
		return nil, nil, err
	}
	defer admin.Close()
	for len(affected)+len(others) < partitions {
		time.Sleep(200 * time.Millisecond)
		dirs, err := admin.DescribeBrokerLogDirs(ctx, sickNode+1, nil)
		if err != nil {
			return nil, nil, err
		}
		affected, others = nil, nil
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			switch {
			case p.Topic != topic:
			case filepath.Dir(p.Dir) == t.sickDisk.Path:
				affected = append(affected, p.Partition)
			default:
				others = append(others, p.Partition)
			}
		})
	}
	return affected, others, nil
}

func (t *trial) awaitLoads(ctx context.Context) error {
	for {
		i := slices.IndexFunc(t.loads, func(l *load) bool { return !l.flowing() })
		if i < 0 {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("records do not flow through the client %s", t.loads[i].label)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// reportDemotions fails if a long event has demoted a node.
func (t *trial) reportDemotions(span time.Duration) error {
	if t.subject != troupeSubject || !t.event.long {
		return nil
	}
	count := 0
	for _, b := range t.cluster.Brokers {
		log, err := os.ReadFile(b.Log)
		if err != nil {
			return err
		}
		count += bytes.Count(log, []byte(`"broker demoted"`))
	}
	fmt.Printf("\n%d demotions in %v; %.0f MB/s of overload\n", count, span,
		float64(t.overloadBytes.Load())/1e6/span.Seconds())
	if count > 0 {
		return errors.New("a node was demoted without need")
	}
	return nil
}

func (t *trial) close() (err error) {
	for _, l := range t.loads {
		l.stop()
	}
	for _, d := range t.disks {
		d.Heal()
	}
	for node := 0; t.cluster != nil && node < nodes; node++ {
		t.cluster.Kill(node)
	}
	for _, d := range t.disks {
		err = errors.Join(err, d.Close())
	}
	if err != nil {
		return err
	}
	return errors.Join(t.keepLogs(), os.RemoveAll(t.dir))
}

func (t *trial) keepLogs() error {
	if t.keep == "" {
		return nil
	}
	to := filepath.Join(t.keep, t.event.name+"-"+t.subject)
	return errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(t.dir)))
}
