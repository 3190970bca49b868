package instance

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/reset"
)

// Reset has an application begin anew, with its input from the start: it deletes its internal topics and the offsets of its group. What it wrote elsewhere
// stays. No instance may be running. What instances have on disk they forget by themselves.
func Reset(ctx context.Context, b *streams.Builder, c Config) error {
	topology, err := b.Build()
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.Brokers...)}, c.Client...)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	return reset.Plan{Application: topology.Name, Internal: slices.Collect(maps.Keys(owned(topology, layout{})))}.Do(ctx, kadm.NewClient(cl))
}
