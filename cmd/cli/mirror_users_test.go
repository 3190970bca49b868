package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestAMirrorSaysWhichUsersAreLacking, and its commands make them. Both clusters have alice, with one mechanism.
func TestAMirrorSaysWhichUsersAreLacking(t *testing.T) {
	t.Parallel()
	from, to, clusters, run := mirrored(t)
	run("user create alice --mechanism SCRAM-SHA-512 -b "+from.open, 0)
	run("user create bob --iterations 8192 -b "+from.open, 0)
	run("user create eve;reboot -b "+from.open, 0)
	run("user create carol -b "+to.open, 0)
	want := []string{
		"troupe user create alice --mechanism SCRAM-SHA-512 --iterations 4096 -b " + to.open,
		"troupe user create bob --mechanism SCRAM-SHA-256 --iterations 8192 -b " + to.open,
		"troupe user create USER --mechanism SCRAM-SHA-256 --iterations 4096 -b " + to.open,
	}
	lacks := func(want ...string) {
		t.Helper()
		for _, verb := range []string{"status", "promote"} {
			out, stderr, code := runToEnd(t, "", "mirror "+verb+clusters)
			if got := regexp.MustCompile(`troupe user create.*`).FindAllString(out, -1); code != 0 || !slices.Equal(got, want) || strings.Contains(out, "users") != (len(want) > 0) {
				t.Errorf("%s: exit %d, %s%s", verb, code, out, stderr)
			}
		}
	}
	lacks(want...)
	run("mirror promote"+clusters, 0, "lacks nothing but users", "eve;reboot")
	for _, line := range want {
		run(strings.NewReplacer("troupe ", "", "USER", "eve;reboot").Replace(line), 0)
	}
	lacks()
}
