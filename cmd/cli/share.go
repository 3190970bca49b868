package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (a *app) share() *cobra.Command {
	c := noun("share", "See share groups, which are queues, and where they begin", a.shareList(), a.shareDescribe(), a.shareOffsets())
	c.Long = "See share groups (KIP-932), which are queues: their members take records of the same partitions, and acknowledge each by itself.\n" +
		"'troupe consume --share GROUP' is one; 'troupe group alter' has their settings, and 'troupe group delete' removes them."
	c.Example = "  troupe group alter workers -c share.key.order.enable=true    # records of a key one after another\n" +
		"  troupe group alter workers -c share.retry.backoff.ms=1000    # what comes back rests, longer each time\n" +
		"  troupe topic create dlq.jobs -c errors.deadletterqueue.group.enable=true\n" +
		"  troupe group alter workers -c errors.deadletterqueue.topic.name=dlq.jobs -c errors.deadletterqueue.copy.record.enable=true"
	return c
}

func (a *app) shareList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List share groups", ValidArgsFunction: a.completeGroups,
		Long: "List share groups: all of them, or those whose whole name one of the expressions matches.",
	}
	return prints(a, cmd, func(ctx context.Context, args []string) (groupRows, error) {
		match, err := matcher(args)
		if err != nil {
			return nil, err
		}
		return withClient(a, ctx, func(ctx context.Context, c *client) (groupRows, error) {
			rows, err := listGroups(ctx, c, nil, []string{"share"})
			return slices.DeleteFunc(rows, func(r groupRow) bool { return !match(r.Group) }), err
		})
	})
}

// shareView is what share describe prints of one group.
type shareView struct {
	groupInfo
	Configs []configRow    `json:"configs" doc:"settings that differ from the default; all of them with --configs"`
	Offsets sharePositions `json:"offsets"`
}

type shareViews []shareView

func (views shareViews) table() (out [][]string) {
	for i, v := range views {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, v.groupInfo.table()...)
		out = append(out, configLines(v.Configs)...)
		if len(v.Members) > 0 {
			out = append(out, nil)
			out = append(out, v.Members.table()...)
		}
		if len(v.Offsets) > 0 {
			out = append(out, nil)
			out = append(out, v.Offsets.table()...)
		}
	}
	return out
}

// sharePosition is where a share group is in a partition.
type sharePosition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"start" doc:"the first record that the group is not done with"`
	Lag       *int64 `json:"lag" doc:"records that it is not done with; null if the broker does not say"`
}

type sharePositions []sharePosition

func (rows sharePositions) table() [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "START", "LAG"}}
	for _, r := range rows {
		out = append(out, []string{r.Topic, decimal(r.Partition), decimal(r.Start), maybe(r.Lag)})
	}
	return out
}

func (a *app) shareDescribe() *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe GROUP...", Short: "Show state, settings, members and lag of share groups",
		Args: argCount(1, -1, "the name of at least one share group"), ValidArgsFunction: a.completeGroups,
	}
	all := cmd.Flags().Bool("configs", false, allConfigsHelp)
	return prints(a, cmd, func(ctx context.Context, names []string) (shareViews, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (shareViews, error) {
			var views shareViews
			var bad error
			for _, name := range names {
				v, err := lookShare(ctx, c, name, *all)
				if bad = errors.Join(bad, err); err == nil {
					views = append(views, v)
				}
			}
			return views, bad
		})
	})
}

// lookShare describes one share group.
func lookShare(ctx context.Context, c *client, name string, allConfigs bool) (shareView, error) {
	described, err := c.admin.DescribeShareGroups(ctx, name)
	if err != nil {
		return shareView{}, noShares(shardError(err))
	}
	g := described[name]
	switch {
	case errors.Is(g.Err, kerr.GroupIDNotFound):
		return shareView{}, &problem{what: fmt.Sprintf("there is no share group %q", name), next: "troupe share list", kind: kindNotFound}
	case g.Err != nil:
		return shareView{}, fmt.Errorf("share group %q: %w", name, g.Err)
	}
	v := shareView{groupInfo: groupInfo{
		Group: name, Type: "share", State: g.GroupState, Protocol: "share", Assignor: g.Assignor, Epoch: &g.GroupEpoch,
		Coordinator: g.Coordinator.NodeID, Address: addressOfBroker(g.Coordinator), Members: memberRows{},
	}}
	for _, m := range g.Members {
		v.Members = append(v.Members, memberRow{
			Member: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Type: "share", Epoch: &m.MemberEpoch, Rack: value(m.RackID),
			Subscribed: slices.Sorted(slices.Values(m.SubscribedTopicNames)), Assigned: partsOf(m.Assignment),
		})
	}
	if v.Offsets, err = shareOffsetsOf(ctx, c, name); err != nil {
		return v, err
	}
	settings := groupViews{{groupInfo: v.groupInfo}}
	err = addGroupConfigs(ctx, c, settings, allConfigs)
	v.Configs = settings[0].Configs
	return v, err
}

// shareOffsetsOf is where a share group is. It is empty for one that does not exist.
func shareOffsetsOf(ctx context.Context, c *client, name string) (sharePositions, error) {
	all, err := c.admin.DescribeShareGroupOffsets(ctx, name)
	if err != nil {
		return nil, noShares(shardError(err))
	}
	if err := all[name].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("share group %q: %w", name, err)
	}
	out := sharePositions{}
	for _, o := range all[name].Offsets.Sorted() {
		if o.Err != nil || o.StartOffset < 0 {
			continue
		}
		row := sharePosition{Topic: o.Topic, Partition: o.Partition, Start: o.StartOffset}
		if o.Lag >= 0 {
			row.Lag = &o.Lag
		}
		out = append(out, row)
	}
	return out, nil
}

// noShares says in plain words that a broker has no share groups.
func noShares(err error) error {
	if err == nil || !tooOld(err) {
		return err
	}
	return &problem{what: "this broker has no share groups", next: "troupe group: consumer groups, which every Kafka has", cause: err}
}

const shareOffsetsHelp = `Show where a share group is, or with --to move where it begins: earliest or latest,
an exact offset, or a time (2026-05-01T10:00:00Z, -1h30m).

