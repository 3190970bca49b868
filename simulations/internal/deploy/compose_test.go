package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestComposeFormsOneCluster(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	text, err := run("", "docker-compose", "-f", "../../../docs/deploy/compose.yaml", "config", "--format=json")
	must(t, err)
	var file struct {
		Services map[string]struct {
			Command     []string
			Environment map[string]string
			Healthcheck struct{ Test []string }
			Volumes     []struct{ Target string }
			Ports       []struct {
				Target    int
				Published string
			}
		}
	}
	must(t, json.Unmarshal([]byte(text), &file))
	var brokers []*container
	published := map[string]string{}
	for name, service := range file.Services {
		c := newContainer(t, name)
		c.args, brokers = service.Command, append(brokers, c)
		for key, value := range service.Environment {
			c.env = append(c.env, key+"="+value)
		}
		for _, port := range service.Ports {
			published["127.0.0.1:"+port.Published] = fmt.Sprint(name, ":", port.Target)
		}
		c.volume(service.Volumes[0].Target)
		c.start()
	}
	for _, c := range brokers {
		testkit.Eventually(t, func() error { return c.exec(file.Services[c.name].Healthcheck.Test[1:]...) })
	}
	must(t, brokers[0].exec(entrypoint, "cluster", "health", "--wait=1m"))
	fromHost := []kgo.Opt{kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		return dialer.DialContext(ctx, network, published[address])
	})}
	startLoad(t, append(fromHost, kgo.SeedBrokers("127.0.0.1:19092"))).verify("compose")
	equal(t, "replicas", len(metadata(t, fromHost, "127.0.0.1:19094").Topics[topic].Partitions[0].Replicas), 3)
}
