package link

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"
)

const keyLag = "lag/" // CONNECTOR/TASK: lagReport; several connectors may share an alias

// lagReport lets clients of the target see the lag without access to the source.
type lagReport struct {
	Time    time.Time                  `json:"time"`
	Topics  map[string]map[int32]int64 `json:"topics"`
	Stalled []string                   `json:"stalled,omitempty"`
}

// LagReportAgeMax is the age above which a report says nothing about the present. A task reports twice as often.
const LagReportAgeMax = 2 * time.Minute

func lagKeys(connector string) string { return keyLag + url.PathEscape(connector) + "/" }

// StalledAfter is the time without progress after which a partition that is not known to be complete is stalled.
const StalledAfter = 30 * time.Second

// ReportLagAndStalls stores the offsets that a task has yet to copy, by target topic and partition (-1 if unknown), and
// the target topics that have a stalled partition.
func (s *Store) ReportLagAndStalls(ctx context.Context, connector string, task int, now time.Time,
	topics map[string]map[int32]int64, stalled []string,
) error {
	return s.Put(ctx, map[string]any{lagKeys(connector) + strconv.Itoa(task): lagReport{now.UTC(), topics, stalled}})
}

// ReportedLag is the lag of a topic according to the tasks that copy it.
type ReportedLag struct {
	Offsets *int64    `json:"offsets" doc:"not yet read from the source; null if unknown or out of date"`
	Time    time.Time `json:"time" doc:"of the oldest report that counts"`
	Stalled bool      `json:"stalled,omitempty" doc:"a partition may be behind, and has not advanced for 30 s"`
}

// ReportedLags adds up the latest reports of a connector's tasks, by target topic. A topic is left out if only tasks
// that have long been silent name it, while others report: it is no longer copied.
func (s *Store) ReportedLags(connector string, now time.Time) map[string]ReportedLag {
	var reports []lagReport
	for _, task := range s.Names(lagKeys(connector)) {
		if r := (lagReport{}); s.Get(lagKeys(connector)+task, &r) {
			reports = append(reports, r)
		}
	}
	return sumLags(reports, now)
}

func sumLags(reports []lagReport, now time.Time) map[string]ReportedLag {
	latest, anyFresh, fresh := map[Partition]*lagReport{}, false, map[string]bool{}
	for i, r := range reports {
		current := now.Sub(r.Time) <= LagReportAgeMax
		anyFresh = anyFresh || current
		for topic, partitions := range r.Topics {
			fresh[topic] = fresh[topic] || current
			for number := range partitions {
				if p := (Partition{Topic: topic, Partition: number}); latest[p] == nil || r.Time.After(latest[p].Time) {
					latest[p] = &reports[i]
				}
			}
		}
	}
	out := map[string]ReportedLag{}
	for p, r := range latest {
		if anyFresh && !fresh[p.Topic] {
			continue
		}
		sum, seen := out[p.Topic]
		if !seen {
			sum = ReportedLag{Offsets: new(int64), Time: r.Time}
		}
		if r.Time.Before(sum.Time) {
			sum.Time = r.Time
		}
		if lag := r.Topics[p.Topic][p.Partition]; lag < 0 || now.Sub(r.Time) > LagReportAgeMax {
			sum.Offsets = nil
		} else if sum.Offsets != nil {
			*sum.Offsets += lag
		}
		if slices.Contains(r.Stalled, p.Topic) && now.Sub(r.Time) <= LagReportAgeMax {
			sum.Stalled = true
		}
		out[p.Topic] = sum
	}
	return out
}
