package link

import "context"

// addBrokerSettings reads the broker settings of both clusters into the view.
func (l *Link) addBrokerSettings(ctx context.Context, v *view) (err error) {
	v.sourceBroker, err = l.source.brokerSettings(ctx, v.source)
	if err != nil || l.ReadACLs && v.sourceBroker.value(secretTopics) == "" { // a mirror needs them only for secrets
		return err
	}
	v.targetBroker, err = l.target.brokerSettings(ctx, v.target)
	return err
}

// secrecy reports a topic that only the source treats as secret. It fails if the target would upload the records.
func (v *view) secrecy(p *pair) Items {
	if !v.sourceBroker.lists(secretTopics, p.name) || v.targetBroker.lists(secretTopics, p.remote) {
		return nil
	}
	tiered := v.targetBroker.value(remoteNewTopics) == "true"
	if p.target != nil {
		tiered = p.target.settings.tiered()
	}
	if tiered || v.targetBroker.value(backupEnable) == "true" {
		return Items{p.item().with(Failed, "it holds secrets, which the target would upload unencrypted; "+
			"add %s to the target's %s, or exclude the topic", p.remote, secretTopics)}
	}
	return Items{p.item().with(Changed, "it holds secrets; add %s to the target's %s before you enable backups or "+
		"tiered storage", p.remote, secretTopics)}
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
