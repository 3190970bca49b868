package kip430_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin/internal/kip430"
)

func TestOperationsComeFromKafkasResponses(t *testing.T) {
	cluster := troupetest.Start(t, troupetest.Set("allow.everyone.if.no.acl.found", "true"),
		troupetest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	check(err)
	defer c.Close()
	cluster.CreateTopic("a", 1)
	check(kadm.NewClient(c).CommitAllOffsets(t.Context(), "a", kadm.Offsets{"a": {0: {LeaderEpoch: -1}}}))
	_, err = kadm.NewClient(c).CreateACLs(t.Context(), kadm.NewACLs().Topics("a").Groups("a").Allow("User:*").
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	check(err)
	for _, test := range []struct {
		of           protocol.ACLResource
		name         string
		read, delete bool
	}{
		{protocol.ACLTopic, "a", true, false}, {protocol.ACLGroup, "a", true, false},
		{protocol.ACLTopic, "absent", false, false}, {protocol.ACLTopic, "", true, true},
	} {
		all, err := kip430.Operations(t.Context(), c, test.of, []string{test.name})
		check(err)
		if got := all[test.name]; got.Has(protocol.ACLRead) != test.read || got.Has(protocol.ACLDelete) != test.delete {
			t.Errorf("%+v: got %b", test, got)
		}
	}
}
