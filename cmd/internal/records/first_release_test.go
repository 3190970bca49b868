package records

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestTailTakesAnOptionalNumber(t *testing.T) {
	for line, want := range map[string]string{
		"t": "[t] -1", "t --tail": "[t] 10", "--tail t": "[t] 10", "t --tail -e": "[t] 10", "t --tail=5": "[t] 5",
		"t --tail 5": "[t] 5", "--tail 5 t u": "[t u] 5", "t --tail 0": "[t] 0", "t --tail -1": "[t] -1",
		"--tail 5": "[5] 10", "t --tail -- 5": "[t 5] 10", "t --tail=10 5": "[t 5] 10", "7 --tail 5": "[7] 5",
		"t --tail 5 --tail 6": "[t] 6", "t --tail 5 --tail=6": "[t] 6",
	} {
		var count int64
		cmd := &cobra.Command{}
		cmd.Flags().BoolP("exit-at-end", "e", false, "")
		tail := addTailFlag(cmd, &count)
		err := cmd.ParseFlags(strings.Fields(line))
		topics := tail.take(cmd.Flags().Args())
		if got := fmt.Sprint(topics, count); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", line, got, err, want)
		}
	}
}
