package migrate

import (
	"context"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

func (m *Migration) readAccess(ctx context.Context) (f accessFacts, err error) {
	f.unchanged = m.options.ACLsUnchanged
	f.openAccepted = m.accept(link.Item{Kind: link.KindCluster, Name: allowEveryone})
	f.Access, err = m.link.Access(ctx)
	if err != nil {
		return f, err
	}
	f.source, err = readPolicy(ctx, m.config.Source, f.SourceEnforced, f.Source)
	if err != nil {
		return f, err
	}
	f.target, err = readPolicy(ctx, m.config.Target, f.TargetEnforced, f.Target)
	return f, err
}

// access compares the access decisions of the clusters for a cutover, or for that of everything if move is nil.
func (m *Migration) access(ctx context.Context, move *link.Outcome) link.Items {
	f, err := m.readAccess(ctx)
	if err != nil {
		i := accessItem(accessPrefix+"*", link.Pending, "not compared: %v", err)
		i.Unknown = true
		return m.unlessSkipped(link.Items{i})
	}
	if move == nil {
		move = &link.Outcome{Topics: f.Copies}
	}
	return m.unlessSkipped(f.atCutover(*move))
}

// accessAfterRollback does not fail if the ACLs cannot be read, because a rollback needs no permission for that.
func (m *Migration) accessAfterRollback(ctx context.Context, move link.Outcome) link.Items {
	f, err := m.readAccess(ctx)
	if err != nil {
		return link.Items{accessItem(accessPrefix+"*", link.LeftOut, "not compared: %v", err)}
	}
	return m.unlessSkipped(f.atRollback(move))
}

// unlessSkipped only lists the differences if the operator manages the ACLs.
func (m *Migration) unlessSkipped(items link.Items) link.Items {
	return items.Accepting(func(link.Item) bool { return m.link.Skip&link.ACLs != 0 })
}
