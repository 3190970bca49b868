package httpd

import "github.com/prometheus/client_golang/prometheus"

// tables reports the Iceberg tables that this broker writes, up to topicRowsMax.
func (c collector) tables(out chan<- prometheus.Metric) {
	if c.Tables == nil {
		return
	}
	all := c.Tables()
	for _, s := range all[:min(len(all), topicRowsMax)] {
		gauge := func(name, help string, v float64) { row{name, help, topicLabel}.gauge(out, v, s.Topic) }
		counter := func(name, help string, n int64) { row{name, help, topicLabel}.counter(out, float64(n), s.Topic) }
		row{"troupe_iceberg_state", "1 for the current state of a table.", []string{"topic", "state"}}.
			gauge(out, 1, s.Topic, string(s.State))
		if s.Lag >= 0 {
			gauge("troupe_iceberg_lag_records", "Committed offsets that a table lacks.", float64(s.Lag))
		}
		gauge("troupe_iceberg_lag_seconds", "Time since a table had last caught up.", float64(s.LagTime)/1000)
		gauge("troupe_iceberg_commit_interval_seconds", "Configured time between commits.", float64(s.Interval)/1000)
		counter("troupe_iceberg_commits_total", "Commits to a table.", s.Commits)
		counter("troupe_iceberg_commit_failures_total", "Failed commits to a table.", s.CommitFailures)
		if s.LastCommit > 0 {
			gauge("troupe_iceberg_last_commit_timestamp_seconds", "Time of the last commit.", float64(s.LastCommit)/1e3)
		}
		var refreshing float64
		if s.Refreshing {
			refreshing = 1
		}
		gauge("troupe_iceberg_refreshing", "1 while the source of an incomplete table is being read.", refreshing)
		gauge("troupe_iceberg_rows", "Rows of a table.", float64(s.Rows))
		gauge("troupe_iceberg_files", "Data files of a table's current snapshot.", float64(s.Files))
		gauge("troupe_iceberg_dead_letters", "Records in the dead-letter table.", float64(s.DeadLetters))
		gauge("troupe_iceberg_skipped_offsets", "Offsets deleted before the table had them.", float64(s.Skipped))
	}
}
