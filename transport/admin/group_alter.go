package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// AlterGroups changes settings of groups. dry only validates.
func (c *Client) AlterGroups(ctx context.Context, groups []string, configs []kadm.AlterConfig, dry bool,
) (Changes, error) {
	got, err := alterGroupConfigs(ctx, c, configs, dry, groups...)
	if err != nil {
		return nil, err
	}
	var rows Changes
	var bad failed
	alteredRows("group", groups, got, Change{Done: "altered: " + describeAlterations(configs), DryRun: dry}, &rows, &bad)
	c.addRisks(ctx, kmsg.ConfigResourceTypeGroupConfig, configs, rows)
	return rows, bad.err()
}

// alterGroupConfigs is kadm's AlterTopicConfigs for groups, or its ValidateAlterTopicConfigs. Any broker knows the settings of all groups.
func alterGroupConfigs(ctx context.Context, c *Client, configs []kadm.AlterConfig, dry bool, groups ...string) (kadm.AlterConfigsResponses, error) {
	var changes []ResourceChange
	for _, name := range groups {
		changes = append(changes, ResourceChange{kmsg.ConfigResourceTypeGroupConfig, name, configs})
	}
	return c.AlterResources(ctx, changes, dry)
}

// describeGroupConfigs is kadm's DescribeTopicConfigs for groups. A broker before 4.0, whose groups have no settings, answers
// INVALID_REQUEST for each.
func describeGroupConfigs(ctx context.Context, c *Client, groups ...string) (kadm.ResourceConfigs, error) {
	resources, err := c.DescribeResources(ctx, kmsg.ConfigResourceTypeGroupConfig, groups...)
	if err != nil {
		return nil, err
	}
	var out kadm.ResourceConfigs
	for _, r := range resources {
		described := kadm.ResourceConfig{Name: r.ResourceName, Err: kerr.ErrorForCode(r.ErrorCode), ErrMessage: display.OrEmpty(r.ErrorMessage)}
		for _, k := range r.Configs {
			described.Configs = append(described.Configs, kadm.Config{Key: k.Name, Value: k.Value, Sensitive: k.IsSensitive, Source: k.Source})
		}
		out = append(out, described)
	}
	return out, nil
}

// addGroupConfigs shows the settings of groups in their views.
func addGroupConfigs(ctx context.Context, c *Client, views GroupDescriptions, all bool) error {
	var names []string
	for _, v := range views {
		names = append(names, v.Group)
	}
	if names = c.Permitted(ctx, protocol.ACLDescribeConfigs, protocol.ACLGroup, names...); len(names) == 0 {
		return nil
	}
	got, err := describeGroupConfigs(ctx, c, names...)
	for i := range views {
		views[i].Configs = []Setting{}
		for _, r := range got {
			if r.Name != views[i].Group {
				continue
			}
			views[i].Configs = configRows(r.Configs, all)
			if r.Err != nil && !errors.Is(r.Err, kerr.InvalidRequest) {
				err = errors.Join(err, r.Err)
			}
		}
	}
	return err
}
