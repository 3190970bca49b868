package native_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/native"
)

// application is one of a single node that has the topic t, with a Kafka client beside it.
type application struct {
	*testing.T
	ctx     context.Context
	cluster *troupetest.Cluster
	client  *native.Client
	kafka   *kgo.Client
}

// startWithUsers starts a cluster whose listener has the PLAIN users applications and admin.
func startWithUsers(t *testing.T, options ...troupetest.Option) *troupetest.Cluster {
	const users = `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="p" user_applications="p";`
	return troupetest.Start(t, append(options,
		troupetest.Set("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT"),
		troupetest.Set("sasl.enabled.mechanisms", "PLAIN"), troupetest.Set("sasl.secrets.without.tls", "true"),
		troupetest.Set("listener.name.plaintext.plain.sasl.jaas.config", users))...)
}

var (
	asAdmin         = kgo.SASL(plain.Auth{User: "admin", Pass: "p"}.AsMechanism())
	applicationUser = plain.Auth{User: "applications", Pass: "p"}.AsMechanism()
)

func newApplication(t *testing.T, options ...troupetest.Option) *application {
	a := &application{T: t, cluster: startWithUsers(t, options...)}
	a.cluster.CreateTopic("t", 1)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	kafka, err := kgo.NewClient(kgo.SeedBrokers(a.cluster.Bootstrap()...), asAdmin)
	if err != nil {
		t.Fatal(err)
	}
	a.ctx, a.kafka, a.client = ctx, kafka, connectAs(ctx, t, a.cluster, applicationUser)
	t.Cleanup(func() {
		kafka.Close()
		_ = a.client.Close(ctx)
	})
	return a
}

func (a *application) ask(sys *actors.System, to actors.PID, m actors.Command) any {
	a.Helper()
	reply, err := sys.AskWait(a.ctx, to, m)
	if err != nil {
		a.Fatal(err)
	}
	return reply
}

// router is that of the node.
func (a *application) router(m actors.Command) any {
	return a.ask(a.client.System(), a.client.Routes().Controller(), m)
}

// produce sends 100 KB, once.
func (a *application) produce(sys *actors.System, routes client.Routes) protocol.Code {
	config := client.Production{Routes: routes, RequestTimeout: time.Second, DeliveryTimeout: 6 * time.Second}
	p := spawn(a.T, sys, client.Produce(config))
	defer sys.Stop(p)
	return a.ask(sys, p, &protocol.ProduceRecords{Topic: "t", Records: []protocol.Record{{Value: make([]byte, 100_000)}}}).(*protocol.RecordsProduced).Code
}

func (a *application) fetch() *protocol.RecordsFetched {
	t, _ := a.cluster.Node(1).Client().Topic("t")
	return a.router(&protocol.FetchRecords{Partition: protocol.TopicPartition{Topic: t.ID}, MaxBytes: 1 << 20}).(*protocol.RecordsFetched)
}

func (a *application) quota(op kadm.AlterClientQuotaOp) {
	a.Helper()
	entry := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: kmsg.StringPtr("applications")}}, Ops: []kadm.AlterClientQuotaOp{op}}
	if r, err := kadm.NewClient(a.kafka).AlterClientQuotas(a.ctx, []kadm.AlterClientQuotaEntry{entry}); err != nil || r[0].Err != nil {
		a.Fatal(r, err)
	}
}

// why is what 'troupe why applications' is told.
func (a *application) why() (out string) {
	req := kmsg.NewPtrDescribeClusterRequest()
	api.AskIncidents(req, "applications")
	resp, err := req.RequestWith(a.ctx, a.kafka)
	if err != nil {
		a.Fatal(err)
	}
	all, _ := api.ToldIncidents(resp)
	for _, i := range all {
		out += i.Address + " " + i.What + " " + i.Why + "\n"
	}
	return out
}