What it was done with behind that it gets again, what lies before it never, and how often
records were delivered is forgotten. The group must have no members. It is made if there is none;
then --topic says what to begin with.`

func (a *app) shareOffsets() *cobra.Command {
	cmd := &cobra.Command{
		Use: "offsets GROUP [--to WHERE]", Short: "Show where a share group is, or move where it begins", Long: shareOffsetsHelp,
		Example: "  troupe share offsets jobs\n  troupe share offsets jobs --to earliest --dry-run\n  troupe share offsets jobs --to -1h --topic orders:3",
		Args:    argCount(1, 1, "the name of one share group"), ValidArgsFunction: a.completeGroups,
	}
	f := cmd.Flags()
	to := f.String("to", "", "`WHERE` to begin (see above)")
	topics := f.StringArrayP("topic", "t", nil, topicPartHelp)
	dry := f.Bool("dry-run", false, "show what would be moved and move nothing")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.completeTopics)
	return prints(a, cmd, func(ctx context.Context, names []string) (moveRows, error) {
		selected, err := parseChosen(*topics)
		if err != nil {
			return nil, err
		}
		var target *seekTarget
		if *to != "" {
			t, err := parseTarget(*to, a.now())
			if err != nil {
				return nil, err
			}
			target = &t
		}
		return withClient(a, ctx, func(ctx context.Context, c *client) (moveRows, error) {
			rows, err := shareMoves(ctx, c, names[0], selected, target)
			if err != nil || target == nil {
				return rows, err
			}
			if *dry {
				for i := range rows {
					rows[i].DryRun = true
				}
				return rows, rows.errs()
			}
			return moveShare(ctx, c, names[0], rows)
		})
	})
}

// shareMoves is where a share group is in the partitions that are chosen, or in all it has, and where it shall begin.
func shareMoves(ctx context.Context, c *client, name string, selected []chosen, target *seekTarget) (moveRows, error) {
	have, err := shareOffsetsOf(ctx, c, name)
	if err != nil {
		return nil, err
	}
	before := kadm.OffsetResponses{}
	for _, p := range have {
		if before[p.Topic] == nil {
			before[p.Topic] = map[int32]kadm.OffsetResponse{}
		}
		before[p.Topic][p.Partition] = kadm.OffsetResponse{Offset: kadm.Offset{Topic: p.Topic, Partition: p.Partition, At: p.Start}}
	}
	rows, err := chooseFrom(ctx, c, name, selected, before)
	if len(rows) == 0 && err == nil {
		err = &problem{what: fmt.Sprintf("share group %q has read nothing", name), next: "name what to begin with: --topic TOPIC[:P,P...]", kind: kindNotFound}
	}
	if err != nil || target == nil {
		return rows, err
	}
	var at kadm.ListedOffsets
	if target.kind == boundTime {
		names := kadm.TopicsSet{}
		for _, r := range rows {
			names.Add(r.Topic)
		}
		if at, err = c.admin.ListOffsetsAfterMilli(ctx, target.timestamp(), names.Topics()...); err != nil {
			return nil, shardError(err)
		}
	}
	for i := range rows {
		target.place(&rows[i], at)
	}
	return rows, nil
}

// moveShare has the group begin where the rows say.
func moveShare(ctx context.Context, c *client, name string, rows moveRows) (moveRows, error) {
	offsets := kadm.Offsets{}
	for _, r := range rows {
		if r.After != nil {
			offsets.Add(kadm.Offset{Topic: r.Topic, Partition: r.Partition, At: *r.After, LeaderEpoch: -1})
		}
	}
	got, err := c.admin.AlterShareGroupOffsets(ctx, name, offsets)
	switch {
	case errors.Is(err, kerr.NonEmptyGroup):
		return nil, &problem{what: fmt.Sprintf("share group %q has members", name), why: "they would go on with what they have", next: "stop them first"}
	case err != nil:
		return nil, noShares(shardError(err))
	}
	for i := range rows {
		if bad, _ := got.Lookup(rows[i].Topic, rows[i].Partition); bad != nil {
			rows[i].fail(bad.Error())
		}
	}
	return rows, rows.errs()
}
