package node

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/cluster/config"
)

const (
	overridesTimeout = 5 * time.Second  // for the lookup of one host name
	overridesRetry   = 30 * time.Second // after a failed lookup
)

// overrides resolves the host names in max.connections.per.ip.overrides: at startup and when the setting changes, as
// Kafka does. Lookups run on their own goroutine, so a slow DNS server delays neither connections nor actors.
type overrides struct {
	lookup   func(ctx context.Context, host string) ([]string, error)
	changed  chan struct{}
	resolved atomic.Pointer[map[netip.Addr]int]

	// Owned by the goroutine that calls resolve.
	hosts map[string]int   // the source of resolved
	retry <-chan time.Time // nil unless a lookup failed
}

func newOverrides() *overrides {
	return &overrides{lookup: addressesOf, changed: make(chan struct{}, 1)}
}

// limits returns the limit for each address. An entry with an address takes precedence over one with a host name.
func (o *overrides) limits(b *config.Broker) map[netip.Addr]int {
	resolved := o.resolved.Load()
	if resolved == nil || len(b.HostLimits) == 0 {
		return b.AddressLimits
	}
	out := maps.Clone(*resolved)
	maps.Copy(out, b.AddressLimits)
	return out
}

// notify reports that the settings may have changed. It does not block.
func (o *overrides) notify() {
	select {
	case o.changed <- struct{}{}:
	default:
	}
}

// watch follows changes of the settings and retries failed lookups until ctx ends.
func (o *overrides) watch(ctx context.Context, settings func() *config.Broker, log *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.changed:
			if maps.Equal(settings().HostLimits, o.hosts) {
				continue
			}
		case <-o.retry:
		}
		o.resolve(ctx, settings().HostLimits, log)
	}
}

// resolve looks up hosts. If several names share an address, the lowest limit applies. It blocks.
func (o *overrides) resolve(ctx context.Context, hosts map[string]int, log *slog.Logger) {
	o.hosts, o.retry = hosts, nil
	out := map[netip.Addr]int{}
	for host, limit := range hosts {
		bounded, cancel := context.WithTimeout(ctx, overridesTimeout)
		addresses, err := o.lookup(bounded, host)
		cancel()
		if err != nil {
			o.retry = time.After(overridesRetry)
			log.Warn("cannot resolve a host in max.connections.per.ip.overrides; its limit does not apply yet",
				"host", host, "error", err)
		}
		for _, text := range addresses {
			addr, err := netip.ParseAddr(text)
			if before, seen := out[addr.Unmap()]; err == nil && (!seen || limit < before) {
				out[addr.Unmap()] = limit
			}
		}
	}
	o.resolved.Store(&out)
}
