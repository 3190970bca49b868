package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// icebergFaults explains why a table does not keep up with its topic. The texts continue "the table".
func icebergFaults(t admin.IcebergTable) (out Reasons) {
	next := cmp.Or(t.Advice, fmt.Sprintf("check the log of node %d", t.Node))
	switch {
	case t.State == string(protocol.TableStopped):
		out.report(condition.TableStopped, StatusFail, "is stopped", next, t.Problem)
	case t.State == string(protocol.TableRetrying):
		out.report(condition.TableLags, StatusWarn, "is retrying after a failure", next, t.Problem)
	case t.State == string(protocol.TableIncomplete) && t.Refreshing:
		out.report(condition.TableLags, StatusWarn, "is incomplete until its source table has been read", next)
	case t.State == string(protocol.TableIncomplete):
		out.report(condition.TableDiffers, StatusFail, "is incomplete", next, t.Problem)
	case t.State == admin.IcebergUnknown:
		out.report(condition.TableLags, StatusWarn, "has an unknown state", next, t.Problem)
	case t.Lagging:
		out.report(condition.TableLags, StatusWarn, "has not caught up for "+display.Age(&t.LagSeconds),
			fmt.Sprintf("check the CPU of node %d and the throughput of the object store", t.Node))
	}
	return out
}

// icebergRemarks explains what a table lacks. That stays true once the cause is gone, so it is no fault of the cluster.
func icebergRemarks(t admin.IcebergTable) (out Reasons) {
	if t.DeadLetters > 0 {
		out.report(condition.TableIncomplete, StatusWarn, "has "+display.Count(int(t.DeadLetters), "dead letter"),
			"'troupe topic describe "+ShellWord(t.Topic, "TOPIC")+"' shows a query for them")
	}
	if t.Skipped > 0 {
		out.report(condition.TableIncomplete, StatusWarn,
			"has skipped "+display.Count(int(t.Skipped), "offset")+" that the topic had deleted",
			"keep iceberg.retention.wait.ms longer than any outage of the table")
	}
	isHint := func(warning string) bool { return strings.HasPrefix(warning, "hint: ") } // the table lacks nothing
	if warnings := slices.DeleteFunc(slices.Clone(t.Warnings), isHint); len(warnings) > 0 {
		out.report(condition.TableIncomplete, StatusWarn, "has warnings", "", warnings...)
	}
	return out
}

// iceberg reports the problems of Iceberg tables. A cluster without any gets no finding.
func (h *Report) iceberg(ctx context.Context, c *admin.Client) {
	if r, err := c.DescribeIceberg(ctx); err == nil {
		h.noteIceberg(r)
	} else if !h.unhealthy() { // otherwise the cluster is unhealthy already, and may have no table
		h.unknown(icebergCheck, "cannot read the status", err)
	}
}

const icebergCheck = "iceberg tables"

func (h *Report) noteIceberg(r admin.IcebergReport) {
	before := len(h.Findings)
	for _, t := range r.Tables {
		detail := func(r Reason) string {
			text := "the table of " + t.Topic + " " + r.Says
			if len(r.Evidence) > 0 {
				text += ": " + strings.Join(abridge(r.Evidence), "; ")
			}
			return text
		}
		for _, r := range append(icebergFaults(t), icebergRemarks(t)...) {
			h.report(condition.Named(r.Condition).On(t.Topic, detail(r)).WithNext(r.Next))
		}
	}
	if r.HiddenStopped > 0 {
		f := condition.TableStopped.On("", display.Are(r.HiddenStopped, "table")+" stopped or incomplete")
		h.report(f.WithNext("run the check with DESCRIBE on all topics for the details"))
	}
	if len(r.Tables) > 0 && len(h.Findings) == before {
		h.pass(icebergCheck, display.Count(len(r.Tables), "table")+", none stopped, retrying or lagging")
	}
}

// icebergFacts is what the brokers report of one topic's table, or why that is unknown.
type icebergFacts struct {
	admin.IcebergReport
	err error
}

func (f icebergFacts) reasons() (out Reasons) {
	for _, t := range f.Tables {
		out = append(icebergFaults(t), icebergRemarks(t)...)
		for i := range out {
			out[i].Says = "its Iceberg table " + t.Namespace + "." + t.Name + " " + out[i].Says
		}
	}
	out.unknown("whether it has an Iceberg table with a problem", f.err)
	return out
}
