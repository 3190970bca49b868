// Package pairs counts the ordered pairs of operations that runs have covered, and chooses the next operation so that
// the missing pairs come first.
package pairs

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// Pair is an operation and the one that followed it.
type Pair struct{ First, Second string }

// Coverage is how often each possible pair has passed the checks.
type Coverage map[Pair]int

// New returns the coverage of no run.
func New(operations []string, possible func(Pair) bool) Coverage {
	c := Coverage{}
	for _, first := range operations {
		for _, second := range operations {
			if p := (Pair{first, second}); possible(p) {
				c[p] = 0
			}
		}
	}
	return c
}

// Add counts a pair, if it is a possible one.
func (c Coverage) Add(p Pair, times int) {
	if _, possible := c[p]; possible {
		c[p] += times
	}
}

// Parse adds the counts in a text that String has written.
func (c Coverage) Parse(text string) error {
	for line := range strings.Lines(text) {
		var p Pair
		var times int
		if _, err := fmt.Sscanln(line, &p.First, &p.Second, &times); err != nil {
			return fmt.Errorf("%q is not two operations and a count: %w", strings.TrimSpace(line), err)
		}
		c.Add(p, times)
	}
	return nil
}

// String has one line for each possible pair.
func (c Coverage) String() string {
	var text strings.Builder
	for _, p := range c.sorted() {
		fmt.Fprintln(&text, p.First, p.Second, c[p])
	}
	return text.String()
}

// Missing returns the pairs that have never passed, in order.
func (c Coverage) Missing() []Pair {
	return slices.DeleteFunc(c.sorted(), func(p Pair) bool { return c[p] > 0 })
}

func (c Coverage) sorted() []Pair {
	return slices.SortedFunc(maps.Keys(c), func(a, b Pair) int {
		return strings.Compare(a.First+" "+a.Second, b.First+" "+b.Second)
	})
}

// Next chooses among the candidates. It prefers one that completes a missing pair, then one that begins the most
// missing pairs, and then one that has followed the previous operation least often.
func (c Coverage) Next(previous string, candidates []string, rng *rand.Rand) string {
	begins := map[string]int{}
	for _, p := range c.Missing() {
		begins[p.First]++
	}
	rank := func(candidate string) []int {
		times, possible := c[Pair{previous, candidate}]
		if possible && times == 0 {
			return []int{0, -begins[candidate]}
		}
		return []int{1, -begins[candidate], times}
	}
	shuffled := slices.Clone(candidates)
	rng.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	return slices.MinFunc(shuffled, func(a, b string) int { return slices.Compare(rank(a), rank(b)) })
}
