package link

import (
	"cmp"
	"context"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// addBrokerSettings reads the broker settings of both clusters into the view, and which of its topics are secret.
func (l *Link) addBrokerSettings(ctx context.Context, v *view) (err error) {
	v.sourceBroker, err = l.source.BrokerSettings(ctx, v.source)
	if err != nil {
		return err
	}
	v.sourceSecrets, err = l.source.SecretAmong(ctx, v.sourceBroker, collect.SortedKeys(v.source.Topics))
	if err != nil || l.ReadACLs && len(v.sourceSecrets) == 0 { // a mirror needs the target's only for secrets
		return err
	}
	v.targetBroker, err = l.target.BrokerSettings(ctx, v.target)
	if err != nil {
		return err
	}
	v.targetSecrets, err = l.target.SecretAmong(ctx, v.targetBroker, l.remotes(v.sourceSecrets))
	return err
}

// secrecy reports a topic that only the source treats as secret.
func (v *view) secrecy(p *pair) Items {
	if !slices.Contains(v.sourceSecrets, p.name) || slices.Contains(v.targetSecrets, p.remote) {
		return nil
	}
	return Items{p.exposure("target", v.targetBroker, p.remote, p.target)}
}

// secrecy reports the returning topics that only the target treats as secret.
func (r *rollback) secrecy(ctx context.Context) (out Items, _ error) {
	secret, err := r.target.SecretAmong(ctx, r.view.targetBroker, r.topics)
	protected, failure := r.source.SecretAmong(ctx, r.view.sourceBroker, secret)
	for _, p := range r.pairs {
		if slices.Contains(secret, p.name) && !slices.Contains(protected, p.name) {
			out = append(out, p.exposure("source", r.view.sourceBroker, p.name, p.source))
		}
	}
	return out, cmp.Or(err, failure)
}

// exposure is the item for secrets that go to a side that does not know them as such. It fails if that side would
// upload them. existing is its topic, or nil.
func (p *pair) exposure(side string, broker clusterapi.Settings, name string, existing *clusterapi.Topic) Item {
	tiered := broker.Value(clusterapi.RemoteNewTopics) == "true"
	if existing != nil {
		tiered = existing.Settings.Tiered()
	}
	if tiered || broker.Value(clusterapi.BackupEnable) == "true" {
		return p.item().with(Failed, "it holds secrets, which the %[1]s would upload unencrypted; "+
			"add %[2]s to the %[1]s's %[3]s, or exclude the topic", side, name, clusterapi.SecretTopics)
	}
	return p.item().with(Changed, "it holds secrets; add %s to the %s's %s before you enable backups or "+
		"tiered storage", name, side, clusterapi.SecretTopics)
}

// refuseExposed keeps the missing topics whose secrets the target would upload from being copied.
func (l *Link) refuseExposed(ctx context.Context, v *view) (out Items, _ error) {
	pairs := v.in(missing)
	if len(pairs) == 0 {
		return nil, nil
	}
	if err := l.addBrokerSettings(ctx, v); err != nil {
		return nil, err
	}
	for _, p := range pairs {
		items := v.secrecy(p)
		if len(items.In(Failed)) > 0 {
			p.relation = refused
		}
		out = append(out, items...)
	}
	return out, nil
}
