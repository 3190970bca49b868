package shell

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// otherWord is what people say who know kafka-*.sh, rpk or kcat, and what it is here.
type otherWord struct{ Under, Words, Here string }

// OtherCommands are commands of other tools by the command under which they are typed.
var OtherCommands = []otherWord{
	{"troupe", "kafka-topics kafka-topics.sh", "troupe topic"},
	{"troupe", "kafka-configs kafka-configs.sh settings", "troupe config"},
	{"troupe", "kafka-consumer-groups kafka-consumer-groups.sh consumer-groups consumer-group", "troupe group"},
	{"troupe", "kafka-console-producer kafka-console-producer.sh producer write send publish pub", "troupe produce"},
	{"troupe", "kafka-console-consumer kafka-console-consumer.sh consumer subscribe sub cat tail fetch", "troupe consume"},
	{"troupe", "kafka-streams-groups kafka-streams-groups.sh", "troupe streams"},
	{"troupe", "kafka-streams-application-reset kafka-streams-application-reset.sh", "troupe streams reset"},
	{"troupe", "kafka-transactions kafka-transactions.sh", "troupe txn"},
	{"troupe", "kafka-delete-records kafka-delete-records.sh trim", "troupe topic trim"},
	{"troupe", "kafka-dump-log kafka-dump-log.sh dump log logs", "troupe debug log dump"},
	{"troupe", "kafka-server-start kafka-server-start.sh broker server serve run up", "troupe start"},
	{"troupe", "connector connectors kafka-connect connect-distributed connect-distributed.sh connect-standalone connect-standalone.sh worker", "troupe connect"},
	{"troupe", "demo quickstart standalone sandbox", "troupe dev"},
	{"troupe", "kafka-broker-api-versions kafka-broker-api-versions.sh kafka-cluster kafka-cluster.sh brokers info metadata ping check", "troupe doctor"},
	{"troupe", "health status", "troupe cluster health"},
	{"troupe", "explain diagnose what", "troupe why"},
	{"troupe", "kafka-reassign-partitions kafka-reassign-partitions.sh reassign", "troupe topic reassign"},
	{"troupe", "kafka-leader-election kafka-leader-election.sh elect", "troupe topic elect"},
	{"troupe", "kafka-metadata-quorum kafka-metadata-quorum.sh", "troupe cluster quorum"},
	{"troupe", "create new", "troupe topic create"},
	{"troupe", "list ls", "troupe topic list"},
	{"troupe", "describe show", "troupe topic describe"},
	{"troupe", "alter", "troupe topic alter"},
	{"troupe", "delete rm remove", "troupe topic delete"},
	{"troupe", "redrive dlq requeue", "troupe topic redrive"},
	{"troupe", "lag", "troupe group lag"},
	{"troupe", "users scram", "troupe user"},
	{"troupe config", "show get list ls view read", "troupe config describe"},
	{"troupe config", "set unset edit update change add delete remove reset put", "troupe config alter"},
	{"troupe config", "explain options keys", "troupe config docs"},
	{"troupe topic", "show get info view inspect desc", "troupe topic describe"},
	{"troupe topic", "set unset edit update change config configs alter-config set-config add-partitions grow", "troupe topic alter"},
	{"troupe topic", "new add make", "troupe topic create"},
	{"troupe topic", "remove del drop", "troupe topic delete"},
	{"troupe topic", "truncate trim-prefix delete-records purge empty clear", "troupe topic trim"},
	{"troupe topic", "move move-partitions replicas", "troupe topic reassign"},
	{"troupe topic", "elect-leaders leader transfer-leadership", "troupe topic elect"},
	{"troupe cluster", "empty evacuate", "troupe cluster drain"},
	{"troupe cluster", "unregister remove retire", "troupe cluster decommission"},
	{"troupe cluster", "balance balancer spread", "troupe cluster rebalance"},
	{"troupe cluster", "status check", "troupe cluster health"},
	{"troupe topic", "produce write", "troupe produce"},
	{"troupe topic", "consume read tail cat", "troupe consume"},
	{"troupe group", "show get info view state offsets", "troupe group describe"},
	{"troupe group", "set edit update config", "troupe group alter"},
	{"troupe group", "reset reset-offsets set-offsets rewind move", "troupe group seek"},
	{"troupe group", "remove del drop delete-offsets offset-delete", "troupe group delete"},
	{"troupe cluster", "quota quotas", "troupe quota"},
	{"troupe quota", "add create alter update", "troupe quota set"},
	{"troupe quota", "del delete drop unset", "troupe quota remove"},
	{"troupe quota", "show get describe", "troupe quota list"},
	{"troupe user", "add new set alter update passwd password", "troupe user create"},
	{"troupe user", "remove del drop", "troupe user delete"},
	{"troupe user", "show get describe", "troupe user list"},
	{"troupe connect", "get info view inspect", "troupe connect show"},
	{"troupe connect", "add new make apply register", "troupe connect create"},
	{"troupe connect", "alter set update edit patch", "troupe connect config"},
	{"troupe connect", "remove del drop", "troupe connect delete"},
	{"troupe connect", "check test", "troupe connect validate"},
	{"troupe connect", "classes types connector-plugins", "troupe connect plugins"},
	{"troupe txn", "show get info describe-producers", "troupe txn describe"},
	{"troupe txn", "find-hanging find stuck", "troupe txn hanging"},
	{"troupe txn", "kill end stop terminate", "troupe txn abort"},
}

