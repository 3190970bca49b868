package ensemble

import (
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
)

// truncation describes what the last read of a cursor found to be lost.
func truncation(topic string, c *client.Cursor) client.DataLoss {
	return client.DataLoss{
		Topic: topic, Partition: c.Partition.Partition, From: c.Next, To: c.Next + c.Truncated, Truncated: true,
	}
}

// report logs a loss, with args, and calls OnDataLoss. With StopOnDataLoss it returns the loss instead.
func (c *Config) report(ctx *actors.Context, loss client.DataLoss, args ...any) error {
	if c.StopOnDataLoss {
		return loss
	}
	ctx.Logger().Warn(loss.Error(), args...)
	if c.OnDataLoss != nil {
		c.OnDataLoss(loss)
	}
	return nil
}

func (t *task) lost(ctx *actors.Context, loss client.DataLoss) error {
	return t.report(ctx, loss, "application", t.who.GroupID, "task", t.id.String())
}

// resumeTruncated moves the lanes whose logs were truncated back to the divergence. The results of lost records that
// were processed remain. No transaction may be in flight, since its offsets would be beyond the new position.
func (t *task) resumeTruncated(ctx *actors.Context) error {
	for _, l := range t.lanes {
		if l.Truncated == 0 {
			continue
		}
		if i := slices.IndexFunc(t.logs, func(c *changelog) bool { return c.topic == l.topic }); i >= 0 {
			if l.Next < l.position() {
				return t.logs[i].lost(l.Next)
			}
		}
		if err := t.lost(ctx, truncation(l.topic, &l.Cursor)); err != nil {
			return err
		}
		l.truncate()
		t.calls = calls{}
	}
	return nil
}
