package main

import (
	"go/parser"
	"go/token"
	"testing"
)

func TestOnlyHiddenChangesAreReported(t *testing.T) {
	for statement, want := range map[string]int{
		"if err := f(); err != nil {}":       0,
		"if n, err = f(); err != nil {}":     0,
		"if a.conflicts = 0; err != nil {}":  1,
		"if a.n, err = f(); err != nil {}":   1,
		"if n = 0; err != nil {}":            1,
		"if ok {} else if n++; n > 3 {}":     1,
		"if s = append(s, 1); len(s) > 3 {}": 1,
		"switch delete(m, k); {}":            1,
		"switch m[k] = v; v.(type) {}":       1,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+statement+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(hiddenChanges(file)); got != want {
			t.Errorf("%s: %d findings, want %d", statement, got, want)
		}
	}
}
