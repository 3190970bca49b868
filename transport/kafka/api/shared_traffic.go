package api

import (
	"github.com/troupe-broker/troupe/transport/internal/activity"
)

// Traffic lets native clients share the server's metrics and activity log. It is the value for native.Terms.Traffic.
func (s *Server) Traffic() *activity.Sink {
	return &activity.Sink{
		Log: &s.activities, Notable: telling, GroupMax: activityGroupMax, Churning: s.churning,
		FetchMax: func() int { return int(s.Settings().FetchMaxBytes) },
		Fetched:  func(bytes int64) { s.Metrics.FetchedBytes.Add(bytes) },
		Produced: func(records, bytes int64) {
			s.Metrics.ProducedBatches.Add(1)
			s.Metrics.ProducedRecords.Add(records)
			s.Metrics.ProducedBytes.Add(bytes)
		},
	}
}
