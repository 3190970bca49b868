package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

// door is a listener of every broker where clients have to log in, beside the one where they do not. The zero value is none.
type door struct {
	addrs []string
	votes string // the address of Apache Kafka's controller, where that is the broker
}

// doorSuite is a suite that needs one.
type doorSuite interface{ entry() door }

// saslDoor is one with SCRAM.
func (o *options) saslDoor() (d door) {
	if o.against == "kafka" {
		d.votes = o.loopback(1)
	}
	d.addrs = o.further(0)
	return d
}

// open gives the brokers the settings that open it, by the names of troupe or of Apache Kafka.
func (d door) open(brokers []process.Subject) {
	for i, addr := range d.addrs {
		listeners := "PLAINTEXT://" + brokers[i].Addr + ",SASL_PLAINTEXT://" + addr
		settings := map[string]string{"listeners": listeners, "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512"}
		if d.votes != "" {
			settings["listeners"] = listeners + ",CONTROLLER://" + d.votes
			settings["advertised.listeners"] = listeners
			settings["listener.security.protocol.map"] = "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT"
			for _, mechanism := range []string{"256", "512"} {
				settings["listener.name.sasl_plaintext.scram-sha-"+mechanism+".sasl.jaas.config"] = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
			}
		}
		brokers[i] = brokers[i].With(settings)
	}
}

// admit makes a user that may come in by the door.
func (d door) admit(ctx context.Context, t *target, user, password string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(t.plain...))
	if err != nil {
		return err
	}
	defer cl.Close()
	made, err := kadm.NewClient(cl).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	if err == nil {
		err = made.Error()
	}
	if err != nil {
		return fmt.Errorf("making user %s: %w", user, err)
	}
	return nil
}
