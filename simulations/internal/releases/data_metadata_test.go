package releases

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// metadata is a fixture that verify only reads, so that it can also wait for the stored change to take effect.
func metadata(level int, store, verify func(*deployment)) fixture {
	return fixture{level: level, verify: verify, store: func(d *deployment) {
		store(d)
		verify(d)
	}}
}

var configs = metadata(1, func(d *deployment) {
	d.createTopic("configured -p 1 -c retention.ms=123456789")
	change := []kadm.AlterConfig{{Name: "log.retention.bytes", Value: new("987654321")}}
	if _, err := d.admin.AlterBrokerConfigs(d.ctx, change); err != nil {
		d.t.Fatal(err)
	}
}, func(d *deployment) {
	want := []string{
		"retention.bytes=987654321 DYNAMIC_DEFAULT_BROKER_CONFIG", "retention.ms=123456789 DYNAMIC_TOPIC_CONFIG",
	}
	d.await("dynamic configs", want, func() (any, error) {
		topics, err := d.admin.DescribeTopicConfigs(d.ctx, "configured")
		var got []string
		for _, topic := range topics {
			for _, c := range topic.Configs {
				if strings.HasPrefix(c.Key, "retention.") {
					got = append(got, fmt.Sprintf("%s=%s %s", c.Key, c.MaybeValue(), c.Source))
				}
			}
		}
		slices.Sort(got)
		return got, err
	})
})

var alice = scram.Auth{User: "alice", Pass: "right"}

func (d *deployment) clientOf(auth scram.Auth) *kgo.Client {
	return d.client(kgo.SeedBrokers(d.addr(saslPort)), kgo.SASL(auth.AsSha256Mechanism()))
}

func (d *deployment) awaitAuthentication(right scram.Auth) {
	wrong := right
	wrong.Pass = "wrong"
	d.await("only the right password of "+right.User+" is accepted", true, func() (any, error) {
		return d.clientOf(wrong).Ping(d.ctx) != nil, d.clientOf(right).Ping(d.ctx)
	})
}

var users = metadata(1, func(d *deployment) {
	_, err := d.admin.AlterUserSCRAMs(d.ctx, nil, []kadm.UpsertSCRAM{
		{User: alice.User, Password: alice.Pass, Mechanism: kadm.ScramSha256, Iterations: 4096},
	})
	check(d.t, err)
}, func(d *deployment) {
	d.awaitAuthentication(alice)
})

var tokens = metadata(2, func(d *deployment) {
	d.await("a token", nil, func() (any, error) { // another broker may not know the user yet
		token, err := kadm.NewClient(d.clientOf(alice)).CreateDelegationToken(d.ctx, kadm.CreateDelegationToken{})
		d.stored.TokenID, d.stored.TokenHMAC = token.TokenID, token.HMAC
		return nil, err
	})
}, func(d *deployment) {
	password := base64.StdEncoding.EncodeToString(d.stored.TokenHMAC)
	d.awaitAuthentication(scram.Auth{User: d.stored.TokenID, Pass: password, IsToken: true})
})

var acls = metadata(2, func(d *deployment) {
	run(d.t, d.cli("acl allow alice read topic:orders-*"))
	run(d.t, d.cli("acl deny bob describe group:billing --host 127.0.0.2"))
}, func(d *deployment) {
	want := []string{
		"{User:alice * TOPIC orders- PREFIXED READ ALLOW}", "{User:bob 127.0.0.2 GROUP billing LITERAL DESCRIBE DENY}",
	}
	filter := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny).
		Allow().AllowHosts().Deny().DenyHosts()
	d.await("ACLs", want, func() (any, error) {
		results, err := d.admin.DescribeACLs(d.ctx, filter)
		var got []string
		for _, result := range results {
			for _, acl := range result.Described {
				got = append(got, fmt.Sprint(acl))
			}
		}
		slices.Sort(got)
		return got, err
	})
})

var quotas = metadata(2, func(d *deployment) {
	_, err := d.admin.AlterClientQuotas(d.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("bob")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 12345}},
	}})
	check(d.t, err)
}, func(d *deployment) {
	want := kadm.DescribedClientQuotas{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("bob")}},
		Values: kadm.ClientQuotaValues{{Key: "producer_byte_rate", Value: 12345}},
	}}
	d.await("quotas", want, func() (any, error) { return d.admin.DescribeClientQuotas(d.ctx, false, nil) })
})

var pins = metadata(3, func(d *deployment) {
	d.createTopic("pinned -p 2")
	run(d.t, d.cli("topic reassign pinned -p 1 --pin"))
}, func(d *deployment) {
	type partition struct {
		Topic     string
		Partition int
	}
	d.await("pinned partitions", []partition{{"pinned", 1}}, func() (any, error) {
		return decode[[]partition](d.t, run(d.t, d.cli("topic reassign --unpin --dry-run -o json"))), nil
	})
})

var maintenance = metadata(3, func(d *deployment) {
	if d.nodes > 1 { // a single broker has no other to take over
		run(d.t, d.cli("cluster maintenance 3"))
	}
}, func(d *deployment) {
	type node struct{ Maintenance bool }
	want := []node{{false}, {false}, {true}}
	d.await("brokers in maintenance", want[:d.nodes], func() (any, error) {
		return decode[[]node](d.t, run(d.t, d.cli("cluster nodes -o json"))), nil
	})
})
