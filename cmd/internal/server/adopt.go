package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/adopt"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// adoption is what of a Kafka broker's data was adopted, or would be.
type adoption struct {
	Cluster  string         `json:"cluster_id"`
	Node     int32          `json:"node_id"`
	From     []string       `json:"from" doc:"Kafka's directories, which stay as they are"`
	To       []string       `json:"to"`
	Topics   []adoptedTopic `json:"topics"`
	Settings int            `json:"settings" doc:"of topics, groups and brokers"`
	Users    int            `json:"scram_credentials"`
	ACLs     int            `json:"acls"`
	Quotas   int            `json:"quotas"`
	Linked   int64          `json:"linked" doc:"bytes that both brokers have in the same files, which neither changes"`
	Copied   int64          `json:"copied" doc:"bytes"`
	Left     []leftBehind   `json:"left_behind"`
	DryRun   bool           `json:"dry_run,omitempty"`
	Start    string         `json:"start" doc:"the command that runs a broker on it"`
	Warning  string         `json:"warning,omitempty" doc:"what that command lacks"`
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
	done := "adopted"
	if d.DryRun {
		done = "would be adopted"
	}
	out = append(out, nil,
		[]string{fmt.Sprintf("%s: broker %d of cluster %s, from %s in %s", done, d.Node, d.Cluster, strings.Join(d.From, ", "), strings.Join(d.To, ", "))},
		[]string{fmt.Sprintf("%s with %s, %s, %s, %s, %s", display.Count(len(d.Topics), "topic"), display.Count(partitions, "partition"),
			display.Count(d.Settings, "setting"), display.Count(d.Users, "SCRAM credential"), display.Count(d.ACLs, "ACL"), display.Count(d.Quotas, "quota"))},
		[]string{fmt.Sprintf("%s linked, %s copied", display.Bytes(d.Linked), display.Bytes(d.Copied))},
		[]string{"start it with: " + d.Start})
	if d.Warning != "" {
		out = append(out, []string{"warning: " + d.Warning})
	}
	return out
}

// oldHome is where Kafka's data is: directories, or the file that names them.
type oldHome struct {
	dirs    []string
	file    string // Kafka's server.properties; empty if it was not given
	apart   bool   // it names metadata.log.dir
	guarded bool   // it names an authorizer
}

func Adopt(a *shell.App) *cobra.Command {
	var to []string
	var dry, skip bool
	cmd := &cobra.Command{
		Use: "adopt DIR...|FILE", Short: "Move in from Apache Kafka: take over the data of a stopped broker", Args: shell.ArgCount(1, -1, "Kafka's log.dirs, or its server.properties"),
		Long: "Take over the data directories of an Apache Kafka broker (3.3 or later in KRaft mode, one node, stopped), or those that its server.properties names:\n" +
			"topics with their ids and records, settings, groups with their offsets, transactions, idempotent producers, SCRAM users, ACLs and quotas.\n\n" +
			"Nothing large is copied: segments that are full are linked into the new directory, and only the last one of each partition is copied. That needs the new\n" +
			"directory on the same file system; elsewhere everything is copied. Kafka's directory stays as it is, and Kafka can start on it again. Who deletes it later\n" +
			"takes nothing from troupe.\n\n" +
			"If it is interrupted no broker starts on what there is; adopt again, and it begins anew.",
		Example: "  troupe adopt /var/lib/kafka --dry-run\n  troupe adopt /var/lib/kafka --to /var/lib/troupe\n  troupe adopt /etc/kafka/server.properties --to /disk1/troupe --to /disk2/troupe",
	}
	f := cmd.Flags()
	f.StringArrayVar(&to, "to", nil, "the new `DIR`, or one for each of Kafka's, in their order (default: beside it, with -troupe at the end)")
	f.BoolVar(&dry, "dry-run", false, "show what would be taken and what would be left behind, and change nothing")
	f.BoolVar(&skip, "skip-unknown", false, "leave out records of the metadata that this release does not know")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (*adoption, error) {
		from, err := findOldHome(args)
		if err != nil {
			return nil, err
		}
		if len(to) == 0 {
			for _, dir := range from.dirs {
				to = append(to, filepath.Clean(dir)+"-troupe")
			}
		}
		for _, paths := range [][]string{from.dirs, to} {
			for i := range paths {
				if paths[i], err = filepath.Abs(paths[i]); err != nil {
					return nil, err
				}
			}
		}
		found, err := adopt.Look(osenv.New(), adopt.Config{From: from.dirs, To: to, SkipUnknown: skip, Build: shell.Version, Logger: slog.New(slog.DiscardHandler)})
		defer found.Close()
		if err == nil && !dry {
			err = found.Carry(ctx)
		}
		if err != nil {
			return nil, adoptionFailure(ctx, err)
		}
		return newAdoption(found, from, to, dry), nil
	})
}

// findOldHome reads the arguments: directories, or Kafka's file.
func findOldHome(args []string) (*oldHome, error) {
	info, err := os.Stat(args[0])
	if err != nil || info.IsDir() || len(args) > 1 {
		return &oldHome{dirs: args}, nil
	}
	out := &oldHome{file: args[0]}
	text, err := os.ReadFile(out.file)
	if err != nil {
		return nil, err
	}
	entries, err := config.ParseProperties(string(text))
	if err != nil {
		return nil, &problem.Error{What: "cannot read " + out.file, Why: err.Error(), Kind: problem.Invalid}
	}
	entries = config.Sort(entries)
	authorizer, _ := config.Find(entries, "authorizer.class.name")
	out.guarded = strings.TrimSpace(authorizer) != ""
	dirs, ok := config.Find(entries, "log.dirs")
	if !ok {
		dirs, ok = config.Find(entries, "log.dir")
	}
	if !ok {
		return nil, problem.Usage("troupe adopt DIR", "%s does not say where Kafka's data is: it has no log.dirs", out.file)
	}
	out.dirs = config.SplitList(dirs)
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
	return &problem.Error{What: "the adoption ended in the middle", Why: err.Error(), Next: "the same command once more, which begins anew; Kafka's data is as it was", Cause: err}
}

func newAdoption(found *adopt.Adoption, from *oldHome, to []string, dry bool) *adoption {
	out := &adoption{
		Cluster: found.Cluster, Node: int32(found.Node), From: from.dirs, To: to, Topics: []adoptedTopic{}, Settings: found.Settings, Users: found.Users, ACLs: found.ACLs,
		Quotas: found.Quotas, Linked: found.Linked, Copied: found.Copied, Left: []leftBehind{}, DryRun: dry,
	}
	for _, t := range found.Topics {
		out.Topics = append(out.Topics, adoptedTopic{t.Name, t.Partitions, t.Bytes, t.ID.String()})
	}
	for _, l := range found.Left {
		out.Left = append(out.Left, leftBehind(l))
	}
	out.Start = fmt.Sprintf("troupe start --set node.id=%d", out.Node)
	if from.file != "" {
		out.Start = "troupe start --config " + from.file
	}
	out.Start += " --set log.dirs=" + strings.Join(found.LogDirs, ",")
	if from.apart || found.MetadataDir != found.LogDirs[0] {
		out.Start += " --set metadata.log.dir=" + found.MetadataDir
	}
	if found.ACLs > 0 && !from.guarded {
		out.Warning = "so started it heeds no ACL, and whoever is let in may do everything: give it the listeners and super.users that Kafka had, and authorizer.class.name=" + config.StandardAuthorizer
	}
	return out
}