// What is used is not forgotten during the test, and one batch is more than a quota gives in that time.
func TestApplicationsAreHeldToTheirQuotas(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.Set("quota.window.size.seconds", "600"))
	produce := func() protocol.Code { return a.produce(a.client.System(), a.client.Routes()) }
	a.quota(kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Value: 1})
	if first, second := produce(), produce(); first != protocol.None || second != protocol.ThrottlingQuotaExceeded {
		t.Errorf("with a byte a second: %s, then %s", first.Name(), second.Name())
	}
	if n := a.cluster.Node(1); a.produce(n.System(), n.Client()) != protocol.None {
		t.Error("an actor of the node is held to it")
	}
	a.quota(kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Remove: true})

	a.quota(kadm.AlterClientQuotaOp{Key: "consumer_byte_rate", Value: 1})
	if first, second := a.fetch(), a.fetch(); first.Failed() || first.Next != 1 || second.Code != protocol.ThrottlingQuotaExceeded {
		t.Errorf("reading a byte a second: up to %d, %s; then %s", first.Next, first.Code.Name(), second.Code.Name())
	}
	a.quota(kadm.AlterClientQuotaOp{Key: "consumer_byte_rate", Remove: true})
	if got := a.fetch(); got.Next != 2 {
		t.Errorf("without a quota: up to %d, %s", got.Next, got.Code.Name())
	}
	a.quota(kadm.AlterClientQuotaOp{Key: "request_percentage", Value: 1e-12})
	a.fetch() // uses up the quota
	if got := a.fetch(); got.Code != protocol.ThrottlingQuotaExceeded {
		t.Errorf("with next to no time: %s", got.Code.Name())
	}
	for _, key := range []string{"producer_byte_rate", "request_percentage", "consumer_byte_rate"} {
		if why := a.why(); !strings.Contains(why, key) {
			t.Errorf("nothing is told of %s: %s", key, why)
		}
	}
}

func TestRulesAboutHostsHoldForApplications(t *testing.T) {
	trail := t.TempDir()
	a := newApplication(t, troupetest.Set("super.users", "User:admin"), troupetest.Set("authorizer.class.name", config.StandardAuthorizer), troupetest.Set("audit.dir", trail))
	for _, step := range []struct {
		rule *kadm.ACLBuilder
		want protocol.Code
	}{
		{kadm.NewACLs().Allow("User:applications").AllowHosts("10.0.0.1"), protocol.TopicAuthorizationFailed},
		{kadm.NewACLs().Allow("User:applications").AllowHosts("127.0.0.1"), protocol.None},
		{kadm.NewACLs().Allow("User:applications").AllowHosts(), protocol.None},
		{kadm.NewACLs().Deny("User:*").DenyHosts("127.0.0.1"), protocol.TopicAuthorizationFailed},
	} {
		rule := step.rule.Topics("t").Groups("g").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
		r, err := kadm.NewClient(a.kafka).CreateACLs(a.ctx, rule)
		if err != nil || r[0].Err != nil {
			t.Fatal(r, err)
		}
		if got := a.fetch(); got.Code != step.want {
			t.Errorf("after %+v: %s", r[0], got.Code.Name())
		}
	}
	if got := a.router(&protocol.FetchOffsets{Member: protocol.Member{GroupID: "g"}, Generation: -1, All: true}).(*protocol.OffsetsFetched); got.Code != protocol.InvalidRequest {
		t.Errorf("the positions in all topics, whatever it may know of them: %s", got.Code.Name())
	}
	if why := a.why(); !strings.Contains(why, "127.0.0.1 FetchRecords no right to READ") {
		t.Errorf("why: %s", why)
	}
	a.cluster.Stop(1)
	text, err := os.ReadFile(filepath.Join(trail, "00000000000000000001.jsonl"))
	if refused := `"request":"FetchRecords","operation":"READ","resource":"TOPIC","names":["t"],"more":0,"allowed":false`; strings.Count(string(text), refused) != 2 {
		t.Errorf("the audit trail: %v\n%s", err, text)
	}
}
