package cli

import (
	"strings"
	"testing"
)

func TestADryRunOfUndoOpensNoNode(t *testing.T) {
	addr := troupeAt(t, 25615)
	if _, errs, code := execute(t, addr, "config alter broker/1 --set "+cordonSetting+"=*"); code != 0 {
		t.Fatal(errs)
	}
	var d drained
	if errs, code := runJSON(t, addr, "cluster drain 1 --undo --dry-run", &d); code != 0 || !d.DryRun || d.Nodes[0].Result != "would be open" {
		t.Errorf("exit %d: %+v %s", code, d, errs)
	}
	if out, errs, _ := execute(t, addr, "config describe broker/1"); !strings.Contains(out, cordonSetting) {
		t.Errorf("the node is open:\n%s%s", out, errs)
	}
}
