package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"
)

// turn is one run of a target, and a line of the ledger.
type turn struct {
	target
	Seconds float64 `json:"seconds"` // of processor, without what building took
	Inputs  int64   `json:"inputs"`
	New     int64   `json:"new"` // inputs that went where none had been
}

// ledger is a file of all turns so far.
type ledger struct {
	file    string
	seconds float64
	spent   map[target]float64 // seconds
	last    map[target]turn
}

// readLedger reads a file that need not be there.
func readLedger(file string) (*ledger, error) {
	l := &ledger{file: file, spent: map[target]float64{}, last: map[target]turn{}}
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		var t turn
		if err := json.Unmarshal(line, &t); err != nil {
			return nil, fmt.Errorf("%s has the line %q: %w: take it out", file, line, err)
		}
		l.count(t)
	}
	return l, nil
}

func (l *ledger) add(t turn) error {
	l.count(t)
	f, err := os.OpenFile(l.file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(t), f.Close())
}

func (l *ledger) count(t turn) {
	l.seconds += t.Seconds
	l.spent[t.target] += t.Seconds
	l.last[t.target] = t
}

func (l *ledger) hours() float64 { return l.seconds / 3600 }

const (
	// A turn is as long as all earlier ones of its target, within these: each begins with the whole corpus.
	turnMin, turnMax = 30 * time.Second, 5 * time.Minute
	// barren is added to the new paths that a target finds in a second, so that one which finds none gets some time, too.
	barren = 0.02
)

// choose says whose turn it is, and for how long. In the long run a target gets time by the root of the rate at which it finds new paths: by the rate itself a
// few with a large grammar would get all.
func (l *ledger) choose(targets []target) (at int, length time.Duration) {
	best := 0.0
	for i, t := range targets {
		claim := math.Inf(1)
		if last := l.last[t]; l.spent[t] >= turnMin.Seconds()/2 {
			claim = math.Sqrt(float64(last.New)/max(1, last.Seconds)+barren) / l.spent[t]
		}
		if claim > best {
			at, best = i, claim
		}
	}
	return at, min(max(time.Duration(l.spent[targets[at]])*time.Second, turnMin), turnMax)
}
