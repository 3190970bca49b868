package link

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
)

const groupSettingPrefix = "group/"

// splitGroupSetting splits group/GROUP/KEY. A group ID can contain slashes, but a key cannot.
func splitGroupSetting(name string) (group, key string) {
	slash := strings.LastIndexByte(name, '/')
	return name[len(groupSettingPrefix):slash], name[slash+1:]
}

// configuredGroups returns the groups that may have settings, including those that do not exist yet.
func (c *cluster) configuredGroups(ctx context.Context) (out []string, _ error) {
	if ok, err := c.supports(ctx, kmsg.ListConfigResources, 1); err != nil {
		return nil, err
	} else if !ok { // Kafka 4.0, which added Metadata v13, has group settings but cannot list them
		if ok, err = c.supports(ctx, kmsg.Metadata, 13); !ok {
			return nil, err
		}
		groups, err := c.groups(ctx, nil, func(string) bool { return false })
		return sortedKeys(groups), err
	}
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
		for _, r := range resp.ConfigResources {
			out = append(out, r.Name)
		}
	}
	return out, c.wrap("listing group settings (DESCRIBE_CONFIGS on the cluster)", err)
}

// groupSettings returns the explicit settings of groups, and adds the groups that cannot be described to failures.
func (c *cluster) groupSettings(ctx context.Context, groups []string, failures map[string]error,
) (map[string]string, error) {
	out := map[string]string{}
	err := describeConfigs(ctx, c, kmsg.ConfigResourceTypeGroupConfig, groups, nil,
		func(name string, all settings, err error) {
			if err != nil {
				failures[name] = c.wrap("describing the group's settings (DESCRIBE_CONFIGS)", err)
			}
			for _, s := range all {
				if s.explicit() && s.value != "" && configrules.Group(s.key).Owner == configrules.OwnerUser {
					out[groupSettingPrefix+name+"/"+s.key] = s.value
				}
			}
		})
	return out, c.wrap("describing group settings", err)
}

func (l *Link) syncGroupSettings(ctx context.Context, _ *view, apply bool) (out Items, _ error) {
	groups, err := l.source.configuredGroups(ctx)
	if err != nil && l.ReadACLs { // a mirror needs no permissions on the cluster
		return Items{item(KindSetting, groupSettingPrefix+"*").with(LeftOut, "%v", err)}, nil
	} else if err != nil {
		return nil, err
	}
	for _, name := range l.store.Names(keyOwned + "setting/") {
		group, _ := splitGroupSetting(name)
		groups = append(groups, group)
	}
	groups = slices.DeleteFunc(union(groups), func(name string) bool { return !l.wantsGroup(name) })
	if len(groups) == 0 {
		return nil, nil
	}
	t, failures := table{kind: KindSetting}, map[string]error{}
	t.source, err = l.source.groupSettings(ctx, groups, failures)
	if err != nil {
		return nil, err
	}
	t.target, err = l.target.groupSettings(ctx, groups, failures)
	if err != nil {
		return nil, err
	}
	target, err := l.target.groups(ctx, groups, func(string) bool { return false })
	if err != nil {
		return nil, err
	}
	recorded, transfers := l.recordedTopics(), l.store.Transfers()
	t.inUse = func(name string) bool {
		group, _ := splitGroupSetting(name)
		return target[group] == nil || target[group].active() || failures[group] != nil ||
			l.store.has(keyMoved+group) ||
			slices.ContainsFunc(recorded[group], func(topic string) bool { return transfers[topic].Phase == CutOver })
	}
	for name, value := range t.source {
		if t.inUse(name) && t.target[name] != value && !l.store.has(keyOwned+"setting/"+name) {
			out = append(out, item(KindSetting, name).with(LeftOut, "the group is in use on the target"))
			delete(t.source, name)
		}
	}
	t.write = func(names []string) map[string]error { return l.writeGroupSettings(ctx, names, t.source) }
	for group, err := range failures {
		out = append(out, item(KindSetting, groupSettingPrefix+group).orFailed(err))
	}
	items, err := l.syncTable(ctx, t, apply)
	return append(out, items...), err
}

// writeGroupSettings writes one setting at a time, so that each fails alone. It tries twice, because a value can be
// valid only after another has changed.
func (l *Link) writeGroupSettings(ctx context.Context, names []string, values map[string]string) map[string]error {
	out := map[string]error{}
	for attempt := range 2 {
		for _, name := range names {
			if group, key := splitGroupSetting(name); attempt == 0 || out[name] != nil {
				changes := map[string]map[string]*string{group: {key: orNil(values[name])}}
				out[name] = l.target.alterConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, changes, false)[group]
			}
		}
	}
	return out
}
