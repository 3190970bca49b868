package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// BackupReport is the state of a cluster's backup and restores, merged from all brokers.
type BackupReport struct {
	Enabled   bool                 `json:"enabled" doc:"at least one broker has backup.enable=true"`
	URL       string               `json:"url" doc:"empty without DESCRIBE on the cluster"`
	Series    string               `json:"series"`
	Latest    *status.RestorePoint `json:"latest,omitempty" doc:"the last restore point; absent if there is none"`
	Age       *float64             `json:"age_seconds" doc:"of the last restore point; null if there is none"`
	Oldest    *status.RestorePoint `json:"oldest,omitempty" doc:"the first restore point that has not expired"`
	Interval  int64                `json:"interval_ms"`
	Retention int64                `json:"retention_ms" doc:"-1 is unlimited"`
	Bytes     int64                `json:"bytes" doc:"of the records in the last restore point"`
	Pending   int64                `json:"pending_bytes" doc:"waiting for upload from all brokers"`
	Pins      []BackupPin          `json:"pins" nullable:"false"`
	Failure   string               `json:"last_failure,omitempty" doc:"why the last attempt has made no restore point"`
	Problems  []string             `json:"problems" nullable:"false" doc:"empty if the backup is healthy or off"`

	Warning string `json:"warning,omitempty" doc:"affects no restore, such as secret topics that points have in clear"`

	Omitted status.Omissions   `json:"omitted,omitzero" doc:"what the last restore point does not have"`
	Damaged status.PointRanges `json:"damaged_points,omitempty" doc:"they need missing, corrupt or archived objects"`

	Restores []status.RestoreProgress `json:"restores" nullable:"false" doc:"in the order of their starts"`

	Brokers  []BackupBroker `json:"brokers" nullable:"false" doc:"empty for Apache Kafka"`
	Missing  []MissingNode  `json:"missing_nodes,omitempty" doc:"nodes whose status is unknown"`
	Time     int64          `json:"time" doc:"the latest of the brokers' clocks, in Unix milliseconds"`
	Redacted bool           `json:"redacted,omitempty" doc:"names, URLs and reasons need DESCRIBE on the cluster"`

	// unseen has the restores that some broker does not know yet.
	unseen []string
}

// BackupPin keeps a restore point, and all later ones, beyond their retention.
type BackupPin struct {
	Point   int64  `json:"point"`
	Restore string `json:"restore" doc:"its ID; the restore may be that of another cluster"`
	Expires int64  `json:"expires" doc:"Unix milliseconds"`
}

// BackupBroker is one broker's part in the backup.
type BackupBroker struct {
	Node        int32  `json:"node"`
	Enabled     bool   `json:"enabled"`
	Coordinator bool   `json:"coordinator" doc:"it writes the restore points"`
	Latest      int64  `json:"latest_point" doc:"the last one that it has heard of, or 0"`
	Pending     int64  `json:"pending_bytes"`
	Problem     string `json:"problem,omitempty"`
}

// restorePhases are those of status.RestoreProgress, in order.
var restorePhases = []string{"pending", "loading", "copying", "done"}

var (
	errBackupUnsupported = &problem.Error{What: "this cluster does not support backups", Why: otherBrokers}
	errNodeFenced        = errors.New("the node is fenced")
)

// backupResponse is a broker's status, or why it is unknown.
type backupResponse struct {
	tagged.BackupResult
	node int32
	err  error
}

// DescribeBackup asks all brokers but the skipped ones for the state of the backup and of the restores.
func (c *Client) DescribeBackup(ctx context.Context, skip ...int32) (BackupReport, error) {
	list := c.describeBrokersHedged(ctx)
	if list.err != nil && problem.IsUnsupported(list.err) {
		return mergeBackup(nil), nil
	} else if list.err != nil {
		return BackupReport{}, list.err
	}
	var responses []*backupResponse
	var wait sync.WaitGroup
	for _, b := range list.Brokers {
		if slices.Contains(skip, b.NodeID) {
			continue
		}
		r := &backupResponse{node: b.NodeID, err: errNodeFenced}
		responses = append(responses, r)
		if !b.IsFenced {
			wait.Go(func() { r.BackupResult, r.err = c.askBackup(ctx, b.NodeID) })
		}
	}
	wait.Wait()
	if err := ctx.Err(); errors.Is(err, context.Canceled) { // after a deadline, the slow nodes are missing
		return BackupReport{}, err
	}
	return mergeBackup(responses), nil
}

func (c *Client) askBackup(ctx context.Context, node int32) (none tagged.BackupResult, _ error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	tagged.BackupRequest.Set(&req.UnknownTags, struct{}{})
	resp, err := req.RequestWith(ctx, c.Broker(int(node)))
	if err != nil { // the connection may have been stale
		resp, err = req.RequestWith(ctx, c.Broker(int(node)))
	}
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return none, err
	}
	result, err := tagged.BackupResponse.Get(&resp.UnknownTags)
	if result == nil {
		return none, cmp.Or[error](err, errBackupUnsupported)
	}
	return *result, nil
}

