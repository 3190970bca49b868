package security

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin"
)

// restoreEpochJump is the least by which the restore of a cluster raises its leader epochs.
const restoreEpochJump = 1_000_000

// copiedTrail verifies records in the place of printing them. The node of a restored cluster begins a new hash chain.
// That is accepted only where the leader epoch shows the restore, which a producer cannot forge.
type copiedTrail struct {
	name     string
	noted    audit.Head
	restored func() bool

	chains      []*audit.Copy
	leaderEpoch int32 // of the last record
}

// isRestored returns a check whether the cluster began with a restore. It is false if that is unknown.
func isRestored(a *shell.App, ctx context.Context) func() bool {
	return func() bool {
		r, _ := shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.BackupReport, error) {
			return c.DescribeBackup(ctx)
		})
		return slices.ContainsFunc(r.Restores, func(p status.RestoreProgress) bool { return p.Topic == "" })
	}
}

func (c *copiedTrail) Print(r *kgo.Record) error {
	if len(c.chains) == 0 || r.LeaderEpoch-c.leaderEpoch >= restoreEpochJump && c.restored() {
		c.chains = append(c.chains, &audit.Copy{Name: c.name, Noted: c.noted})
	}
	c.leaderEpoch = r.LeaderEpoch
	return c.chains[len(c.chains)-1].Add(r.Value)
}

func (*copiedTrail) Flush() error { return nil }
func (*copiedTrail) End() error   { return nil }

// report returns that of the last chain. The noted head may be in any of them.
func (c *copiedTrail) report() (last audit.Report, cut error) {
	witnessed := false
	for _, chain := range c.chains {
		r, err := chain.Report()
		if errors.Is(err, audit.ErrCut) {
			cut = err
		} else if err != nil {
			return r, err
		}
		witnessed = witnessed || r.Witnessed
		last = r
	}
	last.Witnessed = witnessed
	if witnessed {
		return last, nil
	}
	return last, cut
}
