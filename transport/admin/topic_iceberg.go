package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// IcebergUnknown is the state of a table whose writer has not reported. The others are those of protocol.TableState.
const IcebergUnknown = "unknown"

// IcebergTable is the status of a topic's Iceberg table. Locations, queries and the texts of problems and warnings need
// READ or DESCRIBE_CONFIGS on the topic.
type IcebergTable struct {
	Topic     string `json:"topic"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Node      int32  `json:"node" doc:"the leader of partition 0, which writes the table; -1 for none"`
	State     string `json:"state" doc:"starting, waiting, running, incomplete, retrying, stopped or unknown"`
	Mode      string `json:"mode,omitempty" doc:"append or upsert; absent until the table exists"`
	Location  string `json:"location,omitempty" doc:"the table's directory"`
	Metadata  string `json:"metadata_location,omitempty" doc:"its current metadata file"`

	Problem  string   `json:"problem,omitempty" doc:"why it is incomplete, retrying, stopped or unknown"`
	Advice   string   `json:"advice,omitempty" doc:"what to do about the problem"`
	Warnings []string `json:"warnings,omitempty"`

	Appends    bool  `json:"appends,omitempty" doc:"it is or will be in append mode"`
	Refresh    int64 `json:"refresh_request,omitempty" doc:"set while it needs all rows of its source table again"`
	Refreshing bool  `json:"refreshing,omitempty" doc:"those are arriving"`

	Rebuild *IcebergRebuild `json:"rebuild,omitempty" doc:"present while iceberg.rebuild.id is set"`

	Lag           int64      `json:"lag" doc:"committed offsets that the table lacks, -1 if unknown"`
	LagSeconds    float64    `json:"lag_seconds" doc:"since the table had last caught up"`
	Lagging       bool       `json:"lagging" doc:"that is longer than five commit intervals and than a minute"`
	LastCommit    *time.Time `json:"last_commit" doc:"null before the first"`
	LastCommitAge *float64   `json:"last_commit_age_seconds"`

	Rows        int64 `json:"rows"`
	Files       int64 `json:"files" doc:"data files of the current snapshot"`
	Bytes       int64 `json:"bytes" doc:"of those files"`
	DeadLetters int64 `json:"dead_letters" doc:"records in the dead-letter table"`
	Skipped     int64 `json:"skipped_offsets" doc:"deleted from the topic before the table had them"`

	Query           string `json:"query,omitempty" doc:"reads the table in DuckDB"`
	DeadLetterQuery string `json:"dead_letter_query,omitempty" doc:"reads the dead letters in DuckDB"`
}

// IcebergRebuild is the progress of a table's rebuild.
type IcebergRebuild struct {
	ID      int64  `json:"id"`
	Begun   bool   `json:"begun" doc:"the new content is being written"`
	Done    bool   `json:"done" doc:"readers have it"`
	Rows    int64  `json:"rows" doc:"of the new content so far"`
	Lag     int64  `json:"lag" doc:"offsets that it lacks"`
	Waiting string `json:"waiting,omitempty" doc:"for what else than those"`
	Loss    string `json:"loss,omitempty" doc:"why it has stopped until the loss of rows is accepted"`
}

// IcebergReport is the result of DescribeIceberg.
type IcebergReport struct {
	Tables []IcebergTable // sorted by topic
	// HiddenStopped counts the stopped tables of topics that the principal may not describe, if no topic was named.
	HiddenStopped int
}

// DescribeIceberg returns the Iceberg tables of some topics, or of all. Apache Kafka has none.
func (c *Client) DescribeIceberg(ctx context.Context, topics ...string) (out IcebergReport, _ error) {
	list := c.describeBrokersHedged(ctx)
	if list.err != nil && problem.IsUnsupported(list.err) {
		return out, nil
	} else if list.err != nil {
		return out, list.err
	}
	var request kmsg.Tags
	tagged.TablesRequest.Set(&request, tagged.TablesQuery{Topics: topics})
	responses, missing := c.probeBrokers(ctx, list, request)
	if len(responses) == 0 && len(missing) > 0 {
		return out, fmt.Errorf("node %d: %s", missing[0].ID, missing[0].Error)
	}
	newest := map[string]tagged.Table{}
	for _, tags := range responses {
		result, err := tagged.TablesResponse.Get(tags)
		if err != nil {
			return out, err
		} else if result == nil {
			continue
		}
		out.HiddenStopped += result.HiddenStopped
		for _, t := range result.Tables { // a former leader may not know yet that it has been replaced
			if was, ok := newest[t.Topic]; !ok || t.LeaderEpoch > was.LeaderEpoch ||
				t.LeaderEpoch == was.LeaderEpoch && t.State != "" {
				newest[t.Topic] = t
			}
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(newest)) {
		out.Tables = append(out.Tables, newIcebergTable(newest[topic], missing, c.Config().Now()))
	}
	return out, nil
}

func newIcebergTable(s tagged.Table, missing []MissingNode, now time.Time) IcebergTable {
	t := IcebergTable{
		Topic: s.Topic, Namespace: s.Namespace, Name: s.Name, Node: int32(s.Leader), State: string(s.State),
		Mode: s.Mode, Location: s.Location, Metadata: s.Metadata, Problem: s.Problem, Advice: s.Advice,
		Warnings: s.Warnings, Lag: s.Lag, LagSeconds: float64(s.LagTime) / 1000,
		Lagging: s.LagTime/5 > s.Interval && s.LagTime > time.Minute.Milliseconds(),
		Rows:    s.Rows, Files: s.Files, Bytes: s.Bytes, DeadLetters: s.DeadLetters, Skipped: s.Skipped,
		Query: scanQuery(s.Location), Appends: s.Appends, Refresh: s.Refresh, Refreshing: s.Refreshing,
	}
	if s.Rebuild.ID != 0 {
		t.Rebuild = new(IcebergRebuild(s.Rebuild))
	}
	if s.External {
		t.Query = scanQuery(s.Metadata)
	}
	if s.DeadLetters > 0 {
		t.DeadLetterQuery = scanQuery(s.DeadLetterLocation)
	}
	if s.LastCommit > 0 {
		at := time.UnixMilli(s.LastCommit).UTC()
		t.LastCommit, t.LastCommitAge = &at, new(max(now.Sub(at).Seconds(), 0))
	}
	if s.State == "" {
		t.State, t.Lag, t.Problem = IcebergUnknown, -1, whyUnreported(t.Node, missing)
		t.Advice = "check the leader of partition 0, which writes the table"
	}
	return t
}

func whyUnreported(leader int32, missing []MissingNode) string {
	if leader < 0 {
		return "partition 0 has no leader"
	}
	if i := slices.IndexFunc(missing, func(n MissingNode) bool { return n.ID == leader }); i >= 0 {
		return fmt.Sprintf("no status from node %d: %s", leader, missing[i].Error)
	}
	return fmt.Sprintf("node %d does not report the table yet", leader)
}

// scanQuery returns the DuckDB query for a table's location, or nothing without one.
func scanQuery(location string) string {
	if location == "" {
		return ""
	}
	location = strings.TrimPrefix(location, "file://") // Iceberg does not percent-encode its locations
	return "SELECT * FROM iceberg_scan('" + strings.ReplaceAll(location, "'", "''") + "') LIMIT 10;"
}

func isIceberg(configs []kadm.Config) bool {
	return slices.ContainsFunc(configs, func(c kadm.Config) bool {
		return c.Key == "iceberg.enable" && strings.EqualFold(strings.TrimSpace(display.OrEmpty(c.Value)), "true")
	})
}

// addIceberg adds the tables. It makes no request if the settings say that there are none.
func (views TopicDescriptions) addIceberg(ctx context.Context, c *Client, configs kadm.ResourceConfigs) error {
	var topics []string
	for _, v := range views {
		if rc, err := configs.On(v.Topic, nil); err != nil || rc.Err != nil || isIceberg(rc.Configs) {
			topics = append(topics, v.Topic)
		}
	}
	if len(topics) == 0 {
		return nil
	}
	report, err := c.DescribeIceberg(ctx, topics...)
	if err != nil {
		return fmt.Errorf("the status of Iceberg tables: %w", err)
	}
	for i, v := range views {
		if at := slices.IndexFunc(report.Tables, func(t IcebergTable) bool { return t.Topic == v.Topic }); at >= 0 {
			views[i].Iceberg = &report.Tables[at]
		}
	}
	return nil
}
