package dial

import (
	"context"
	"sync"
	"time"
)

// seedGrace is how long the other bootstrap brokers may take once one has responded.
const seedGrace = 250 * time.Millisecond

// ResponsiveSeeds returns the bootstrap addresses that respond to ApiVersions, in order, or all if none does. The
// client library uses its seeds in turn, and would spend the whole timeout on a host that is frozen or drops packets.
func (d *Dialer) ResponsiveSeeds(ctx context.Context, timeout time.Duration) (out []string) {
	if len(d.seeds) == 1 {
		return d.seeds
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	responded := make([]bool, len(d.seeds))
	var wait sync.WaitGroup
	for i, addr := range d.seeds {
		wait.Go(func() {
			conn, err := d.open(ctx, "tcp", addr)
			if err != nil {
				return
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			if _, err := NewLink(conn).Handshake(ctx, d.version); err == nil {
				responded[i] = true
				time.AfterFunc(seedGrace, cancel)
			}
		})
	}
	wait.Wait()
	for i, addr := range d.seeds {
		if responded[i] {
			out = append(out, addr)
		}
	}
	if len(out) == 0 {
		return d.seeds
	}
	return out
}
