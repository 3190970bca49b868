package main

import (
	"slices"
	"strings"
	"testing"
)

func TestOnlyListedAndDeferredSkipsPassInCI(t *testing.T) {
	policy := skipPolicy{strict: true, allowed: parseAllowlist("# p TestOther\np TestListed # why\n")}
	for _, c := range []struct {
		test, reason    string
		full, permitted bool
	}{
		{"TestListed", "a benchmark", true, true},
		{"TestListed/sub", "a benchmark", true, true},
		{"TestListedToo", "a benchmark", false, false},
		{"TestOther", "x is not installed", false, false},
		{"TestOther", "needs x: " + deferredMark, false, true},
		{"TestOther", "needs x: " + deferredMark, true, false},
	} {
		var out strings.Builder
		policy.full = c.full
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

func TestFailuresAreListedWithTheirCause(t *testing.T) {
	frame := module + "p/a.go:7"
	for cause, output := range map[string][]string{
		"a_test.go:1: got 2":          {"=== RUN TestA", "  a_test.go:1: got 2", "--- FAIL: TestA"},
		"panic: boom\n      " + frame: {"  a_test.go:1: started", "panic: boom", "\truntime/panic.go:1", "\t" + frame},
	} {
		r := newReport(&strings.Builder{}, skipPolicy{})
		for _, line := range output {
			r.add(event{Action: "output", Package: "p", Test: "TestA", Output: line + "\n"})
		}
		r.add(event{Action: "fail", Package: "p", Test: "TestA"})
		if got := r.failures(); got != "FAIL  p TestA\n      "+cause+"\n" {
			t.Errorf("got %q, want the cause %q", got, cause)
		}
	}
}

func TestAnExpectedTestThatDoesNotRunFails(t *testing.T) {
	r := newReport(new(strings.Builder), skipPolicy{})
	r.expected = []string{"TestKept", "TestRenamed"}
	r.add(event{Action: "pass", Package: "p", Test: "TestKept"})
	r.finish()
	if !slices.Equal(r.failed, []string{"TestRenamed did not pass"}) {
		t.Errorf("failures: %q", r.failed)
	}
}
