package cli

import "testing"

func TestAGroupWhoseRecordsAreGoneIsAtTheEnd(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	fill(t, addr, 5, 0)
	for _, line := range []string{"consume t -g g -n 2", "topic trim t --to end --yes"} {
		if _, errs, code := execute(t, addr, line); code != 0 {
			t.Fatal(line, errs)
		}
	}
	if out, errs, code := execute(t, addr, "consume t -g g -e"); code != 0 || out != "" {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
