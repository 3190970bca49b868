package httpd

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/partition/backup"
)

func (c collector) backups(out chan<- prometheus.Metric) {
	if c.Backups != nil {
		status, restores := c.Backups()
		backupMetrics(out, status)
		restoreMetrics(out, restores)
	}
}

// backupMetrics reports nothing without backup.enable.
func backupMetrics(out chan<- prometheus.Metric, s backup.Status) {
	if !s.Enabled {
		return
	}
	requests := row{"troupe_backup_requests_total", "Requests to the backup's store.", []string{"operation"}}
	failed := row{"troupe_backup_errors_total", "Failed requests to the backup's store.", []string{"operation"}}
	for op, n := range s.Requests {
		requests.counter(out, float64(n), op)
		failed.counter(out, float64(s.Errors[op]), op)
	}
	var problem float64
	if s.Problem != "" {
		problem = 1
	}
	gauge := func(name, help string, v float64) { row{name: name, help: help}.gauge(out, v) }
	gauge("troupe_backup_point_age_seconds", "Age of the last restore point, or of the process until it knows one.",
		s.Age.Seconds())
	gauge("troupe_backup_interval_seconds", "The configured time between restore points.", s.Interval.Seconds())
	gauge("troupe_backup_problem", "1 if the last restore point is overdue, or the backup has another problem.",
		problem)
	gauge("troupe_backup_size_bytes", "Bytes of the records in the last restore point.", float64(s.Bytes))
	gauge("troupe_backup_pending_bytes", "Bytes that wait for their backup from this broker.", float64(s.PendingBytes))
}

// restoreMetrics has no labels, because topic names need a permission.
func restoreMetrics(out chan<- prometheus.Metric, restores []backup.Progress) {
	if len(restores) == 0 {
		return
	}
	var remaining, problems float64
	for _, p := range restores {
		remaining += float64(p.RemainingBytes)
		if p.Problem != "" {
			problems++
		}
	}
	gauge := func(name, help string, v float64) { row{name: name, help: help}.gauge(out, v) }
	gauge("troupe_restore_remaining_bytes", "Restored bytes that are still only in the backup.", remaining)
	gauge("troupe_restore_problems", "Restores that this broker knows to be held up.", problems)
}
