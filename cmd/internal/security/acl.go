package security

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const aclArguments = "\n\nUSER is a name, or * for everybody; OPERATION is one like read, write, describe or all, or several with commas between them. RESOURCE is cluster, or\n" +
	"topic:NAME, group:NAME, transaction:NAME, token:NAME or user:NAME; a NAME that ends in * stands for all that begin so."

func ACL(a *shell.App) *cobra.Command {
	c := shell.Noun("acl", "Say who may do what, where brokers have an authorizer", aclList(a), aclAdd(a, protocol.ACLAllow), aclAdd(a, protocol.ACLDeny), aclRemove(a), aclCheck(a))
	c.Aliases = []string{"acls"}
	return c
}

func aclRowsTable(rows admin.ACLs) [][]string {
	out := [][]string{{"PERMISSION", "PRINCIPAL", "HOST", "OPERATION", "RESOURCE"}}
	for _, r := range rows {
		out = append(out, []string{r.Permission, r.Principal, r.Host, r.Operation, r.Resource})
	}
	return out
}

func aclList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [USER]", Aliases: []string{"ls"}, Short: "List the rules, or those about one user", Args: shell.ArgCount(0, 1, "the name of one user, or none"),
	}
	return shell.PrintsTable(a, cmd, aclRowsTable, func(ctx context.Context, args []string) (admin.ACLs, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.ACLs, error) {
			rules, err := c.ListACLs(ctx)
			if len(args) > 0 {
				rules = slices.DeleteFunc(rules, func(r protocol.ACL) bool { return r.Principal != admin.PrincipalOf(args[0]) })
			}
			return admin.FormatACLs(rules), err
		})
	})
}

func aclAdd(a *shell.App, permission protocol.ACLPermission) *cobra.Command {
	verb := strings.ToLower(permission.String())
	cmd := &cobra.Command{
		Use: verb + " USER OPERATION RESOURCE...", Short: "Add rules that " + verb + " something", Args: shell.ArgCount(3, -1, "a user, an operation and resources"),
		Long:    "Add rules that " + verb + " a user to do something." + aclArguments,
		Example: "  troupe acl " + verb + " alice read topic:orders-* group:billing\n  troupe acl " + verb + " '*' describe cluster",
	}
	host := cmd.Flags().String("host", "*", "only from this address or network, such as 10.0.0.0/8")
	return shell.PrintsTable(a, cmd, aclRowsTable, func(ctx context.Context, args []string) (admin.ACLs, error) {
		rules, err := admin.ParseACLs(args, *host, permission)
		if err != nil {
			return nil, err
		}
		sayIfNoUser(a, args[0])
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.ACLs, error) {
			return c.CreateACLs(ctx, rules)
		})
	})
}

func aclRemove(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove USER OPERATION RESOURCE...", Aliases: []string{"rm"}, Short: "Take rules away, whatever they allow or deny", Args: shell.ArgCount(3, -1, "a user, an operation and resources"),
		Long:    "Take rules away that are about this user, operation and resource, from whatever host. What is gone is printed." + aclArguments,
		Example: "  troupe acl remove alice read topic:orders-*",
	}
	dry := cmd.Flags().Bool("dry-run", false, "show what would be taken away and take nothing")
	return shell.PrintsTable(a, cmd, aclRowsTable, func(ctx context.Context, args []string) (admin.ACLs, error) {
		rules, err := admin.ParseACLs(args, "*", protocol.ACLAnyPermission)
		if err != nil {
			return nil, err
		}
		if *dry {
			a.Say(shell.DryRunNote)
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.ACLs, error) { return c.RemoveACLs(ctx, rules, *dry) })
	})
}

func verdictRowsTable(rows admin.Verdicts) [][]string {
	out := [][]string{{"OPERATION", "RESOURCE", "ALLOWED", "WHY"}}
	for _, r := range rows {
		out = append(out, []string{r.Operation, r.Resource, map[bool]string{true: "yes", false: "no"}[r.Allowed], r.Why})
	}
	return out
}

func aclCheck(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "check USER OPERATION RESOURCE...", Short: "Say whether a user may do something, and which rule says so", Args: shell.ArgCount(3, -1, "a user, an operation and resources"),
		Long:    "Say whether a user may do something, and why, by the rules and settings of the brokers as they are." + aclArguments + " That is for rules: a check takes whole names.",
		Example: "  troupe acl check alice write topic:orders --host 10.1.2.3",
	}
	host := cmd.Flags().String("host", "127.0.0.1", "the address that the user comes from")
	return shell.PrintsTable(a, cmd, verdictRowsTable, func(ctx context.Context, args []string) (admin.Verdicts, error) {
		wanted, err := admin.ParseACLs(args, "*", protocol.ACLAllow)
		if err != nil {
			return nil, err
		}
		if at := slices.IndexFunc(args[2:], func(text string) bool { return strings.HasSuffix(text, "*") }); at >= 0 {
			return nil, problem.Usage("whole names; 'troupe acl list' shows the rules", "%q stands for many, and the answer may be another for each", args[2+at])
		}
		from, err := netip.ParseAddr(*host)
		if err != nil {
			return nil, problem.Usage("--host ADDRESS", "%q is not an address", *host)
		}
		sayIfNoUser(a, args[0])
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Verdicts, error) {
			return c.CheckACLs(ctx, wanted, from)
		})
	})
}

// sayIfNoUser warns of a name whose beginning is taken for a type. It is no error: Apache Kafka may have such principals.
func sayIfNoUser(a *shell.App, user string) {
	if kind, _, _ := strings.Cut(admin.PrincipalOf(user), ":"); kind != "User" {
		a.Say("%s is a principal of the type %q, and clients of troupe are all of the type User: the user of that name is User:%[1]s", user, kind)
	}
}
