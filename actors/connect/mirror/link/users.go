package link

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/scramusers"
)

// syncUsers imports credentials. It never replaces one that it did not import.
func (l *Link) syncUsers(ctx context.Context, _ *view, apply bool) (out Items, _ error) {
	const prefix = keyOwned + "user/" // the value is a digest of the imported salt
	source, err := l.source.Users(ctx)
	if err != nil {
		return nil, err
	}
	target, err := l.target.Users(ctx)
	if err != nil {
		return nil, err
	}
	given, inService := map[string]Credential{}, l.inService()
	for _, c := range l.Credentials {
		if name := c.User + "/" + c.Mechanism; c.Iterations == source[name].Iterations {
			given[name] = c
		}
	}
	needed, err := l.sharedUsers(ctx, source, target, apply)
	if err != nil {
		return nil, err
	}
	for _, name := range collect.Union(collect.SortedKeys(source), l.store.Names(prefix)) {
		var imported string
		owned, i := l.store.Get(prefix+name, &imported), item(KindUser, name)
		c, known := given[name]
		digest := fmt.Sprintf("%.8x", sha256.Sum256(c.Salt))
		onSource, onTarget := source[name].User != "", target[name].User != ""
		switch {
		case !onSource && !onTarget:
			if apply {
				err = errors.Join(err, l.store.commit(ctx, map[string]any{prefix + name: nil}))
			}
			continue
		case onTarget && !owned:
			i = i.with(Changed, "the target has its own credential; passwords cannot be compared")
		case onSource && onTarget && (!known || digest == imported):
			if source[name] != target[name] && !inService {
				i = i.with(Failed, "the credential has changed; give a new copy of Kafka's metadata directory")
			}
		case owned && inService && imported != unconfirmed:
			i = i.with(Changed, "changed or deleted on one side after a cutover; the target's state is kept")
		case needed[name]:
			i = i.with(Changed, "deleted on the source; %s", neededByAnother)
		case onSource && !known:
			i = i.with(Failed, "the Kafka API does not expose credentials; give a current copy of Kafka's metadata "+
				"directory, or create the user on the target")
		case !apply && onSource:
			i = i.with(Pending, notOnTarget)
		case !apply:
			i = i.with(Pending, "deleted on the source")
		case onSource:
			i = i.orFailed(l.importUser(ctx, prefix+name, digest, c))
		default:
			l.store.requireLease(ctx, "deleting a user")
			invariant.Check(owned && !onSource, "deleting user %s, whom the link does not own or still copies", name)
			i = i.with(LeftOut, "deleted on the source").orFailed(l.deleteUser(ctx, target[name]))
		}
		out = append(out, i)
	}
	return out, err
}

// sharedUsers records the source's users, and returns the imported ones that only another link's source still has.
func (l *Link) sharedUsers(ctx context.Context, source, target map[string]scramusers.Credential, apply bool,
) (map[string]bool, error) {
	const present = "present"
	has, deleted := map[string]string{}, map[string]string{}
	for name := range source {
		has[name] = present
	}
	for name := range target {
		if has[name] == "" && l.store.has(keyOwned+"user/"+name) {
			deleted[name] = present
		}
	}
	if apply {
		if err := l.recordNeeds(ctx, KindUser, has); err != nil {
			return nil, err
		}
	}
	return l.neededByOthers(ctx, KindUser, deleted)
}

func (l *Link) importUser(ctx context.Context, key, digest string, c Credential) error {
	if err := l.store.commit(ctx, map[string]any{key: unconfirmed}); err != nil {
		return err
	}
	if err := ImportCredential(ctx, l.Target, c); err != nil {
		return err
	}
	return l.store.commit(ctx, map[string]any{key: digest})
}

func (l *Link) deleteUser(ctx context.Context, u scramusers.Credential) error {
	results, err := l.target.Admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: u.User, Mechanism: u.Mechanism}}, nil)
	return l.target.Wrap("deleting the user", errors.Join(err, results.Error()))
}
