package migration

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/scramusers"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// A broker's SASL_SSL listener is this far above its plaintext one.
const securePorts = 20

var (
	kafkaPort   = testkit.ProcessPorts(securePorts + 6)
	troupePort  = testkit.ProcessPorts(securePorts + 9)
	connectAddr = testkit.ProcessAddress()
)

// briefly are options for a JVM that does not run long.
var briefly = []string{"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j2.level=WARN"}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// cluster is brokers with a super user's client on their plaintext listeners.
type cluster struct {
	*process.Cluster
	t      testing.TB
	client *kgo.Client
	admin  *kadm.Client
}

func startCluster(t testing.TB, members []process.Subject, settings map[string]string) *cluster {
	t.Helper()
	started, err := process.StartAll(members, t.TempDir(), settings)
	must(t, err)
	c := &cluster{Cluster: started, t: t}
	t.Cleanup(c.kill)
	c.client = c.newClient()
	c.admin = kadm.NewClient(c.client)
	testkit.Eventually(t, func() error {
		if brokers, err := c.admin.ListBrokers(t.Context()); len(brokers) < len(members) {
			return errors.Join(err, errors.New("brokers are missing"))
		}
		return nil
	})
	return c
}

func (c *cluster) kill() {
	for i, b := range c.Brokers {
		if b != nil {
			c.Kill(i)
			if c.t.Failed() {
				c.t.Logf("the log of %s ends:\n%s", b.Name, b.Tail())
			}
		}
	}
}

func (c *cluster) newClient(options ...kgo.Opt) *kgo.Client {
	defaults := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.MetadataMinAge(100 * time.Millisecond)}
	cl, err := kgo.NewClient(append(defaults, options...)...)
	must(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

func (c *cluster) createTopics(partitions int32, names ...string) {
	c.t.Helper()
	created, err := c.admin.CreateTopics(c.t.Context(), partitions, int16(len(c.Brokers)), nil, names...)
	must(c.t, err, created.Error())
}

// moveLeaders gives every partition of a topic another leader, as the balancer may do at any time.
func (c *cluster) moveLeaders(topic string) {
	c.t.Helper()
	before, err := c.admin.ListTopics(c.t.Context(), topic)
	must(c.t, err, before.Error())
	var reordered kadm.AlterPartitionAssignmentsReq
	for _, p := range before[topic].Partitions {
		next := slices.Index(p.Replicas, p.Leader) + 1
		reordered.Assign(topic, p.Partition, slices.Concat(p.Replicas[next:], p.Replicas[:next]))
	}
	assigned, err := c.admin.AlterPartitionAssignments(c.t.Context(), reordered)
	must(c.t, err, assigned.Error())
	testkit.Eventually(c.t, func() error {
		if _, err := c.admin.ElectLeaders(c.t.Context(), kadm.ElectPreferredReplica, before.TopicsSet()); err != nil {
			return err
		}
		after, err := c.admin.ListTopics(c.t.Context(), topic)
		if err = errors.Join(err, after.Error()); err != nil {
			return err
		}
		for n, p := range before[topic].Partitions {
			if after[topic].Partitions[n].Leader == p.Leader {
				return fmt.Errorf("broker %d still leads %s-%d", p.Leader, topic, n)
			}
		}
		return nil
	})
}

func secureAddr(plain string) string {
	var port int
	_, _ = fmt.Sscanf(plain, "127.0.0.1:%d", &port) // the tests' own addresses
	return fmt.Sprint("127.0.0.1:", port+securePorts)
}

func (c *cluster) secureAddrs() string {
	var out []string
	for _, plain := range c.Addrs() {
		out = append(out, secureAddr(plain))
	}
	return strings.Join(out, ",")
}

// security is the certificates of both clusters. A user's password is its name.
type security struct {
	t                    testing.TB
	ca                   *ssltest.Certificate
	keystore, truststore string
}

func newSecurity(t testing.TB) security {
	ca := ssltest.Authority(t, "ca")
	return security{t, ca, ca.Sign(t, "broker").Keystore(t), ca.Truststore(t)}
}

// settings are those of a broker with the given listeners, and one for SASL_SSL.
func (s security) settings(addr, otherListeners string) map[string]string {
	listeners := "PLAINTEXT://" + addr + ",SASL_SSL://" + secureAddr(addr)
	return map[string]string{
		"listeners": listeners + otherListeners, "advertised.listeners": listeners,
		"sasl.enabled.mechanisms": "SCRAM-SHA-256", "ssl.keystore.type": "PEM", "ssl.keystore.location": s.keystore,
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":           "User:ANONYMOUS;User:operator", "group.initial.rebalance.delay.ms": "0",
		"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3", "min.insync.replicas": "2",
		"default.replication.factor": "3", "auto.create.topics.enable": "false",
	}
}

func (s security) startKafka(jars string) *cluster {
	members := process.KafkaMembers(jars, 3, kafkaPort, briefly...)
	for i, m := range members {
		settings := s.settings(m.Addr, fmt.Sprint(",CONTROLLER://127.0.0.1:", kafkaPort+2*i+1))
		maps.Copy(settings, map[string]string{
			"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL",

			"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": scramModule + ";",
			"share.coordinator.state.topic.num.partitions":          "3",
			"log.cleaner.dedupe.buffer.size":                        "2097152",
			"controlled.shutdown.enable":                            fmt.Sprint(i > 0), // the last has no quorum
		})
		members[i] = m.With(settings)
	}
	return startCluster(s.t, members, nil)
}

func (s security) startTroupe(binary string) *cluster {
	members := process.Members(binary, 3, troupePort)
	for i, m := range members {
		members[i] = m.With(s.settings(m.Addr, ""))
	}
	return startCluster(s.t, members, map[string]string{"peer.secret": "the secret of the target cluster's nodes"})
}

const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"

// properties returns the file of a user's client.
func (s security) properties(user string) string {
	return ssltest.File(s.t, fmt.Sprintf("security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n"+
		"ssl.truststore.type=PEM\nssl.truststore.location=%s\nsasl.jaas.config=%s username=%q password=%[3]q;\n",
		s.truststore, scramModule, user))
}

func (s security) client(c *cluster, user string) *kgo.Client {
	return c.newClient(kgo.SeedBrokers(strings.Split(c.secureAddrs(), ",")...),
		kgo.DialTLSConfig(&tls.Config{RootCAs: ssltest.Pool(s.ca)}),
		kgo.SASL(scram.Auth{User: user, Pass: user}.AsSha256Mechanism()))
}

// checkPermissions fails unless the user app authenticates, and may read every topic but secrets, and
// the user guest may not list users.
func (s security) checkPermissions(c *cluster) {
	s.t.Helper()
	admin := kadm.NewClient(s.client(c, "app"))
	testkit.Eventually(s.t, func() error {
		topics, err := admin.ListTopics(s.t.Context())
		if err == nil && (topics.Has("secrets") || !topics.Has("orders")) {
			err = fmt.Errorf("the user app sees the topics %v", topics.Names())
		}
		return err
	})
	_, err := scramusers.List(s.t.Context(), s.client(c, "guest"))
	if !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		s.t.Fatalf("listing users without a permission: %v", err)
	}
}

