package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/transport/admin"
)

// WhyGroup is Why for a name that is known to be a group's. It does not search all other groups for clients of that
// name, and so stays cheap in a large cluster.
func WhyGroup(ctx context.Context, c *admin.Client, name string, watch time.Duration) (_ Reasons, err error) {
	f := &facts{name: name, incidents: askIncidents(ctx, c, name)}
	f.share, err = learnShare(ctx, c, name, watch)
	if f.share == nil {
		f.group, err = learnGroup(ctx, c, name, watch)
	}
	if err != nil {
		return nil, c.Explain(err)
	}
	f.now = c.Config().Now()
	return slices.DeleteFunc(f.reasons(), func(r Reason) bool { return r.Of != "group" }), nil
}
