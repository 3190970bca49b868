package configrules

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
)

// Harm is what a change of a setting can do.
type Harm uint8

const (
	// Harmless changes have no risk.
	Harmless Harm = iota
	// Deletes is for changes that remove stored data.
	Deletes
	// Rejects is for changes after which producers fail that succeed now.
	Rejects
	// Stops is for changes that end a table, an upload or an alarm.
	Stops
	// Endangers is for changes after which later records can be lost or altered.
	Endangers
)

// Risk is the possible harm of one change. The zero value is none.
type Risk struct {
	Harm Harm
	// Text is a sentence that names the key.
	Text string
}

// Values are the effective values of a resource by key. A missing key is unknown.
type Values map[string]string

// Changed returns the values after some changes. A nil value resets its key to the inherited one.
func (v Values) Changed(changes map[string]*string, inherited Values) Values {
	out := Values{}
	maps.Copy(out, v)
	for key, value := range changes {
		switch fallback, known := inherited[key]; {
		case value != nil:
			out[key], _ = Plain(key, *value) // a broker refuses what cannot be read
		case known:
			out[key] = fallback
		default:
			delete(out, key)
		}
	}
	return out
}

// hazard is one way in which a change does harm.
type hazard struct {
	harm   Harm
	when   direction
	effect string
}

// direction is a kind of change. matches gets trimmed values that differ.
type direction struct {
	name, verb string
	matches    func(from, to string) bool
}

// Risky reports whether any change of the key has a risk.
func (r Rule) Risky() bool { return len(r.hazards) > 0 }

// Hazards describes the risky changes of the key, for the manual.
func (r Rule) Hazards() (out []string) {
	for _, h := range r.hazards {
		out = append(out, h.when.name+" "+h.effect)
	}
	return out
}

// Risk judges a change of the effective value, whatever the resource's other settings are.
func (r Rule) Risk(from, to string) Risk {
	from, to = strings.TrimSpace(from), strings.TrimSpace(to)
	for _, h := range r.hazards {
		if from != to && h.when.matches(from, to) {
			return Risk{h.harm, fmt.Sprintf("%s %s from %s to %s, which %s",
				r.Key, h.when.verb, cmp.Or(from, "empty"), cmp.Or(to, "empty"), h.effect)}
		}
	}
	return Risk{}
}

// RiskIn judges a change of the key beside the resource's other values. An unknown value counts as a risk.
func (r Rule) RiskIn(before, after Values) Risk {
	if !r.Risky() || r.matters != nil && !r.matters(after) {
		return Risk{}
	}
	from, knownFrom := before[r.Key]
	to, knownTo := after[r.Key]
	unknown := func(change string) Risk {
		return Risk{r.hazards[0].harm, r.Key + " " + change + "; " + strings.Join(r.Hazards(), "; ")}
	}
	switch {
	case !knownTo:
		return unknown("falls back to the brokers' value, which is unknown")
	case !knownFrom:
		return unknown("replaces a value that is unknown")
	}
	return r.Risk(from, to)
}

var (
	lowered   = direction{"a lower value", "falls", func(from, to string) bool { return limit(to) < limit(from) }}
	raised    = direction{"a higher value", "rises", func(from, to string) bool { return limit(to) > limit(from) }}
	changed   = direction{"another value", "changes", func(_, _ string) bool { return true }}
	set       = direction{"setting it", "changes", func(from, _ string) bool { return from == "" }}
	removed   = direction{"removing it", "changes", func(_, to string) bool { return to == "" }}
	turnedOn  = becomes("true")
	turnedOff = direction{"false", "changes", func(from, to string) bool { return turnedOn.matches(to, from) }}
)

func becomes(value string) direction {
	return direction{value, "changes", func(from, to string) bool {
		return strings.EqualFold(to, value) && !strings.EqualFold(from, value)
	}}
}

func gains(item string) direction {
	return direction{"adding " + item, "changes", func(from, to string) bool {
		return strings.Contains(to, item) && !strings.Contains(from, item)
	}}
}

// limit reads a number that is unlimited if negative. One that cannot be read is 0.
func limit(text string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if n < 0 {
		return math.MaxInt64
	}
	return n
}

// while is the condition that one of some keys contains a word, or is unknown.
func while(word string, keys ...string) func(Values) bool {
	return func(v Values) bool {
		for _, key := range keys {
			if value, known := v[key]; !known || strings.Contains(strings.ToLower(value), word) {
				return true
			}
		}
		return false
	}
}

func segmentLimitsBatches(v Values) bool {
	segment, known := v["segment.bytes"]
	return known && limit(segment) < limit(v["max.message.bytes"])
}
