package redrive

import "slices"

// failuresMax bounds Result.Failures; the rest are only counted.
const failuresMax = 1000

// Result is what a run committed, or what a dry run would.
type Result struct {
	Topic         string    `json:"topic" doc:"the dead-letter topic"`
	ProgressGroup string    `json:"progress_group" doc:"the consumer group whose offsets hold the progress"`
	DryRun        bool      `json:"dry_run"`
	Sent          int       `json:"sent"`
	Failed        int       `json:"failed" doc:"dead letters at which a partition stopped"`
	Skipped       int       `json:"skipped" doc:"dead letters that --skip-failed passed"`
	OtherGroups   int       `json:"other_groups" doc:"dead letters that were read, and that --group left for later"`
	Sources       []Source  `json:"sources"`
	Failures      []Failure `json:"failures" doc:"the first 1000 failed or skipped dead letters"`
}

// Source counts the records of one group that returned to one topic.
type Source struct {
	Topic          string `json:"topic" doc:"every group that reads it sees the records again"`
	Group          string `json:"group" doc:"empty for Streams"`
	Sent           int    `json:"sent"`
	WithoutHeaders int    `json:"without_headers" doc:"sent as only key and value, because the original is gone"`
}

// Failure is a dead letter that cannot be sent back.
type Failure struct {
	Partition int32  `json:"partition" doc:"of the dead-letter topic"`
	Offset    int64  `json:"offset"`
	Error     string `json:"error"`
}

// outcome is what became of one dead letter.
type outcome struct {
	letter         position
	topic, group   string
	withoutHeaders bool
	refused        refusal
}

func newResult(o Options) Result {
	return Result{Topic: o.Topic, ProgressGroup: "troupe-redrive-" + o.Topic, DryRun: o.DryRun,
		Sources: []Source{}, Failures: []Failure{}}
}

func (r *Result) add(o outcome, skip bool) {
	switch {
	case o.refused == "":
		r.addSent(o)
		return
	case skip:
		r.Skipped++
	default:
		r.Failed++
	}
	if len(r.Failures) < failuresMax {
		r.Failures = append(r.Failures, Failure{o.letter.partition, o.letter.offset, o.refused.Error()})
	}
}

func (r *Result) addSent(o outcome) {
	i := slices.IndexFunc(r.Sources, func(s Source) bool { return s.Topic == o.topic && s.Group == o.group })
	if i < 0 {
		i = len(r.Sources)
		r.Sources = append(r.Sources, Source{Topic: o.topic, Group: o.group})
	}
	r.Sent++
	r.Sources[i].Sent++
	if o.withoutHeaders {
		r.Sources[i].WithoutHeaders++
	}
}
