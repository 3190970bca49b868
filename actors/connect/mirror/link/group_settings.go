package link

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

const groupSettingPrefix = "group/"

// splitGroupSetting splits group/GROUP/KEY. A group ID can contain slashes, but a key cannot. The key is
// empty for a name of another form.
func splitGroupSetting(name string) (group, key string) {
	rest, ok := strings.CutPrefix(name, groupSettingPrefix)
	slash := strings.LastIndexByte(rest, '/')
	if !ok || slash < 0 {
		return "", ""
	}
	return rest[:slash], rest[slash+1:]
}

// groupSettings returns the explicit settings of groups, and adds the groups that cannot be described to failures.
func groupSettings(ctx context.Context, c *clusterapi.Cluster, groups []string, failures map[string]error,
) (map[string]string, error) {
	out := map[string]string{}
	err := clusterapi.DescribeConfigs(ctx, c, kmsg.ConfigResourceTypeGroupConfig, groups, nil,
		func(name string, all clusterapi.Settings, err error) {
			if err != nil {
				failures[name] = c.Wrap("describing the group's settings (DESCRIBE_CONFIGS)", err)
			}
			for _, s := range all {
				if s.Explicit() && s.Value != "" && configrules.Group(s.Key).Owner == configrules.OwnerUser {
					out[groupSettingPrefix+name+"/"+s.Key] = s.Value
				}
			}
		})
	return out, c.Wrap("describing group settings", err)
}

func (l *Link) syncGroupSettings(ctx context.Context, _ *view, apply bool) (out Items, _ error) {
	groups, err := l.source.ConfiguredGroups(ctx)
	if err != nil && l.ReadACLs { // a mirror needs no permissions on the cluster
		return Items{item(KindSetting, groupSettingPrefix+"*").with(LeftOut, "%v", err)}, nil
	} else if err != nil {
		return nil, err
	}
	for _, name := range l.store.Names(keyOwned + "setting/") {
		group, key := splitGroupSetting(name)
		if key != "" {
			groups = append(groups, group)
		}
	}
	groups = slices.DeleteFunc(collect.Union(groups), func(name string) bool { return !l.wantsGroup(name) })
	if len(groups) == 0 {
		return nil, nil
	}
	t, failures := table{kind: KindSetting}, map[string]error{}
	t.source, err = groupSettings(ctx, l.source, groups, failures)
	if err != nil {
		return nil, err
	}
	t.target, err = groupSettings(ctx, l.target, groups, failures)
	if err != nil {
		return nil, err
	}
	target, err := l.target.Groups(ctx, groups, func(string) bool { return false })
	if err != nil {
		return nil, err
	}
	recorded, transfers := l.recordedTopics(), l.store.Transfers()
	t.inUse = func(name string) bool {
		group, _ := splitGroupSetting(name)
		return target[group] == nil || target[group].Active() || failures[group] != nil ||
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
				changes := map[string]map[string]*string{group: {key: clusterapi.OrNil(values[name])}}
				out[name] = l.target.AlterConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, changes, false)[group]
			}
		}
	}
	return out
}
