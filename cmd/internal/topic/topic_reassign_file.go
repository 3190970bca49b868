package topic

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// isPlanFile tells a reassignment file from a topic name.
func isPlanFile(arg string) bool {
	info, err := os.Stat(arg)
	return strings.Contains(arg, "/") || strings.HasSuffix(strings.ToLower(arg), ".json") && err == nil && !info.IsDir()
}

// reassignFile applies or cancels the reassignment in a file of kafka-reassign-partitions.
func reassignFile(
	ctx context.Context, a *shell.App, name string, limits admin.MoveLimits, cancel, dry bool,
) (admin.Moves, error) {
	data, err := a.FileOrInput(name)
	if err != nil {
		return nil, err
	}
	file, err := admin.ParseReassignment(shell.InputName(name), data)
	if err != nil {
		return nil, err
	}
	c, err := a.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if cancel {
		planned, err := c.PlanReassign(ctx, file.Topics(), admin.ReassignOptions{Cancel: true})
		planned = file.Select(planned)
		if err != nil || dry {
			return planned, c.Explain(err)
		}
		return c.CancelMoves(ctx, planned)
	}
	planned, err := c.PlanReassignment(ctx, file)
	if err != nil || dry {
		return planned, c.Explain(err)
	}
	moved, err := c.Reassign(ctx, planned, limits)
	if err != nil {
		return moved, err
	}
	pins, err := c.PlanPins(ctx, file.Topics(), nil, true) // of the partitions that were in place
	if errors.Is(err, admin.ErrNoPins) {
		return moved, nil
	} else if err == nil {
		_, err = c.Reassign(ctx, file.Select(pins), admin.MoveLimits{AtOnce: pinsAtOnce})
	}
	return moved, c.Explain(err)
}
