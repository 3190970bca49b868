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
		Use: "adopt DIR...|FILE", Short: "Migrate the data of a stopped Apache Kafka broker", Args: shell.ArgCount(1, -1, "Kafka's log.dirs, or its server.properties"),
		Long: "Migrate the data of a stopped single-node Apache Kafka (3.3 or later, KRaft), given its log\n" +
			"directories or its server.properties: topics with their ids and records, settings, groups and\n" +
			"offsets, transactions, producer state, SCRAM users, ACLs and quotas.\n\n" +
			"On the same file system, rolled segments are hard-linked and only active ones are copied; otherwise\n" +
			"everything is copied. Kafka's directory is not changed: Kafka can start on it again, and deleting it\n" +
			"does not affect troupe.\n\n" +
			"A broker does not start on an interrupted migration. Repeat the command to start over.",
		Example: "  troupe adopt /var/lib/kafka --dry-run\n  troupe adopt /var/lib/kafka --to /var/lib/troupe\n  troupe adopt /etc/kafka/server.properties --to /disk1/troupe --to /disk2/troupe",
	}
	f := cmd.Flags()
	f.StringArrayVar(&to, "to", nil, "the new `DIR`, or one for each of Kafka's, in order (default: Kafka's directory with the suffix -troupe)")
	f.BoolVar(&dry, "dry-run", false, "only show what would be migrated and what would be skipped")
	f.BoolVar(&skip, "skip-unknown", false, "skip metadata records that this release does not know")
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
		return nil, problem.Usage("troupe adopt DIR", "%s has no log.dirs", out.file)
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
	return &problem.Error{What: "the migration was interrupted", Why: err.Error(), Next: "repeat the command to start over; Kafka's data is unchanged", Cause: err}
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
		out.Warning = "this command enforces no ACLs, so every client has full access: add Kafka's listeners and super.users, and authorizer.class.name=" + config.StandardAuthorizer
	}
	return out
}
