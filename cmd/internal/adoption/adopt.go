package adoption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/adopt"
	"github.com/troupe-broker/troupe/cmd/internal/providers"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// adoption is what of a Kafka broker's data was adopted, or would be.
type adoption struct {
	Cluster  string         `json:"cluster_id"`
	Node     int32          `json:"node_id"`
	From     []string       `json:"from" doc:"Kafka's directories, which are not changed"`
	To       []string       `json:"to"`
	Topics   []adoptedTopic `json:"topics"`
	Settings int            `json:"settings" doc:"of topics, groups and brokers"`
	Users    int            `json:"scram_credentials"`
	ACLs     int            `json:"acls"`
	Quotas   int            `json:"quotas"`
	Linked   int64          `json:"linked" doc:"bytes in hard-linked files, which neither broker changes"`
	Copied   int64          `json:"copied" doc:"bytes"`
	Left     []leftBehind   `json:"left_behind"`
	DryRun   bool           `json:"dry_run,omitempty"`
	Start    string         `json:"start" doc:"the command that runs a broker on it"`
	Warning  string         `json:"warning,omitempty" doc:"what that command lacks"`

	Nodes   []adoptedNode `json:"nodes" doc:"the given brokers; node_id, start and warning above are the first one's"`
	Brokers []int32       `json:"brokers,omitempty" doc:"all brokers of the cluster"`
	Shares  int           `json:"share_partitions" doc:"positions of share groups"`
	Notes   []string      `json:"notes,omitempty"`
	Reports []string      `json:"reports,omitempty" doc:"the files that --write-report wrote"`
}

type adoptedNode struct {
	Node    int32    `json:"node_id"`
	From    []string `json:"from"`
	To      []string `json:"to"`
	Done    bool     `json:"already_adopted,omitempty" doc:"by an earlier run, from the same data"`
	Start   string   `json:"start"`
	Warning string   `json:"warning,omitempty"`
}

type adoptedTopic struct {
	Topic      string `json:"topic"`
	Partitions int    `json:"partitions"`
	Bytes      int64  `json:"bytes" doc:"of all files"`
	ID         string `json:"topic_id"`
}

type leftBehind struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

func (d *adoption) Table() [][]string {
	if len(d.Reports) > 0 {
		return [][]string{
			{fmt.Sprintf("wrote %s for cluster %s; nothing was adopted", strings.Join(d.Reports, ", "), d.Cluster)},
			{"reports contain Kafka's metadata, with credentials: keep them private"},
			{"next: copy the reports of all nodes into one directory on each broker, and run this command there " +
				"with --reports DIR in place of --write-report"},
		}
	}
	out := [][]string{{"TOPIC", "PARTITIONS", "SIZE", "TOPIC ID"}}
	partitions := 0
	for _, t := range d.Topics {
		partitions += t.Partitions
		out = append(out, []string{t.Topic, display.Decimal(t.Partitions), display.Bytes(t.Bytes), t.ID})
	}
	if len(d.Left) > 0 {
		out = append(out, nil, []string{"LEFT BEHIND", "WHY"})
		for _, l := range d.Left {
			out = append(out, []string{l.What, l.Why})
		}
	}
	out = append(out, nil)
	for _, n := range d.Nodes {
		done := "adopted"
		if n.Done {
			done = "already adopted"
		} else if d.DryRun {
			done = "would be adopted"
		}
		out = append(out, []string{fmt.Sprintf("%s: broker %d of cluster %s, from %s in %s",
			done, n.Node, d.Cluster, strings.Join(n.From, ", "), strings.Join(n.To, ", "))})
	}
	out = append(out,
		[]string{fmt.Sprintf("%s with %s, %s, %s, %s, %s", display.Count(len(d.Topics), "topic"), display.Count(partitions, "partition"),
			display.Count(d.Settings, "setting"), display.Count(d.Users, "SCRAM credential"), display.Count(d.ACLs, "ACL"), display.Count(d.Quotas, "quota"))},
		[]string{fmt.Sprintf("%s linked, %s copied", display.Bytes(d.Linked), display.Bytes(d.Copied))})
	if d.Shares > 0 {
		out = append(out, []string{display.Count(d.Shares, "share group position")})
	}
	for _, note := range d.Notes {
		out = append(out, []string{"note: " + note})
	}
	for _, n := range d.Nodes {
		who := "it"
		if len(d.Brokers) > 1 {
			who = fmt.Sprint("node ", n.Node)
		}
		if out = append(out, []string{"start " + who + " with: " + n.Start}); n.Warning != "" {
			out = append(out, []string{"warning: " + n.Warning})
		}
	}
	return out
}

