package pairs

import (
	"math/rand/v2"
	"strings"
	"testing"
)

var operations = strings.Fields("a b c d e f g h")

func notAfterItself(p Pair) bool { return p != Pair{"a", "a"} }

func TestNextCoversAllPairsWithFewRepeats(t *testing.T) {
	for seed := range uint64(20) {
		c, rng := New(operations, notAfterItself), rand.New(rand.NewPCG(seed, 0))
		previous := ""
		for range len(c) + 2*len(operations) {
			next := c.Next(previous, operations, rng)
			c.Add(Pair{previous, next}, 1)
			previous = next
		}
		if missing := c.Missing(); len(missing) > 0 || len(c) != 63 {
			t.Fatalf("seed %d: of %d pairs, these are missing: %v", seed, len(c), missing)
		}
	}
}

func TestCoverageSurvivesItsFile(t *testing.T) {
	c, read := New(operations, notAfterItself), New(operations, notAfterItself)
	c.Add(Pair{"b", "a"}, 3)
	if err := read.Parse(c.String() + "removed a 7\n"); err != nil || read.String() != c.String() {
		t.Errorf("read %v: %v", read, err)
	}
	if read.Parse("a b\n") == nil {
		t.Error("a line without a count was accepted")
	}
}
