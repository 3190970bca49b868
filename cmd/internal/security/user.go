package security

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func User(a *shell.App) *cobra.Command {
	c := shell.Noun("user", "Create, list and delete SCRAM users", userCreate(a), userList(a), userDelete(a))
	c.Aliases = []string{"users"}
	return c
}

func userRowsTable(rows admin.Users) [][]string {
	out := [][]string{{"USER", "MECHANISM", "ITERATIONS"}}
	for _, r := range rows {
		out = append(out, []string{r.User, r.Mechanism, display.Decimal(r.Iterations)})
	}
	return out
}

func userList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List users and their SCRAM mechanisms", ValidArgsFunction: a.CompleteUsers,
		Long: "List all users, or those whose whole name matches an expression, with one row for each mechanism.",
	}
	return shell.PrintsTable(a, cmd, userRowsTable, func(ctx context.Context, args []string) (admin.Users, error) {
		match, err := admin.Matcher(args)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Users, error) {
			rows, err := c.ListUsers(ctx)
			return slices.DeleteFunc(rows, func(r admin.User) bool { return !match(r.User) }), err
		})
	})
}

func userCreate(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create USER", Short: "Create a user, or give it another mechanism or password",
		Args: shell.OneArgAndInput(1, "the name of one user", "the password", "troupe user create USER < FILE"),
		Long: "Create a SCRAM user. The password comes from a prompt, or from the first line of standard input or\n" +
			"--new-password-file. Only its salted hash is sent to the broker.",
		Example: "  troupe user create alice\n  troupe user create alice --replace --mechanism SCRAM-SHA-512 --new-password-file alice.txt",
	}
	f := cmd.Flags()
	names := f.StringSlice("mechanism", []string{kadm.ScramSha256.String()}, "SCRAM-SHA-256 or SCRAM-SHA-512; may be repeated")
	iterations := f.Int32("iterations", 4096, "SCRAM iterations: 4096 to 16384")
	file := f.String("new-password-file", "", "read the password from the first line of this `FILE`")
	replace := f.Bool("replace", false, "change the password of an existing user; by default its mechanisms and iterations stay")
	return shell.PrintsTable(a, cmd, userRowsTable, func(ctx context.Context, args []string) (admin.Users, error) {
		mechanisms, err := admin.ParseSCRAMMechanisms(*names)
		if err != nil {
			return nil, err
		}
		if *iterations < 4096 || *iterations > 16384 {
			return nil, problem.Usage("--iterations 4096 to 16384", "%d iterations", *iterations)
		}
		password, err := a.NewPassword(*file)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Users, error) {
			o := admin.UserOptions{Password: password, Replace: *replace}
			if f.Changed("mechanism") {
				o.Mechanisms = append([]kadm.ScramMechanism{}, mechanisms...)
			}
			if f.Changed("iterations") {
				o.Iterations = *iterations
			}
			return c.CreateUser(ctx, args[0], o)
		})
	})
}

func userDelete(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete USER...", Aliases: []string{"rm"}, Short: "Delete users, or their credentials for one mechanism", Args: shell.ArgCount(1, -1, "the name of at least one user"),
		Long: "Delete users with their ALLOW rules, role memberships and delegation tokens, and close their\n" +
			"connections. With --mechanism, the rules and memberships stay.",
		ValidArgsFunction: a.CompleteUsers,
	}
	f := cmd.Flags()
	names := f.StringSlice("mechanism", nil, "only the credentials for this mechanism; may be repeated")
	yes := f.BoolP("yes", "y", false, "do not ask for confirmation")
	dry := f.Bool("dry-run", false, "only show what would be deleted")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, users []string) (admin.Changes, error) {
		mechanisms, err := admin.ParseSCRAMMechanisms(*names)
		if err != nil {
			return nil, err
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		rows, err := deleteUsers(a, ctx, c, users, mechanisms, *yes, *dry)
		return rows, c.Explain(err)
	})
}

func deleteUsers(a *shell.App, ctx context.Context, c *admin.Client, users []string, mechanisms []kadm.ScramMechanism, yes, dry bool) (admin.Changes, error) {
	doomed, err := c.PlanDeleteUsers(ctx, users, mechanisms)
	var grants []protocol.ACL
	if err == nil && len(mechanisms) == 0 {
		grants, err = c.PlanDeleteGrants(ctx, users...)
	}
	if err != nil {
		return nil, err
	}
	var rows admin.Changes
	if dry {
		for _, d := range doomed {
			rows = append(rows, admin.Change{Name: d.User, Done: "deleted: " + d.Mechanism.String(), DryRun: true})
		}
		for _, r := range grants {
			user := strings.TrimPrefix(r.Principal, "User:")
			rows = append(rows, admin.Change{Name: user, Done: "deleted: " + r.String(), DryRun: true})
		}
		return rows, nil
	}
	question := "delete " + display.Count(len(users), "user") + " (" + strings.Join(users, ", ") + ")"
	if len(grants) > 0 {
		question += " and " + display.Count(len(grants), "ACL")
	}
	if err := a.Confirm(yes, question); err != nil {
		return nil, err
	}
	if rows, err = c.DeleteUsers(ctx, doomed); err != nil {
		return rows, err
	}
	revoked, err := c.DeleteGrants(ctx, grants)
	return append(rows, revoked...), err
}
