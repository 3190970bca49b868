package security

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cmd/internal/records"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func Audit(a *shell.App) *cobra.Command {
	return shell.Noun("audit", "Verify the integrity of an audit trail", auditVerify(a))
}

// trailReport is what was found in a trail.
type trailReport struct {
	Dir   string    `json:"dir" doc:"or topic"`
	Files int       `json:"files"`
	First uint64    `json:"first" doc:"number of the first entry; retention deleted earlier ones"`
	Last  uint64    `json:"last" doc:"number of the last entry"`
	From  time.Time `json:"from" doc:"time of the first entry"`
	To    time.Time `json:"to" doc:"time of the last entry"`
	Lost  int64     `json:"lost" doc:"events that the trail reports it could not write"`
	Torn  int64     `json:"torn,omitempty" doc:"bytes of incomplete entries that the trail reports were found at startup"`
	Head  string    `json:"head" doc:"number and hash of the last entry; keep it elsewhere to verify later that nothing up to it has changed"`
}

func (r trailReport) Table() [][]string {
	where, setting := display.Count(r.Files, "file"), "audit.retention.bytes"
	if r.Files == 0 {
		where, setting = "the topic "+r.Dir, "the retention of the topic"
	}
	out := [][]string{
		{"entries", fmt.Sprintf("%d to %d, in %s", r.First, r.Last, where)},
		{"times", r.From.Format(time.RFC3339) + " to " + r.To.Format(time.RFC3339)},
	}
	if r.First > 1 {
		out = append(out, []string{"dropped", fmt.Sprintf("%d earlier entries, deleted by retention (%s)", r.First-1, setting)})
	}
	if r.Lost > 0 {
		out = append(out, []string{"lost", fmt.Sprintf("%d that could not be written", r.Lost)})
	}
	if r.Torn > 0 {
		out = append(out, []string{"torn", fmt.Sprintf("%d bytes of incomplete entries found at startup, as after a crash: see the files *%s in audit.dir", r.Torn, audit.TornSuffix)})
	}
	return append(out, []string{"head", r.Head}, nil, []string{"No entry was changed, removed or inserted."})
}

func auditVerify(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify DIR|TOPIC", Short: "Verify that no entry of an audit trail is missing or changed", Args: shell.ArgCount(1, 1, "the audit.dir of a broker, or with --node its audit.topic"),
		Long: "Verify the hash chain of a broker's audit trail: no entry is missing or changed. A user with write\n" +
			"access to the directory could still rewrite or truncate the whole trail. To detect that, store the\n" +
			"printed head elsewhere and pass it as --head next time.",
		Example: "  troupe audit verify /var/lib/troupe/audit\n  troupe audit verify /var/lib/troupe/audit --head 1204:5f0c...\n  troupe audit verify audit --node 2",
	}
	noted := cmd.Flags().String("head", "", "a head that was printed earlier: NUMBER:HASH")
	node := cmd.Flags().String("node", "", "read the entries that the node with this `ID` has copied to a topic")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (r trailReport, err error) {
		head, err := parseHead(*noted)
		if err != nil {
			return r, problem.Usage("name a head as this command printed it", "--head %q: %v", *noted, err)
		}
		var found audit.Report
		if *node == "" {
			found, err = verifyFiles(args[0], head)
		} else if err = a.SettleAnyway(cmd); err == nil {
			found, err = verifyTopic(a, ctx, args[0], *node, head)
		}
		if err != nil {
			return r, distrust(args[0], err)
		}
		if head.Number > 0 && head.Number < found.First && !found.Witnessed {
			return r, &problem.Error{What: "the given head can no longer be verified", Why: fmt.Sprintf("entry %d was deleted by retention", head.Number), Next: "save the head more often, or raise audit.retention.bytes"}
		}
		return trailReport{
			Dir: args[0], Files: found.Files, First: found.First, Last: found.Last, From: found.From, To: found.To, Lost: found.Lost, Torn: found.Torn,
			Head: fmt.Sprintf("%d:%x", found.Head.Number, found.Head.Hash),
		}, nil
	})
}

func verifyFiles(dir string, noted audit.Head) (audit.Report, error) {
	fsys, err := osenv.New().LookFS(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return audit.Report{}, &problem.Error{What: "no audit trail", Why: dir + " does not exist", Next: "name the audit.dir of a broker, or its audit.topic and --node", Kind: problem.NotFound, Cause: err}
	}
	if err != nil {
		return audit.Report{}, err
	}
	defer fsys.Close()
	return audit.Verify(fsys, noted)
}

// verifyTopic reads all that a topic has now.
func verifyTopic(a *shell.App, ctx context.Context, topic, node string, noted audit.Head) (audit.Report, error) {
	trail := &copiedTrail{name: "the records of node " + node, noted: noted, restored: isRestored(a, ctx)}
	out := &records.Sink{Print: trail, Keep: func(r *kgo.Record) bool { return string(r.Key) == node }}
	err := records.ConsumeDirect(a, ctx, &records.ConsumeFlags{}, []string{topic}, admin.OffsetRange{From: admin.Bound{Kind: admin.BoundStart}, AtEnd: true}, out)
	found, cut := trail.report()
	for _, before := range trail.chains[:max(0, len(trail.chains)-1)] {
		r, _ := before.Report()
		a.Say("entries %d to %d are from before a restore of the cluster, and are verified as a separate chain",
			r.First, r.Last)
	}
	if err == nil && found.Last == 0 {
		err = &problem.Error{What: "no audit trail", Why: topic + " has no record of node " + node, Next: "name the audit.topic of that node", Kind: problem.NotFound}
	}
	return found, cmp.Or(err, cut)
}

// distrust explains why a trail is not what a broker wrote.
func distrust(dir string, err error) error {
	if t := (*audit.Tampered)(nil); errors.As(err, &t) || errors.Is(err, audit.ErrCut) {
		return &problem.Error{What: "the audit trail in " + dir + " was modified or is corrupt", Why: err.Error(), Next: "compare it with a copy; earlier entries are intact", Kind: problem.Unhealthy, Cause: err}
	}
	return err
}

// parseHead reads NUMBER:HASH; nothing is no head.
func parseHead(s string) (h audit.Head, err error) {
	if s == "" {
		return h, nil
	}
	number, hash, _ := strings.Cut(s, ":")
	if h.Number, err = strconv.ParseUint(number, 10, 64); err != nil {
		return h, errors.New("it must begin with an entry number and a colon")
	}
	if n, err := hex.Decode(h.Hash[:], []byte(hash)[:min(len(hash), 2*len(h.Hash))]); err != nil || n < len(h.Hash) || len(hash) > 2*n {
		return h, fmt.Errorf("the hash has %d digits", 2*len(h.Hash))
	}
	return h, nil
}
