package demo

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// account is the SCRAM user of an application. It may write only to its topics, and its name is its client ID.
type account struct {
	name          string
	topics        []string
	transactional bool // its name is also its transactional ID
	bytesPerSec   float64
}

var (
	checkoutAccount = account{"checkout", []string{ordersTopic, paymentsTopic}, true, 1 << 20}
	fleetAccount    = account{"fleet-gateway", []string{positionsTopic}, false, 256 << 10}
)

// login creates the user with a random password, and returns the options for its clients once every node knows it.
func (u account) login(ctx context.Context, c *cluster) ([]kgo.Opt, error) {
	password := rand.Text()
	options := []kgo.Opt{
		kgo.SeedBrokers(c.ports.saslBrokers()...),
		kgo.SASL(scram.Auth{User: u.name, Pass: password}.AsSha256Mechanism()),
	}
	if err := retryStep(ctx, func() error { return u.create(ctx, kadm.NewClient(c.client), password) }); err != nil {
		return nil, fmt.Errorf("creating the user %s: %w", u.name, err)
	}
	client, err := newClient(ctx, c.ports, u.name, options...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for _, broker := range client.SeedBrokers() {
		if _, err := retry(ctx, func() (kmsg.Response, error) {
			return broker.Request(ctx, kmsg.NewPtrApiVersionsRequest())
		}); err != nil {
			return nil, fmt.Errorf("authenticating as %s: %w", u.name, err)
		}
	}
	return options, nil
}

// create adds the credentials last, so that a node that accepts them has the ACLs too.
func (u account) create(ctx context.Context, admin *kadm.Client, password string) error {
	acls := kadm.NewACLs().Allow("User:" + u.name).Topics(u.topics...).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite)
	if u.transactional {
		acls.TransactionalIDs(u.name)
	}
	created, err := admin.CreateACLs(ctx, acls)
	for _, acl := range created {
		err = cmp.Or(err, acl.Err)
	}
	if err != nil {
		return err
	}
	quotas, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &u.name}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: u.bytesPerSec}},
	}})
	for _, quota := range quotas {
		err = cmp.Or(err, quota.Err)
	}
	if err != nil {
		return err
	}
	altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: u.name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password},
	})
	return cmp.Or(err, altered.Error())
}
