package main

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyListedAndDeferredSkipsPassInCI(t *testing.T) {
	policy := skipPolicy{
		strict: true, allowed: parseAllowlist("# p TestOther\np TestListed # why\n"), deferred: []testID{{"p", "TestDB"}},
	}
	for _, c := range []struct {
		test, reason string
		permitted    bool
	}{
		{"TestListed", "a benchmark", true},
		{"TestListed/sub", "a benchmark", true},
		{"TestListedToo", "a benchmark", false},
		{"TestDB/sub", "needs x: " + deferredMark, true},
		{"TestDB", "x is not installed", false},
		{"TestOther", "needs x: " + deferredMark, false}, // the full level would not run it
	} {
		var out strings.Builder
		r := newReport(&out, policy)
		r.add(event{Action: "pass", Package: module + "p", Test: "TestPasses"})
		r.add(event{Action: "output", Package: module + "p", Test: c.test, Output: "  a_test.go:1: " + c.reason + "\n"})
		r.add(event{Action: "skip", Package: module + "p", Test: c.test})
		want := "1 passed, 1 failed, 0 skipped"
		if c.permitted {
			want = "1 passed, 0 failed, 1 skipped"
		}
		if r.finish() != want || !strings.Contains(out.String(), c.reason) || !strings.Contains(out.String(), c.test) {
			t.Errorf("%+v:\n%s", c, &out)
		}
	}
}

func TestOutputOfAnUnfinishedTestIsShown(t *testing.T) {
	var out strings.Builder
	r := newReport(&out, skipPolicy{})
	err := r.read(strings.NewReader(`{"Action":"output","Package":"p","Test":"TestHangs","Output":"timed out\n"}
		{"Action":"fail","Package":"p"}`))
	if err != nil || !slices.Contains(r.failed, "p TestHangs") || !strings.Contains(out.String(), "timed out") {
		t.Errorf("error %v, failed %v, output %q", err, r.failed, &out)
	}
}

func TestFullTestsAreFoundThroughHelpers(t *testing.T) {
	tests, err := findFullTests(fstest.MapFS{
		"p/a_test.go": {Data: []byte("package p\nfunc TestA() { outer() }\nfunc TestPlain() { t.Skip(`slow`) }")},
		"p/b_test.go": {Data: []byte("package p\nfunc outer() { inner() }\nfunc inner() { need.Java(t); outer() }")},
		"q/a_test.go": {Data: []byte("package q\nfunc TestB() { t.Skip(`" + deferredMark + "`) }")},
		"r/a_test.go": {Data: []byte("package r\nfunc TestC() { outer() }")},
	})
	want := []string{"-run", "^(TestB|TestA)$", "./p", "./q"}
	if got := selectionArgs(tests); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
