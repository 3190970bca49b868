package native_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/troupe-broker/troupe/transport/peer"
)

// forward maps a port to another. With kafkaOnly it hangs up at the native preface, as Apache Kafka does.
func forward(t *testing.T, from, to string, kafkaOnly bool) string {
	port := noError(net.Listen("tcp", from))
	t.Cleanup(func() { _ = port.Close() })
	serve := func(in net.Conn) {
		defer func() { _ = in.Close() }()
		out, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		defer func() { _ = out.Close() }()
		go func() { _, _ = io.Copy(in, out) }()
		for b := make([]byte, 4096); ; {
			n, err := in.Read(b)
			if err != nil || kafkaOnly && peer.BeginsPreface(b[:n]) {
				return
			}
			_, _ = out.Write(b[:n])
		}
	}
	go func() {
		for in, err := port.Accept(); err == nil; in, err = port.Accept() {
			go serve(in)
		}
	}()
	return from
}

func TestAPermanentErrorFailsConnectWithItsCause(t *testing.T) {
	s := newSecured(t)
	web := testkit.Address(t)
	off := troupetest.Start(t, troupetest.Set("native.clients.enable", "false"), troupetest.Set("http.listener", web))
	alice, failed, noToken := password("alice", "secret"), protocol.SaslAuthenticationFailed, errors.New("no token")
	broken := oauth.Oauth(func(context.Context) (oauth.Auth, error) { return oauth.Auth{}, noToken })
	old := func(address string) string { return forward(t, testkit.Address(t), address, true) }
	for i, c := range []struct {
		config native.Config
		text   string
		is     error
	}{
		{at(s.sasl, password("alice", "wrong"), nil), "invalid credentials", failed},
		{at(s.sasl, s.token("alice", -time.Hour).AsMechanism(), nil), "expired", failed},
		{at(s.sasl, broken, nil), "credentials", noToken},
		{at(s.sasl, scram.Auth{}.AsSha512Mechanism(), nil), "SCRAM-SHA-256", protocol.UnsupportedSaslMechanism},
		{at(s.sasl, nil, nil), "requires SASL", failed},
		{at(s.secure, nil, s.tls("alice")), "requires SASL", failed},
		{at(s.open, alice, nil), "does not use SASL", protocol.IllegalSaslState},
		{at(s.secure, alice, &tls.Config{}), "x509", nil},
		{at(s.mtls, nil, s.tls()), "client certificate", nil},
		{at(s.mtls, nil, nil), "set Config.TLS", nil},
		{at(s.secure, alice, nil), "set Config.TLS", nil},
		{at(s.sasl, alice, s.tls()), "does not use TLS", nil},
		{at(off.Peers()[0], nil, s.tls()), "does not use TLS", nil},
		{at(off.Bootstrap()[0], nil, nil), "native.clients.enable", protocol.UnsupportedVersion},
		{at(web, nil, nil), "not a listener of troupe", nil},
		{at(old(s.open), nil, nil), "Apache Kafka", protocol.UnsupportedVersion},
		{at(old(s.sasl), alice, nil), "Apache Kafka", protocol.UnsupportedVersion},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		_, err := native.Connect(ctx, c.config)
		if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), c.text) ||
			c.is != nil && !errors.Is(err, c.is) {
			t.Errorf("case %d: got %v, want %q and %v", i, err, c.text, c.is)
		}
		cancel()
	}
	oneWrong := at(off.Bootstrap()[0], nil, nil)
	oneWrong.Addresses = append(oneWrong.Addresses, s.open)
	joined(t, s.cluster, oneWrong)
}

func TestAConnectionLimitOfTheListenerAppliesAndIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := troupetest.Start(t, troupetest.InMemory(), troupetest.Set("max.connections.per.ip", "2"))
		c := at(cluster.Bootstrap()[0], nil, nil)
		c.Env = cluster.Env()
		first := joined(t, cluster, c)
		testkit.Until(t, "both lanes are up", func() bool { return first.fetch().Code == protocol.UnknownTopicID })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := native.Connect(ctx, c); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		_ = first.client.Close(t.Context())
		joined(t, cluster, c)
	})
}

// The default logger is global, so this test is not parallel.
func TestTheAdvertisedAddressIsUsedAndWarnedOfByDefault(t *testing.T) {
	mapped := testkit.Address(t)
	cluster := troupetest.Start(t, troupetest.Set("advertised.listeners", "PLAINTEXT://"+mapped))
	cluster.CreateTopic("t", 1)
	open := sync.OnceFunc(func() { forward(t, mapped, cluster.Bootstrap()[0], false) })
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(listener{"broker 1, advertised at " + mapped, open}, nil)))
	a := joined(t, cluster, native.Config{Addresses: cluster.Bootstrap()})
	testkit.Until(t, "a record is written", func() bool { return a.write() == protocol.None })
}

func TestOneBootstrapAddressLeadsToAllBrokersAndAnOutageIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := troupetest.Start(t, troupetest.InMemory(), troupetest.Nodes(3))
		cluster.CreateTopic("t", 6)
		events, warned := make(chan error, 100), make(chan struct{}, 100)
		log := listener{"broker 1, advertised at", func() { warned <- struct{}{} }}
		a := joined(t, cluster, native.Config{
			Addresses: cluster.Bootstrap()[:1], OnConnection: func(lost error) { events <- lost },
			Logger: slog.New(slog.NewTextHandler(log, nil)),
		})
		sys, routes, r := a.client.System(), a.client.Routes(), newReader()
		members := []actors.PID{spawn(t, sys, actors.Spec{New: func() actors.Actor { return r }})}
		spawn(t, sys, client.Consume(client.Consumption{
			Routes: routes, Group: "g", Topics: []string{"t"}, Members: members,
		}))
		producer := spawn(t, sys, client.Produce(client.Production{Routes: routes}))
		produce(a.ctx, t, sys, producer, 0, 100)
		r.await(a.ctx, t, 100)
		cluster.Stop(1)
		produce(a.ctx, t, sys, producer, 100, 100)
		r.await(a.ctx, t, 200)
		<-warned
		if len(events)+len(warned) > 0 {
			t.Fatalf("one broker is down: %d events, %d more warnings", len(events), len(warned))
		}
		cluster.Kill(2)
		cluster.Kill(3)
		if err := <-events; !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatal(err)
		}
	})
}

func TestAutoCreationFollowsTheSetting(t *testing.T) {
	for setting, want := range map[string]bool{"true": true, "false": false} {
		cluster := troupetest.Start(t, troupetest.Set("auto.create.topics.enable", setting))
		created := joined(t, cluster, at(cluster.Bootstrap()[0], nil, nil)).router(&protocol.CreateTopics{
			Auto: true, Topics: []protocol.NewTopic{{Name: "a", Partitions: -1, ReplicationFactor: -1}},
		}).(*protocol.TopicsCreated)
		if created.Topics[0].Failed() == want {
			t.Errorf("with %s: %+v", setting, created)
		}
	}
}
