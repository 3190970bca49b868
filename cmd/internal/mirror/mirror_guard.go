package mirror

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// identifyTimeout bounds the request for a cluster's ID.
const identifyTimeout = 5 * time.Second

// guarded refuses clients of any cluster but a flow's two. A worker starts the connectors that the target has stored
// before it replaces them, and in a restored or copied target those have the addresses of the original.
func guarded(login mirror.Login, f mirror.Flow) mirror.Login {
	own := []connect.Config{f.Connectors[0].Under("source.cluster."), f.Connectors[0].Under("target.cluster.")}
	return func(properties connect.Config) ([]kgo.Opt, error) {
		servers := properties.List("bootstrap.servers")
		if slices.ContainsFunc(own, func(c connect.Config) bool {
			return sameSet(c.List("bootstrap.servers"), servers)
		}) {
			return login(properties)
		}
		// Another process of the mirror may have other addresses of the same clusters.
		id, err := clusterID(login, properties)
		if err != nil {
			return login(properties) // the task retries, and reports it
		}
		for _, c := range own {
			if known, err := clusterID(login, c); err != nil || known == id {
				return login(properties)
			}
		}
		return nil, fmt.Errorf("the stored address %v is in cluster %s, which is not one of this mirror", servers, id)
	}
}

func clusterID(login mirror.Login, properties connect.Config) (string, error) {
	opts, err := login(properties)
	if err != nil {
		return "", err
	}
	cl, err := kgo.NewClient(append(slices.Clip(opts), kgo.SeedBrokers(properties.List("bootstrap.servers")...))...)
	if err != nil {
		return "", err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), identifyTimeout)
	defer cancel()
	return link.ClusterID(ctx, cl)
}