// oldHome is where Kafka's data is: directories, or the file that names them.
type oldHome struct {
	dirs    []string
	file    string // Kafka's server.properties; empty if it was not given
	apart   bool   // it names metadata.log.dir
	guarded bool   // it names an authorizer

	settings []protocol.ConfigEntry // of the file, sorted
	to       []string               // the new directories
}

// Adopt returns the command.
func Adopt(a *shell.App) *cobra.Command {
	var o adoptOptions
	cmd := &cobra.Command{
		Use: "adopt DIR...|FILE...", Short: "Migrate the data of a stopped Apache Kafka broker or cluster",
		Args: shell.ArgCount(1, -1, "Kafka's log.dirs, or its server.properties"),
		Long: "Migrate the data of a stopped Apache Kafka cluster (3.3 or later, KRaft), given the log\n" +
			"directories or the server.properties of each node: topics with their ids and records, settings,\n" +
			"groups and offsets, transactions, producer state, SCRAM users, ACLs and quotas.\n\n" +
			"If the nodes are on separate machines, run --write-report on each, copy all reports to every\n" +
			"broker, and run --reports there.\n\n" +
			"On the same file system, rolled segments are hard-linked and only active ones are copied; otherwise\n" +
			"everything is copied. Kafka's directory is not changed: Kafka can start on it again, and deleting it\n" +
			"does not affect troupe.\n\n" +
			"A broker does not start on an interrupted migration. Repeat the command to finish it.",
		Example: "  troupe adopt /var/lib/kafka --dry-run\n" +
			"  troupe adopt /etc/kafka/server.properties --to /disk1/troupe --to /disk2/troupe\n" +
			"  troupe adopt node1.properties node2.properties node3.properties\n" +
			"  troupe adopt /etc/kafka/server.properties --write-report reports\n" +
			"  troupe adopt /etc/kafka/server.properties --reports reports",
	}
	f := cmd.Flags()
	f.StringArrayVar(&o.to, "to", nil, "the new `DIR`: one for each node or for each of Kafka's, in order "+
		"(default: Kafka's directory with the suffix -troupe)")
	f.BoolVar(&o.dry, "dry-run", false, "only show what would be migrated and what would be skipped")
	f.BoolVar(&o.skip, "skip-unknown", false, "skip metadata records that this release does not know")
	f.StringVar(&o.writeReport, "write-report", "", "only check this node, and write its report into `DIR`")
	f.StringVar(&o.reports, "reports", "", "the `DIR` with the reports of all nodes")
	cmd.MarkFlagsMutuallyExclusive("write-report", "reports")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (*adoption, error) {
		if f.Changed("write-report") && o.writeReport == "" || f.Changed("reports") && o.reports == "" {
			return nil, problem.Usage("--write-report DIR, or --reports DIR", "the directory name is empty")
		}
		return o.run(ctx, args)
	})
}

