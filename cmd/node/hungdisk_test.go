package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// hangingFS is a directory in which probes and flushes wait while the gate is locked.
type hangingFS struct {
	env.FS
	gate *sync.RWMutex
}

func (h hangingFS) OpenDurable(name string) (env.DurableFile, error) {
	h.gate.RLock()
	defer h.gate.RUnlock()
	return h.FS.OpenDurable(name)
}

func (h hangingFS) Open(name string, write bool) (env.File, error) {
	return h.wrap(h.FS.Open(name, write))
}

func (h hangingFS) Create(name string) (env.File, error) { return h.wrap(h.FS.Create(name)) }

func (h hangingFS) wrap(f env.File, err error) (env.File, error) {
	if err != nil {
		return nil, err
	}
	return hangingFile{f, h.gate}, nil
}

type hangingFile struct {
	env.File
	gate *sync.RWMutex
}

func (h hangingFile) Sync() error {
	h.gate.RLock()
	defer h.gate.RUnlock()
	return h.File.Sync()
}

// startWithHangingDisk starts three nodes, with their metadata apart from their logs. It returns the directory of the
// last node that the setting names, which is the one that can hang.
func startWithHangingDisk(t *testing.T, gate *sync.RWMutex, setting string) (nodes [3]*Node, dir string) {
	peers := []string{testkit.Address(t), testkit.Address(t), testkit.Address(t)}
	var errs [3]error
	var starting sync.WaitGroup
	for i := range nodes {
		dirs := map[string]string{"log.dirs": t.TempDir(), "metadata.log.dir": t.TempDir()}
		dir = dirs[setting]
		c := Config{Version: "test", Settings: settings(t, []protocol.ConfigEntry{
			{Key: "node.id", Value: fmt.Sprint(i + 1)}, {Key: "log.dirs", Value: dirs["log.dirs"]},
			{Key: "metadata.log.dir", Value: dirs["metadata.log.dir"]}, {Key: "http.listener", Value: ""},
			{Key: "listeners", Value: "PLAINTEXT://" + testkit.Address(t)}, {Key: "peer.listeners", Value: peers[i]},
			{Key: "peer.join", Value: strings.Join(peers, ",")}, {Key: "peer.bootstrap.expect", Value: "3"},
			{Key: "broker.stall.timeout.ms", Value: "2000"}, {Key: "auto.demotion.recovery.ms", Value: "500"},
		}...)}
		e := osenv.New()
		e.LookFS = func(path string) (env.FS, error) {
			files, err := osenv.New().LookFS(path)
			if err == nil && i == 2 && path == dirs[setting] {
				files = hangingFS{files, gate}
			}
			return files, err
		}
		starting.Go(func() { nodes[i], errs[i] = Start(t.Context(), e, c) })
	}
	starting.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, n := range nodes {
			_ = n.Kill()
		}
	})
	return nodes, dir
}

func TestHealthNamesAHungDiskAndItsNodeReturnsByItself(t *testing.T) {
	t.Parallel()
	var gate sync.RWMutex
	nodes, dir := startWithHangingDisk(t, &gate, "log.dirs")
	client, err := kgo.NewClient(kgo.SeedBrokers(nodes[0].KafkaAddresses()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 3, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	waiting, err := net.Dial("tcp", nodes[2].KafkaAddresses()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = waiting.Close() }()
	inISRs := func(want int) error {
		topic, _ := nodes[0].images.Load().Topic("t")
		got := 0
		for _, p := range topic.EachPartition {
			if slices.Contains(p.ISR, 3) {
				got++
			}
		}
		return testkit.Expect(got == want, "node 3 is in %d ISRs, want %d", got, want)
	}

	gate.Lock()
	cure := sync.OnceFunc(gate.Unlock)
	defer cure()
	testkit.Eventually(t, func() error { return inISRs(0) })
	testkit.Eventually(t, func() error {
		text := healthText(t, nodes[0])
		named := strings.Contains(text, "fail node 3: I/O in "+dir) && strings.Contains(text, "node 3 is demoted")
		return testkit.Expect(named, "health says:\n%s", text)
	})
	if err := nodes[2].CheckReady(); err == nil || !strings.Contains(err.Error(), dir) {
		t.Errorf("readiness: %v", err)
	}
	testkit.Eventually(t, func() error {
		c, err := admin.Connect(t.Context(), admin.Config{Brokers: nodes[2].KafkaAddresses()})
		if err != nil {
			return err
		}
		defer c.Close()
		return testkit.Expect(c.Seeds()[nodes[2].KafkaAddresses()[0]] == nil, "the admin client keeps the stalled seed")
	})
	_ = waiting.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(waiting); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a client of the stalled node stays connected")
	}

	cure()
	testkit.Eventually(t, func() error { return errors.Join(inISRs(3), nodes[2].CheckReady()) })
}

func healthText(t *testing.T, n *Node) (text string) {
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: n.KafkaAddresses()})
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	report, err := diagnose.Health(t.Context(), c)
	if err != nil {
		return err.Error()
	}
	for _, f := range report.Findings {
		text += f.Status + " " + f.Detail + "\n"
	}
	return text
}

