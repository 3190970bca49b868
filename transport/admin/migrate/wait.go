package migrate

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/env/sleep"
)

// Wait is like Status, but waits until the target has all that the source had at the call. report may be nil.
func (m *Migration) Wait(ctx context.Context, report func(*Status)) (*Status, error) {
	if err := m.awaitStart(ctx); err != nil {
		return nil, err
	}
	c, err := m.await(ctx, func(c comparison, waited time.Duration) bool {
		if report != nil {
			report(c.Status)
		}
		return c.Running || waited < startWait
	})
	if err != nil {
		return c.Status, err
	}
	return c.Status, c.verdict()
}

// startWait is how long a copy that was launched at the same time may take to appear.
const startWait = 10 * time.Second

// awaitStart waits for the first Run, and adopts its options.
func (m *Migration) awaitStart(ctx context.Context) error {
	for began := time.Now(); m.started() != nil && time.Since(began) < startWait && sleep.For(ctx, pollInterval); {
		again, err := Open(ctx, m.config)
		if err != nil {
			return err
		}
		m.Close()
		*m = *again
	}
	return m.started()
}

const pollInterval = 250 * time.Millisecond

// waitStage says how thorough the next comparison is. Only a confirming one can end a wait as settled.
type waitStage uint8

const (
	confirming waitStage = iota // it also reads the last batches, to find diverged logs
	catchingUp                  // it reads no records
)

// await compares until the differences are settled or proceed returns false. It tolerates errors for heartbeatAge.
func (m *Migration) await(ctx context.Context, proceed func(comparison, time.Duration) bool) (comparison, error) {
	began, succeeded, g := time.Now(), time.Now(), goal{}
	caughtUp := map[string]bool{}
	for stage := confirming; ; {
		round := time.Now()
		c, err := m.compare(ctx, g, stage == confirming)
		if err == nil {
			c.tolerateCommits(caughtUp)
			// A failure may be about to be resolved, such as a user whom the running copy imports.
			done := settled(c.all) &&
				(len(c.all.In(link.Failed)) == 0 || !c.Running || time.Since(began) > 2*syncInterval)
			switch {
			case done && stage == confirming:
				return c, nil
			case done:
				stage = confirming
			case proceed(c, time.Since(began)):
				stage = catchingUp
			default:
				return c, nil
			}
			succeeded = time.Now()
		} else if time.Since(succeeded) > heartbeatAge {
			return c, err
		}
		if !sleep.For(ctx, max(pollInterval, time.Since(round))) {
			return c, ctx.Err()
		}
	}
}

// tolerateCommits keeps a group settled once it has caught up. Many busy groups never are at the same moment.
func (c comparison) tolerateCommits(caughtUp map[string]bool) {
	behind := map[string]bool{}
	for n, i := range c.all {
		if i.Kind != link.KindGroup {
			continue
		}
		if i.State == link.Pending && !i.Unknown && caughtUp[i.Name] && c.Running {
			c.all[n].State, c.all[n].Reason = link.Changed, "it has committed again since it was compared"
		}
		behind[i.Name] = behind[i.Name] || i.State == link.Pending || i.State == link.Failed
	}
	for name, is := range behind {
		caughtUp[name] = caughtUp[name] || !is
	}
}
