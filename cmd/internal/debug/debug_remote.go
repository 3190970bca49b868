package debug

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/remotelog"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const remoteHelp = `

It needs no broker and changes nothing. URL is remote.storage.url. Credentials come from the cloud's
default chain, such as $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY. TOPIC is a name or a topic ID.`

func debugRemote(a *shell.App) *cobra.Command {
	return shell.Noun("remote", "Read the object store of tiered storage without a broker",
		remoteList(a), remoteVerify(a), remoteRead(a))
}

// remoteLog is one partition in the store, or records of it that were set aside.
type remoteLog struct {
	Topic     string   `json:"topic"`
	TopicID   string   `json:"topic_id"`
	Partition int32    `json:"partition"`
	Start     int64    `json:"start_offset"`
	End       int64    `json:"end_offset" doc:"exclusive"`
	Bytes     int64    `json:"bytes"`
	SetAside  bool     `json:"set_aside,omitempty" doc:"a later leader has used these offsets again"`
	Problems  []string `json:"problems,omitempty" doc:"what verify could not read"`
}

func describeRemote(l remotelog.Log) remoteLog {
	return remoteLog{
		Topic: l.Topic, TopicID: l.Partition.Topic.String(), Partition: l.Partition.Partition,
		Start: l.Start, End: l.End, Bytes: l.Bytes, SetAside: l.SetAside,
	}
}

func remoteTable(logs []remoteLog) [][]string {
	out := [][]string{{"TOPIC", "ID", "PARTITION", "START", "END", "SIZE", ""}}
	var problems [][]string
	for _, l := range logs {
		note := ""
		if l.SetAside {
			note = "set aside"
		}
		out = append(out, []string{l.Topic, l.TopicID, display.Decimal(l.Partition), display.Decimal(l.Start),
			display.Decimal(l.End), display.Bytes(l.Bytes), note})
		for _, p := range l.Problems {
			problems = append(problems, []string{"PROBLEM " + p})
		}
	}
	if len(problems) > 0 {
		out = append(append(out, nil), problems...)
	}
	return out
}

func remoteList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list URL [TOPIC...]", Short: "List the partitions in an object store",
		Long:    "List the partitions in an object store, with their offsets and sizes." + remoteHelp,
		Example: "  troupe debug remote list s3://bucket/prefix", Args: shell.ArgCount(1, -1, "the URL of a store"),
	}
	store := addClusterFlags(a, cmd)
	return shell.PrintsTable(a, cmd, remoteTable, func(ctx context.Context, args []string) ([]remoteLog, error) {
		_, logs, err := store.open(ctx, args[0], args[1:])
		if err != nil {
			return nil, err
		}
		defer store.close()
		out := []remoteLog{}
		for _, l := range logs {
			out = append(out, describeRemote(l))
		}
		return out, nil
	})
}

func remoteVerify(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify URL [TOPIC...]", Short: "Download and check every object in an object store",
		Long: "Download every object of the topics, or of all topics, and check its checksums. The exit code is 4\n" +
			"if an object is missing or corrupt." + remoteHelp,
		Example: "  troupe debug remote verify s3://bucket/prefix orders",
		Args:    shell.ArgCount(1, -1, "the URL of a store"),
	}
	store := addClusterFlags(a, cmd)
	return shell.PrintsTable(a, cmd, remoteTable, func(ctx context.Context, args []string) ([]remoteLog, error) {
		r, logs, err := store.open(ctx, args[0], args[1:])
		if err != nil {
			return nil, err
		}
		defer store.close()
		out, faults := []remoteLog{}, 0
		for _, l := range logs {
			row := describeRemote(l)
			err := r.Read(l, 0, func(c remotelog.Chunk) error {
				if c.Err != nil && !errors.Is(c.Err, remotelog.ErrExpired) {
					row.Problems, faults = append(row.Problems, unreadableChunk(l, c)), faults+1
				}
				return nil
			})
			if err != nil {
				return nil, err
			}
			out = append(out, row)
		}
		return out, remoteFaults(faults)
	})
}

func unreadableChunk(l remotelog.Log, c remotelog.Chunk) string {
	return fmt.Sprintf("%s:%d, offsets %d to %d: %v", l.Topic, l.Partition.Partition, c.Start, c.End-1, c.Err)
}

func remoteFaults(n int) error {
	if n == 0 {
		return nil
	}
	return &problem.Error{What: display.Count(n, "offset range") + " cannot be read", Kind: problem.Unhealthy}
}

// remoteSelection is what the read command prints of a topic.
type remoteSelection struct {
	partitions []int32
	offset     int64
	setAside   bool
}

func remoteRead(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "read URL TOPIC", Short: "Print a topic's records from an object store",
		Long: "Print the uploaded records of a topic as JSON lines, which 'troupe produce -J' reads, partition by\n" +
			"partition. Aborted transactions are left out. Offsets that cannot be read are named and skipped, and\n" +
			"the exit code is then 4." + remoteHelp,
		Example: "  troupe debug remote read s3://bucket/prefix orders > orders.jsonl",
		Args:    shell.ArgCount(2, 2, "the URL of a store and a topic"),
	}
	store, want := addClusterFlags(a, cmd), remoteSelection{}
	cmd.Flags().Int32SliceVarP(&want.partitions, "partitions", "p", nil, "only these `partitions`")
	cmd.Flags().Int64Var(&want.offset, "from-offset", 0, "begin at this `offset` in each partition")
	cmd.Flags().BoolVar(&want.setAside, "set-aside", false, "print the set-aside records instead")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if want.offset < 0 {
			return problem.Usage("0 or more", "--from-offset is %d", want.offset)
		}
		r, logs, err := store.open(cmd.Context(), args[0], args[1:])
		if err != nil {
			return err
		}
		defer store.close()
		if logs, err = want.of(logs); err != nil {
			return err
		}
		w, faults := bufio.NewWriter(a.Out), 0
		for _, l := range logs {
			err = r.Read(l, want.offset, func(c remotelog.Chunk) error {
				if c.Err == nil {
					return printChunk(w, l, c)
				}
				faults++
				_, err := fmt.Fprintln(a.Err, "skipped", display.Visible(unreadableChunk(l, c)))
				return err
			})
			if err != nil {
				break
			}
		}
		return cmp.Or(err, w.Flush(), remoteFaults(faults))
	}
	return cmd
}

// of returns the selected logs of one topic.
func (s remoteSelection) of(logs []remotelog.Log) ([]remotelog.Log, error) {
	first, last := logs[0], logs[len(logs)-1]
	if first.Partition.Topic != last.Partition.Topic {
		return nil, problem.Usage("one of the IDs that 'troupe debug remote list' shows",
			"the store has several topics named %s", first.Topic)
	}
	for _, p := range s.partitions {
		if !slices.ContainsFunc(logs, func(l remotelog.Log) bool { return l.Partition.Partition == p }) {
			what := fmt.Sprintf("the store has no partition %d of %s", p, first.Topic)
			return nil, &problem.Error{What: what, Kind: problem.NotFound}
		}
	}
	logs = slices.DeleteFunc(logs, func(l remotelog.Log) bool {
		wanted := len(s.partitions) == 0 || slices.Contains(s.partitions, l.Partition.Partition)
		return !wanted || l.SetAside != s.setAside
	})
	if len(logs) == 0 {
		return nil, &problem.Error{What: "the store has no set-aside records of " + first.Topic, Kind: problem.NotFound}
	}
	return logs, nil
}

func printChunk(w io.Writer, l remotelog.Log, c remotelog.Chunk) error {
	var decoder record.Decoder
	for b := range c.Batches {
		if b.IsControl() || c.Aborted(b) {
			continue
		}
		if err := readable(b, &decoder); err != nil {
			return fmt.Errorf("%s:%d, the batch at offset %d: %w", l.Topic, l.Partition.Partition, b.BaseOffset(), err)
		}
		for _, r := range recordsOf(b, &decoder) {
			r.Topic, r.Partition = l.Topic, &l.Partition.Partition
			if *r.Offset < c.Start || *r.Offset >= c.End {
				continue
			}
			line, err := display.JSON(r)
			if err == nil {
				_, err = fmt.Fprintf(w, "%s\n", line)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