func TestANodeWithAHungMetadataDiskSendsItsClientsAway(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(1)
	c.world.RunFor(2 * time.Second) // all three vote
	sick := c.leader(0)
	refused := func() error {
		conn := api.Conn{Server: sick.node.server}
		return conn.Admit(&api.Row{Key: int16(kmsg.FindCoordinator)})
	}
	sick.Disk.Sickness = sim.Sickness{Hung: true}
	c.until("the node knows that it is outdated", sick.node.images.Outdated)
	resp, closed := c.exchange(sick, &kmsg.MetadataRequest{Version: 7})
	leader := resp.(*kmsg.MetadataResponse).Topics[0].Partitions[0].Leader
	if leader >= 0 || !closed || refused() == nil || sick.node.checkIsolation() == nil {
		t.Errorf("Metadata names leader %d and closes the connection: %v; FindCoordinator: %v; readiness: %v",
			leader, closed, refused(), sick.node.checkIsolation())
	}
	sick.Disk.Heal()
	c.until("the node is current again", func() bool { return sick.node.checkIsolation() == nil && refused() == nil })
}

// franz-go keeps a coordinator that only closes its connections, until it next requests metadata.
func TestFranzGoLeavesACoordinatorWhoseMetadataDiskHangs(t *testing.T) {
	t.Parallel()
	var gate sync.RWMutex
	nodes, _ := startWithHangingDisk(t, &gate, "metadata.log.dir")
	client, err := kgo.NewClient(kgo.SeedBrokers(nodes[0].KafkaAddresses()...), kgo.MetadataMaxAge(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	transactionalID := coordinatedBy(t, 3, kadm.NewClient(client).FindTxnCoordinators)
	group := coordinatedBy(t, 3, kadm.NewClient(client).FindGroupCoordinators)
	initProducerID := func() error {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = &transactionalID, 60_000
		resp, err := req.RequestWith(t.Context(), client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	heartbeat := func() error {
		resp, err := (&kmsg.HeartbeatRequest{Group: group, MemberID: "stranger"}).RequestWith(t.Context(), client)
		if err != nil {
			return err
		}
		code := protocol.Code(resp.ErrorCode)
		return testkit.Expect(code == protocol.UnknownMemberID, "a stranger's heartbeat gets %v", code)
	}
	testkit.Eventually(t, func() error { return errors.Join(initProducerID(), heartbeat()) })

	gate.Lock()
	defer gate.Unlock()
	testkit.Eventually(t, func() error { return testkit.Expect(nodes[2].images.Outdated(), "node 3 is not outdated") })
	testkit.Eventually(t, initProducerID)
	testkit.Eventually(t, heartbeat)
}

type findCoordinators = func(context.Context, ...string) kadm.FindCoordinatorResponses

// coordinatedBy returns a key that the node coordinates.
func coordinatedBy(t *testing.T, node int32, find findCoordinators) string {
	key, tries := "", 0
	testkit.Eventually(t, func() error {
		tries++
		key = fmt.Sprint("key-", tries)
		found := find(t.Context(), key)[key]
		return testkit.Expect(found.Err == nil && found.NodeID == node, "the coordinator of %s: %+v", key, found)
	})
	return key
}

func TestANodeWithAHungMetadataDiskHoldsNoRequestOfAnotherNode(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(1)
	c.world.RunFor(2 * time.Second)
	sick := c.leader(0)
	responded := false
	for _, other := range c.ships {
		if other != sick {
			to := other.node.links.Router(sick.node.id.node, protocol.PartitionsRouter)
			end := sick.node.table.Get(c.at(0)).View().HighWatermark
			await := &protocol.AwaitRecords{Partition: c.at(0), Offset: end}
			await.Deadline = other.node.env.Clock.Mono() + time.Hour
			other.node.system.Ask(to, await, 0, func(any, error) { responded = true })
		}
	}
	sick.Disk.Sickness = sim.Sickness{Hung: true}
	c.world.RunFor(time.Second)
	early := responded
	c.world.RunFor(9 * time.Second)
	if early || !responded {
		t.Errorf("a response after 1 s: %v; after 10 s: %v", early, responded)
	}
}
