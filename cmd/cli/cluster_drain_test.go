package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestADryRunOfUndoOpensNoNode(t *testing.T) {
	addr := troupeAt(t)
	if _, errs, code := execute(t, addr, "config alter broker/1 --set "+admin.CordonSetting+"=*"); code != 0 {
		t.Fatal(errs)
	}
	var d admin.DrainResult
	if errs, code := runJSON(t, addr, "cluster drain 1 --undo --dry-run", &d); code != 0 || !d.DryRun || d.Nodes[0].Result != "would be open" {
		t.Errorf("exit %d: %+v %s", code, d, errs)
	}
	if out, errs, _ := execute(t, addr, "config describe broker/1"); !strings.Contains(out, admin.CordonSetting) {
		t.Errorf("the node is open:\n%s%s", out, errs)
	}
}