func mergeBackup(responses []*backupResponse) BackupReport {
	r := BackupReport{
		Pins: []BackupPin{}, Problems: []string{}, Restores: []status.RestoreProgress{}, Brokers: []BackupBroker{},
	}
	var known, enabled []*backupResponse
	var off, silent []int32
	for _, b := range responses {
		switch {
		case errors.Is(b.err, errBackupUnsupported):
			off = append(off, b.node)
			continue
		case b.err != nil:
			r.Missing = append(r.Missing, MissingNode{b.node, problem.Explain(b.err).Error()})
			if !errors.Is(b.err, errNodeFenced) {
				silent = append(silent, b.node)
			}
			continue
		case b.Status.Enabled:
			enabled = append(enabled, b)
		default:
			off = append(off, b.node)
		}
		known = append(known, b)
		if !strings.Contains(r.Warning, b.Status.Warning) {
			r.Warning = strings.TrimPrefix(r.Warning+"; "+b.Status.Warning, "; ")
		}
		r.addBroker(b)
	}
	if len(enabled) > 0 {
		// The newest report counts, because a node that has just started has heard of no restore point.
		r.setStatus(slices.MaxFunc(enabled, func(a, b *backupResponse) int {
			return cmp.Compare(a.Status.Latest.Time, b.Status.Latest.Time)
		}).Status)
		if len(off) > 0 {
			r.Problems = slices.Insert(r.Problems, 0,
				"backup.enable differs between the nodes: it is off on node "+display.List(off))
		}
	}
	r.mergeRestores(known, silent)
	return r
}

func (r *BackupReport) addBroker(b *backupResponse) {
	s := b.Status
	r.Brokers = append(r.Brokers, BackupBroker{
		Node: b.node, Enabled: s.Enabled, Coordinator: s.Enabled && int32(s.Coordinator) == b.node,
		Latest: s.Latest.Point, Pending: s.PendingBytes, Problem: s.Problem,
	})
	r.Pending, r.Time, r.Redacted = r.Pending+s.PendingBytes, max(r.Time, b.Now), r.Redacted || b.Redacted
	if s.Problem != "" && !slices.Contains(r.Problems, s.Problem) {
		r.Problems = append(r.Problems, s.Problem)
	}
}

func (r *BackupReport) setStatus(s status.Backup) {
	r.Enabled, r.URL, r.Series, r.Bytes, r.Failure = true, s.URL, s.Series, s.Bytes, s.Failure
	r.Interval, r.Retention = s.Interval.Milliseconds(), s.Retention.Milliseconds()
	r.Damaged = s.Damaged
	r.Omitted = s.Omitted
	if s.Retention < 0 {
		r.Retention = -1
	}
	if s.Latest.Point > 0 {
		r.Latest, r.Oldest, r.Age = &s.Latest, &s.Oldest, new(s.Age.Seconds())
	}
	for _, p := range s.Pins {
		r.Pins = append(r.Pins, BackupPin{Point: p.Point, Restore: p.Restore, Expires: p.Expires})
	}
}

// mergeRestores takes the earliest phase of each restore, so that what it promises holds on every broker. silent are
// the unfenced nodes without a response, any of which may be the only one that knows a problem.
func (r *BackupReport) mergeRestores(known []*backupResponse, silent []int32) {
	seen := map[string]int{}
	for _, b := range known {
		for _, p := range b.Restores {
			i := slices.IndexFunc(r.Restores, func(o status.RestoreProgress) bool { return o.ID == p.ID })
			seen[p.ID]++
			if i < 0 {
				r.Restores = append(r.Restores, p)
				continue
			}
			m := &r.Restores[i]
			if slices.Index(restorePhases, p.Phase) < slices.Index(restorePhases, m.Phase) {
				m.Phase, m.Independent = p.Phase, p.Independent
			}
			if len(p.Warnings) > len(m.Warnings) { // they are only appended
				m.Warnings = p.Warnings
			}
			m.RemainingBytes, m.Problem = max(m.RemainingBytes, p.RemainingBytes), cmp.Or(m.Problem, p.Problem)
		}
	}
	for i := range r.Restores {
		p := &r.Restores[i]
		p.Warnings = append([]string{}, p.Warnings...)
		if !p.Independent && len(silent) > 0 {
			p.Problem = cmp.Or(p.Problem, "node "+display.List(silent)+" does not respond")
		}
		if seen[p.ID] < len(known) {
			r.unseen = append(r.unseen, p.ID)
		}
	}
	slices.SortStableFunc(r.Restores, func(a, b status.RestoreProgress) int {
		return cmp.Compare(a.Started, b.Started)
	})
}

// Unknown returns an error if no broker has reported its status.
func (r BackupReport) Unknown() error {
	switch {
	case len(r.Brokers) > 0:
		return nil
	case len(r.Missing) > 0:
		return &problem.Error{
			What: "the state of the backup is unknown", Next: "troupe cluster health",
			Why: fmt.Sprintf("node %d: %s", r.Missing[0].ID, r.Missing[0].Error),
		}
	}
	return errBackupUnsupported
}

// RestoreName says what a restore brings back: "the cluster" or "topic NAME".
func RestoreName(p status.RestoreProgress) string {
	if p.Topic == "" {
		return "the cluster"
	}
	return "topic " + p.Topic
}
