package releases

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

func TestGoAPI(t *testing.T) {
	t.Parallel()
	apidiff := variable(t, "APIDIFF")
	args := []string{"-m", "-incompatible"}
	for _, v := range []version{release(t, latest), current(t)} {
		export := filepath.Join(t.TempDir(), "api")
		cmd := exec.Command(apidiff, "-m", "-w", export, "github.com/troupe-broker/troupe")
		cmd.Dir = v.source
		run(t, cmd)
		args = append(args, export)
	}
	changes := lines(run(t, exec.Command(apidiff, args...))) // apidiff exits with 0 even if it finds a break
	for _, problem := range apiProblems(changes, lines(readFile(t, "testdata/changed-constants.txt"))) {
		t.Error(problem)
	}
}

var changedConstant = regexp.MustCompile(`^- \S+: value changed from .+ to .+$`)

func apiProblems(changes, allowed []string) (out []string) {
	for _, line := range allowed {
		if !changedConstant.MatchString(line) {
			out = append(out, "only a changed constant value may be allowlisted: "+line)
		} else if !slices.Contains(changes, line) {
			out = append(out, "allowlisted, but not reported by apidiff: "+line)
		}
	}
	for _, line := range changes {
		if !slices.Contains(allowed, line) {
			out = append(out, "incompatible with "+latest+": "+line)
		}
	}
	return out
}

func TestOnlyConstantValuesCanBeAllowlisted(t *testing.T) {
	value, removal := []string{"- ./a.Max: value changed from 2 to 3"}, []string{"- ./a.Max: removed"}
	for _, c := range []struct {
		changes, allowed []string
		problems         int
	}{{value, value, 0}, {value, nil, 1}, {nil, value, 1}, {removal, nil, 1}, {removal, removal, 1}} {
		if got := apiProblems(c.changes, c.allowed); len(got) != c.problems {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
