package task

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/connect"
)

// The client library tries logins in the order of their options: the worker's must not be among those of a connector that has its own, or wants none.
func TestAConnectorThatSaysWhoItIsHasNoLoginOfTheWorker(t *testing.T) {
	const workers, own = "SCRAM-SHA-512", "SCRAM-SHA-256"
	s := Spec{
		Worker: connect.Config{"bootstrap.servers": "127.0.0.1:1"},
		Client: []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1"), kgo.SASL(scram.Auth{User: "admin", Pass: "sesame"}.AsSha512Mechanism())},
		Login: func(c connect.Config) ([]kgo.Opt, error) {
			if c["sasl.username"] == "" {
				return nil, nil
			}
			return []kgo.Opt{kgo.SASL(scram.Auth{User: c["sasl.username"], Pass: "x"}.AsSha256Mechanism())}, nil
		},
	}.filled()
	for _, c := range []struct {
		settings connect.Config
		logins   []string
		broker   string
	}{
		{connect.Config{}, []string{workers}, "127.0.0.1:1"},
		{connect.Config{"ssl.truststore.location": "ca.pem"}, []string{workers}, "127.0.0.1:1"},
		{connect.Config{"sasl.username": "alice"}, []string{own}, "127.0.0.1:1"},
		{connect.Config{"security.protocol": "PLAINTEXT", "bootstrap.servers": "127.0.0.1:2"}, nil, "127.0.0.1:2"},
	} {
		options, err := s.client(c.settings)
		if err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(options...)
		if err != nil {
			t.Fatal(err)
		}
		var logins []string
		for _, m := range client.OptValue(kgo.SASL).([]sasl.Mechanism) {
			logins = append(logins, m.Name())
		}
		if brokers := client.OptValue(kgo.SeedBrokers).([]string); !slices.Equal(logins, c.logins) || !slices.Equal(brokers, []string{c.broker}) {
			t.Errorf("%v: logs in by %v at %v", c.settings, logins, brokers)
		}
		client.Close()
	}
}
