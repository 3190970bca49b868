package group

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

const streamsHelp = `Inspect and reset applications of Kafka Streams and of troupe's Go library.

A streams group (KIP-1071) reports its topology and tasks. A classic group reports only its subscriptions, so
its internal topics are recognised by name: APPLICATION-...-changelog and APPLICATION-...-repartition.`

func Streams(a *shell.App) *cobra.Command {
	c := shell.Noun("streams", "Inspect and reset Streams applications", streamsList(a), streamsDescribe(a), streamsTopology(a), streamsReset(a))
	c.Long = streamsHelp
	return c
}

func applicationsTable(rows admin.Applications) [][]string {
	out := [][]string{{"APPLICATION", "TYPE", "STATE", "MEMBERS", "INTERNAL TOPICS"}}
	for _, r := range rows {
		out = append(out, []string{r.Group, r.Type, r.State, display.Decimal(len(r.Members)), display.Decimal(len(r.Internal))})
	}
	return out
}

func streamsList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List applications", ValidArgsFunction: a.CompleteGroups,
		Long: "List all applications, or those whose whole name matches an expression.\nOne with a classic group and no internal topics is listed only while it runs.",
	}
	return shell.PrintsTable(a, cmd, applicationsTable, func(ctx context.Context, args []string) (admin.Applications, error) {
		match, err := admin.Matcher(args)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Applications, error) {
			return c.ListApplications(ctx, match)
		})
	})
}

func applicationViewTable(v admin.ApplicationDescription) [][]string {
	tasks, topics := [][]string{{"TASK", "ROLE", "MEMBER", "PROCESS", "ENDPOINT"}}, [][]string{{"INTERNAL TOPIC", "PARTITIONS"}}
	for _, t := range v.Tasks {
		tasks = append(tasks, []string{t.Part + "_" + display.Decimal(t.Partition), t.Role, t.Member, t.Process, display.OrDash(t.Endpoint)})
	}
	for _, t := range v.Internal {
		topics = append(topics, []string{t.Topic, display.Decimal(t.Partitions)})
	}
	out := groupInfoTable(v.GroupInfo)
	for _, section := range [][][]string{memberRowsTable(v.Members), tasks, topics, positionsTable(v.Offsets)} {
		if len(section) > 1 {
			out = append(append(out, nil), section...)
		}
	}
	return out
}

func streamsDescribe(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe APPLICATION", Short: "Show members, tasks, internal topics and lag of an application",
		Args: shell.ArgCount(1, 1, "the name of one application"), ValidArgsFunction: a.CompleteGroups,
	}
	return shell.PrintsTable(a, cmd, applicationViewTable, func(ctx context.Context, names []string) (admin.ApplicationDescription, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.ApplicationDescription, error) {
			return c.DescribeApplication(ctx, names[0])
		})
	})
}
