package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestATargetThatFailsDoesNotStopTheOthers(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod": "module example.com/m\n\ngo 1.26\n",
		"a_test.go": "package a\n\nimport \"testing\"\n\n" +
			"func FuzzBad(f *testing.F) { f.Add(0); f.Fuzz(func(_ *testing.T, n int) { _ = []int{0}[n] }) }\n" +
			"func FuzzGood(f *testing.F) { f.Fuzz(func(*testing.T, int) {}) }\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var said strings.Builder
	o := options{roots: []string{"."}, each: "200x", ours: true, home: "home"}
	if err := run(t.Context(), o, &said); err == nil || err.Error() != ". FuzzBad failed" || !strings.Contains(said.String(), "index out of range") {
		t.Fatalf("%v\n%s", err, &said)
	}
	if kept, _ := filepath.Glob("testdata/fuzz/FuzzBad/*"); len(kept) != 1 {
		t.Errorf("inputs that are kept: %v", kept)
	}
	l, err := readLedger("home/ledger.jsonl")
	if err != nil || l.last[target{".", "FuzzGood"}].Inputs != 200 || l.seconds == 0 {
		t.Fatalf("the ledger: %+v, %v", l, err)
	}
	o.hours = l.hours()
	if err := run(t.Context(), o, &said); err != nil {
		t.Errorf("the hours of the earlier run do not count: %v", err)
	}
}

func TestTimeGoesToWhoFindsPaths(t *testing.T) {
	l, _ := readLedger(filepath.Join(t.TempDir(), "none"))
	targets := []target{{"a", "FuzzSpent"}, {"a", "FuzzRich"}}
	for l.hours() < 10 {
		at, length := l.choose(targets)
		l.count(turn{target: targets[at], Seconds: length.Seconds(), New: int64(at) * int64(length.Seconds())})
	}
	if spent, rich := l.spent[targets[0]], l.spent[targets[1]]; rich < 5*spent || rich > 10*spent {
		t.Errorf("%.0f s for who finds nothing, %.0f s for who finds a path in every second", spent, rich)
	}
	if at, length := l.choose(append(targets, target{"a", "FuzzNew"})); at != 2 || length != turnMin {
		t.Errorf("not the new one, but %d for %v", at, length)
	}
}

func TestOnlyTheEndOfTheTimeIsNoFailure(t *testing.T) {
	for said, want := range map[string]bool{
		"--- FAIL: FuzzA (30.01s)\n    context deadline exceeded\nFAIL\n":                                                                 true,
		"--- FAIL: FuzzA (0.01s)\n    --- FAIL: FuzzA (0.00s)\n        a_test.go:1: context deadline exceeded\n    Failing input\nFAIL\n": false,
	} {
		if ranOut.MatchString(said) != want {
			t.Errorf("%q: not %v", said, want)
		}
	}
}
