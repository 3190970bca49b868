package main

import "fmt"

// cellOf names the median of one metric.
type cellOf struct{ workload, subject, metric string }

// condition bounds a median, or its ratio to another subject's.
type condition struct {
	cellOf
	relativeTo string // a subject; empty: the median itself is bounded
	atLeast    bool   // otherwise at most
	bound      float64
}

// target is met if one of its conditions holds.
type target []condition

const atMost, atLeast = false, true

func targets() []target {
	one := func(workload, subject, metric string, direction bool, bound float64, relativeTo string) target {
		return target{{cellOf{workload, subject, metric}, relativeTo, direction, bound}}
	}
	all := []target{
		one(largeBatches.name, troupeDisk, "CPU s/GB", atMost, 0.6, baselineDisk),
		one(smallBatches.name, troupeDisk, "CPU s/GB", atMost, 0.75, baselineDisk),
		one(manyPartitions.name, troupeDisk, "CPU s/GB", atMost, 0.6, baselineDisk),
		one(deepPipeline.name, troupeDisk, "of fio", atLeast, 0.85, ""),
		one(laggingLoad, troupeDisk, "MB/s", atLeast, 1, baselineDisk),
		one(laggingLoad, troupeDisk, "p99 ms", atMost, 1, baselineDisk),
		one(lowRate.name, troupeDisk, "p50 ms", atMost, 1, defaultKafka),
		one(lowRate.name, troupeDisk, "p99 ms", atMost, 1, defaultKafka),
		one(highRate.name, troupeDisk, "p50 ms", atMost, 1, defaultKafka),
		one(highRate.name, troupeDisk, "p99 ms", atMost, 1, defaultKafka),
		one(realisticLoad, troupeDisk, "CPU us/record", atMost, 0.6, baselineDisk),
		one(largeBatches.name, troupeOS, "MB/s", atLeast, 0.9, baselineOS),
		one(smallBatches.name, troupeOS, "MB/s", atLeast, 0.9, baselineOS),
		one(replicatedBatches.name, troupeOS, "MB/s", atLeast, 0.9, baselineOS),
	}
	for _, s := range scalings {
		all = append(all, one(s.name, s.large.label, ofSmallScale, atMost, 1.3, ""))
	}
	return append(all,
		one(cachedFetch, troupeDisk, "MB/s", atLeast, 1, defaultKafka),
		one(cachedFetch, troupeDisk, "CPU s/GB", atMost, 1, defaultKafka),
		one(emptyBroker, troupeDisk, "start ms", atMost, 1.1, baselineDisk),
		one(controllerKilled, troupeDisk, "writes ms", atMost, 1.1, baselineDisk),
		one(emptyBroker, troupeDisk, "RSS MB", atMost, 1.1, baselineDisk),
	)
}

// verdict is a row of the table of targets.
type verdict struct{ measurement, target, result, met string }

func (r *report) judge(t target) verdict {
	first := t[0]
	v := verdict{measurement: fmt.Sprintf("%s, %s: %s", first.workload, first.subject, first.metric)}
	met, incomplete := false, false
	for i, c := range t {
		if i > 0 {
			v.target += ", or "
		}
		v.target += r.describe(c)
		result, holds := r.evaluate(c)
		if v.result != "" && result != "" {
			v.result += "; "
		}
		v.result += result
		met, incomplete = met || holds, incomplete || result == ""
	}
	switch {
	case met:
		v.met = "yes"
	case incomplete:
		v.met = "not measured"
	default:
		v.met = "**no**"
	}
	if met && r.WarmUps[first.workload][first.relativeTo].Capped {
		v.met += ", but Kafka's warm-up hit its time limit"
	}
	return v
}

func (r *report) describe(c condition) string {
	text := "at most " + figure(c.bound)
	if c.atLeast {
		text = "at least " + figure(c.bound)
	}
	if c.relativeTo != "" {
		text += " x " + r.display(c.relativeTo)
	}
	return text
}

// evaluate returns an empty result if a measurement is missing.
func (r *report) evaluate(c condition) (result string, holds bool) {
	value, ok := r.median(c.cellOf)
	reference, result := 1.0, figure(value)
	if ok && c.relativeTo != "" {
		reference, ok = r.median(cellOf{c.workload, c.relativeTo, c.metric})
		result = fmt.Sprintf("%s against %s", figure(value), figure(reference))
		if reference > 0 {
			result = fmt.Sprintf("%s x (%s)", figure(value/reference), result)
		}
	}
	switch {
	case !ok:
		return "", false
	case c.atLeast:
		return result, value > 0 && value >= c.bound*reference
	}
	return result, value <= c.bound*reference
}