// findOldHome reads an argument: a directory, or Kafka's file.
func findOldHome(arg string) (*oldHome, error) {
	info, err := os.Stat(arg)
	if err != nil || info.IsDir() {
		return &oldHome{dirs: []string{arg}}, nil
	}
	out := &oldHome{file: arg}
	text, err := os.ReadFile(out.file)
	if err != nil {
		return nil, err
	}
	entries, err := config.ParseProperties(string(text))
	if err != nil {
		return nil, &problem.Error{What: "cannot read " + out.file, Why: err.Error(), Kind: problem.Invalid}
	}
	if entries, _, err = providers.Resolve(entries); err != nil {
		return nil, err
	}
	entries = config.Sort(entries)
	out.settings = entries
	out.guarded = out.setting("authorizer.class.name") != ""
	out.dirs = config.SplitList(cmp.Or(out.setting("log.dirs"), out.setting("log.dir")))
	if metadata := out.setting("metadata.log.dir"); metadata != "" && out.setting("process.roles") == "controller" {
		out.dirs = []string{metadata}
	}
	if len(out.dirs) == 0 {
		return nil, problem.Usage("troupe adopt DIR", "%s has no log.dirs", out.file)
	}
	if metadata, ok := config.Find(entries, "metadata.log.dir"); ok && metadata != "" {
		if out.apart = true; !slices.Contains(out.dirs, metadata) {
			out.dirs = append(out.dirs, metadata)
		}
	}
	return out, nil
}

// adoptionFailure says what a failure comes to.
func adoptionFailure(ctx context.Context, err error) error {
	var refused *adopt.Refused
	switch {
	case errors.As(err, &refused):
		return &problem.Error{What: "nothing was adopted", Why: refused.Why, Next: refused.Next, Cause: err}
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return &problem.Error{What: "the migration was interrupted", Why: err.Error(), Next: "repeat the command to start over; Kafka's data is unchanged", Cause: err}
}

func newAdoption(found *adopt.Cluster, nodes []*oldHome, dry bool) *adoption {
	out := &adoption{
		Cluster: found.ID, Node: -1, From: []string{}, To: []string{}, Topics: []adoptedTopic{}, Left: []leftBehind{},
		Settings: found.Settings, Users: found.Users, ACLs: found.ACLs, Quotas: found.Quotas, DryRun: dry,
		Nodes: []adoptedNode{}, Shares: found.SharePartitions,
	}
	for _, t := range found.Topics() {
		out.Topics = append(out.Topics, adoptedTopic{t.Name, t.Partitions, t.Bytes, t.ID.String()})
	}
	for _, l := range found.Left {
		out.Left = append(out.Left, leftBehind(l))
	}
	for _, b := range found.Brokers {
		out.Brokers = append(out.Brokers, int32(b.ID))
	}
	for i, a := range found.Local {
		from := nodes[slices.IndexFunc(nodes, func(h *oldHome) bool { return slices.Contains(h.to, a.MetadataDir) })]
		n := adoptedNode{Node: int32(a.Node), From: from.dirs, To: from.to, Done: a.Done}
		if len(found.Brokers) > 0 { // unknown while reports are written
			set := from.startSettings(a, found.Brokers)
			n.Start, n.Warning = from.startCommand(set), from.startWarning(found, set)
		}
		if i == 0 {
			out.Node, out.Start, out.Warning = n.Node, n.Start, n.Warning
		}
		out.Nodes, out.From, out.To = append(out.Nodes, n), append(out.From, n.From...), append(out.To, n.To...)
		out.Linked, out.Copied = out.Linked+a.Linked, out.Copied+a.Copied
	}
	if len(found.Controllers) > 0 {
		out.Notes = append(out.Notes, fmt.Sprintf("the dedicated controllers %v get no new directory: "+
			"troupe's brokers form the metadata quorum", found.Controllers))
	}
	if len(found.Unread) > 0 {
		out.Notes = append(out.Notes, fmt.Sprintf("the controllers %v were not given, "+
			"so metadata changes that no broker has fetched are left out", found.Unread))
	}
	if len(out.Brokers) > 1 {
		out.Notes = append(out.Notes, fmt.Sprintf("clients are served once all of the nodes %v have started, "+
			"in any order", out.Brokers))
	}
	return out
}
