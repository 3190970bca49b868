package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func clusterMaintenance(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "maintenance NODE", Short: "Move leadership off a node and keep its replicas while it is down",
		Args: shell.ArgCount(1, 1, oneNode),
		Long: "Put a node into maintenance (broker.maintenance) until --end. It gives up leadership, and its\n" +
			"replicas are not rebuilt elsewhere while it is down. The node may be down already. The command waits\n" +
			"until leadership has moved. It refuses, with exit code 4, if stopping the node would stop writes or\n" +
			"the metadata quorum; --dry-run asks only that.\n\n" +
			"With --leave-isr the node also leaves every ISR that keeps two replicas and min.insync.replicas, so\n" +
			"that producers do not wait for it. It keeps fetching, and rejoins where it is needed.\n\n" +
			"No data moves. To empty a node, use 'troupe cluster drain'.",
		Example: "  troupe cluster maintenance 3 --dry-run\n  troupe cluster maintenance 3\n" +
			"  troupe cluster maintenance 3 --end",
	}
	end := cmd.Flags().Bool("end", false, "end the node's maintenance")
	leave := cmd.Flags().Bool("leave-isr", false, "also take the node out of the ISRs that can do without it")
	dry := cmd.Flags().Bool("dry-run", false, "only show what would change")
	force := cmd.Flags().Bool("force", false, "continue although stopping the node would stop writes")
	run := func(ctx context.Context, args []string) (m admin.Maintenance, _ error) {
		if *end && *leave {
			return m, problem.Usage("--end alone lets the node rejoin the ISRs", "--end excludes --leave-isr")
		}
		id, err := nodeID(args[0])
		if err != nil {
			return m, err
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return m, err
		}
		defer c.Close()
		if *leave {
			m, err = c.PlanMaintenanceOutsideISR(ctx, id)
		} else {
			m, err = c.PlanMaintenance(ctx, id, !*end)
		}
		if err == nil && !*force {
			err = m.Unsafe()
		}
		if err != nil || *dry {
			return m, err
		}
		return c.ApplyMaintenance(ctx, m)
	}
	return shell.PrintsTable(a, cmd, maintenanceTable, run)
}

func maintenanceTable(m admin.Maintenance) [][]string {
	state := "in service"
	if m.Enabled {
		state = "in maintenance"
	}
	if m.LeaveISR {
		state += ", outside the ISRs"
	}
	out := [][]string{
		{"NODE", "RESULT", "LEADERS TO MOVE"},
		{display.Decimal(m.Node), display.WouldBe(state, m.DryRun), display.Decimal(m.Leaders)},
	}
	var sole []admin.TopicPartition
	for _, p := range m.Sole {
		sole = append(sole, admin.TopicPartition(p))
	}
	if len(sole) > 0 {
		out = append(out, nil,
			[]string{"no other in-sync replica outside maintenance for " + admin.PartitionNames(sole)},
			[]string{fmt.Sprintf("expect them to be offline while node %d is down; -o json lists all", m.Node)})
	}
	return out
}