func (c *cluster) createUsers(names ...string) {
	c.t.Helper()
	var users []kadm.UpsertSCRAM
	for _, name := range names {
		users = append(users,
			kadm.UpsertSCRAM{User: name, Password: name, Mechanism: kadm.ScramSha256, Iterations: 4096})
	}
	altered, err := c.admin.AlterUserSCRAMs(c.t.Context(), nil, users)
	must(c.t, err, altered.Error())
}

// grant gives the user app what applications need, and the user migration only what docs/migration.md lists.
func (c *cluster) grant() {
	allow := func(user string, operations ...kadm.ACLOperation) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:" + user).Operations(operations...)
	}
	for _, b := range []*kadm.ACLBuilder{
		allow("app", kadm.OpAll).Topics("*").Groups("*").TransactionalIDs("*"),
		allow("app", kadm.OpDescribe, kadm.OpDescribeConfigs).Clusters(),
		kadm.NewACLs().Deny("User:app").Operations(kadm.OpAll).Topics("secrets"),
		allow("migration", kadm.OpDescribe, kadm.OpDescribeConfigs, kadm.OpClusterAction).Clusters(),
		allow("migration", kadm.OpRead, kadm.OpDescribeConfigs).Topics("*").Groups("*"),
		allow("migration", kadm.OpWrite, kadm.OpCreate, kadm.OpAlter, kadm.OpAlterConfigs).Topics("*"),
		allow("migration", kadm.OpDescribe).TransactionalIDs("*"),
	} {
		created, err := c.admin.CreateACLs(c.t.Context(), b.ResourcePatternType(kadm.ACLPatternLiteral))
		must(c.t, err)
		for _, one := range created {
			must(c.t, one.Err)
		}
	}
}

func (c *cluster) setForGroup(group, key, value string) {
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	resp, err := req.RequestWith(c.t.Context(), c.client)
	must(c.t, err)
	must(c.t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}

// read returns the committed values of a topic by key, in order.
func (c *cluster) read(topic string) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 30*time.Second)
	defer cancel()
	ends, err := c.admin.ListCommittedOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	left, out := ends[topic], map[string][]string{}
	maps.DeleteFunc(left, func(_ int32, end kadm.ListedOffset) bool { return end.Offset == 0 })
	cl := c.newClient(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer cl.Close()
	for len(left) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading %s: %w", topic, err)
		}
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				out[string(r.Key)] = append(out[string(r.Key)], string(r.Value))
			}
			if r.Offset+1 >= left[r.Partition].Offset {
				delete(left, r.Partition)
			}
		}
	}
	return out, nil
}