// wordHere is the command that other tools call by this word; empty if there is none.
func wordHere(under, word string) string {
	for _, w := range OtherCommands {
		if w.Under == under && slices.Contains(strings.Fields(w.Words), word) {
			return w.Here
		}
	}
	return ""
}

// otherFlags are flags of other tools, and what to write in place of them.
var otherFlags = map[string]string{
	"bootstrap-server":   "-b HOST:PORT",
	"bootstrap-servers":  "-b HOST:PORT",
	"broker-list":        "-b HOST:PORT",
	"command-config":     "--config FILE",
	"consumer.config":    "--config FILE",
	"producer.config":    "--config FILE",
	"from-beginning":     "leave it out: consume begins at the start; -o end begins at the end",
	"max-messages":       "-n N",
	"replication-factor": "--replication N",
	"isolation-level":    "--committed reads what read_committed reads",
	"formatter":          "-f FORMAT sets the record format, such as '%k:%v\\n'",
	"reset-offsets":      "troupe group seek GROUP --to WHERE",
	"to-earliest":        "--to earliest",
	"to-latest":          "--to latest",
	"to-offset":          "--to OFFSET",
	"to-datetime":        "--to 2026-05-01T10:00:00Z",
	"by-duration":        "--to -1h30m",
	"shift-by":           "--to +N or --to=-N",
	"execute":            "leave it out: commands execute unless --dry-run is given",
	"username":           "--user NAME",
	"entity-type":        "the type is part of the argument: topic/NAME, group/NAME, broker/ID or cluster",
	"entity-name":        "the name follows its type: topic/NAME, group/NAME, broker/ID or cluster",
}

// FlagProblem says which flag might have been meant.
func FlagProblem(cmd *cobra.Command, err error) error {
	next := cmd.CommandPath() + " --help"
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) {
		name, letters := unknown.GetSpecifiedName(), unknown.GetSpecifiedShortnames()
		if len(name) > 1 {
			next = cmp.Or(flagHere(cmd, name), next)
		} else {
			next = cmp.Or(longFlags(cmd, cmp.Or(letters, name)), longFlags(cmd, name), next)
		}
	}
	return problem.Usage(next, "%v", err)
}

// longFlags lists the command's own flags that start with prefix.
func longFlags(cmd *cobra.Command, prefix string) string {
	var names []string
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && strings.HasPrefix(f.Name, prefix) {
			names = append(names, "--"+f.Name)
		}
	})
	return strings.Join(names, " or ")
}

// flagHere is what to write in place of a flag that cmd does not have; empty if nobody knows.
func flagHere(cmd *cobra.Command, name string) string {
	for c := cmd; c.HasParent(); c = c.Parent() {
		for _, sub := range c.Commands() {
			if sub.Name() == name { // kafka-topics --create
				return sub.CommandPath()
			}
		}
	}
	if here := otherFlags[name]; here != "" {
		return here
	}
	if name == "topic" || name == "group" {
		return fmt.Sprintf("the %s is an argument: %s", name, cmd.UseLine())
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if near := display.Nearest(name, names); near != "" {
		return "--" + near
	}
	return ""
}

// OneOf checks what a flag was given against the words it takes, in any case, and returns them as they are written.
func OneOf(flag string, given []string, valid ...string) (out []string, _ error) {
	for _, word := range given {
		i := slices.IndexFunc(valid, func(v string) bool { return strings.EqualFold(v, word) })
		if i < 0 {
			return nil, problem.Usage("--"+flag+" "+strings.Join(valid, "|"), "no %s %q", flag, word)
		}
		out = append(out, valid[i])
	}
	return out, nil
}
