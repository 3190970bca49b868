package adoption

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/cmd/internal/adopt"
	"github.com/troupe-broker/troupe/cmd/internal/server"
)

func TestAnAdoptionSaysThatItsACLsNeedAnAuthorizer(t *testing.T) {
	for _, c := range []struct {
		acls int
		file string // none if empty
		want bool
	}{{8, "", true}, {0, "", false}, {8, "log.dirs=/k", true}, {8, "log.dirs=/k\nauthorizer.class.name=" + config.StandardAuthorizer, false}} {
		path := t.TempDir()
		if c.file != "" {
			path = filepath.Join(path, "server.properties")
			if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		nodes, err := findKafkaNodes([]string{path}, []string{"/t"})
		if err != nil {
			t.Fatal(err)
		}
		found := &adopt.Cluster{
			Moved: &kraft.Moved{ACLs: c.acls}, Brokers: []adopt.Broker{{}},
			Local: []*adopt.Adoption{{LogDirs: []string{"/t"}, MetadataDir: "/t"}},
		}
		said := fmt.Sprint(newAdoption(found, nodes, false).Table())
		if strings.Contains(said, "authorizer.class.name") != c.want {
			t.Errorf("%+v: %s", c, said)
		}
	}
}

func TestThePrintedCommandJoinsAllBrokers(t *testing.T) {
	const (
		combined = "process.roles=broker,controller\nlisteners=PLAINTEXT://localhost:9092,C://localhost:9095\n"
		broker   = "process.roles=broker\nlisteners=PLAINTEXT://localhost:9092\n"
		dynamic  = "controller.quorum.bootstrap.servers=localhost:1,localhost:2"
	)
	var brokers []adopt.Broker
	voters, _ := config.ParseVoters("0@localhost:9095,1@localhost:9096,2@localhost:9097")
	for _, v := range voters {
		brokers = append(brokers, adopt.Broker{Voter: v})
	}
	for _, text := range []string{
		combined + "controller.quorum.voters=0@localhost:9095", combined + dynamic,
		broker + "controller.quorum.voters=8@localhost:1,9@localhost:2", broker + dynamic,
	} {
		path := filepath.Join(t.TempDir(), "my server.properties")
		err := os.WriteFile(path, []byte("node.id=0\nlog.dirs=/k\ncontroller.listener.names=C\n"+text), 0o600)
		from, unread := findOldHome(path)
		if err != nil || unread != nil {
			t.Fatal(err, unread)
		}
		for n, expect := range map[int]int{1: 0, 3: 3} {
			set := from.startSettings(&adopt.Adoption{LogDirs: []string{"/t"}, MetadataDir: "/t"}, brokers[:n])
			b, err := server.BrokerSettings(path, nil, set)
			if err != nil || b.Peer.Expect != expect || !strings.Contains(from.startCommand(set), "'"+path+"'") {
				t.Errorf("%s\n%s: %v", text, from.startCommand(set), err)
			}
			for _, key := range []string{"default.replication.factor", "min.insync.replicas"} {
				if err == nil && n > 1 && b.Int(key) != 1 {
					t.Errorf("%s is %d, but was 1 in Kafka", key, b.Int(key))
				}
			}
		}
	}
}
