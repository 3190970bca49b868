package tidy

import (
	"go/ast"
	"maps"
	"slices"
	"testing"
)

// destructive are the names of the functions that remove records or whole directories.
var destructive = []string{
	"RemoveAll", "TruncateTo", "Restart", "AdvanceStart", "Condemn", "CondemnDir", "DeleteCondemned", "deleteLog",
	"Trim", "TakeOver", "SettleFuture",
}

// removers lists every function of the broker that calls one of them, with its evidence for removal.Decide, or with the
// reason why no record leaves.
var removers = map[string]string{
	"partition.replicaActor.startCut":       "removal.Truncation or removal.Overtaken",
	"partition/storage.Log.TruncateByOrder": "removal.Ordered",
	"partition.keeper.advance":              "removal.Expiry",
	"partition.hosted.disposal":             "removal.Replica",
	"partition.Host.startCondemning":        "removal.Replica",
	"partition.openToRefetch":               "removal.Replica",
	"partition.openLog.truncateAt":          "removal.Replica",
	"partition.reviewer.apply":              "removal.Comparison",
	"partition.Host.moveOn":                 "removal.Moved",
	"partition.Host.tookOver":               "removal.Moved",
	"partition/storage.Future.TakeOver":     "removal.Moved",
	"partition/storage.SetAsideCopy.Remove": "removal.Surplus or removal.Comparison",

	"partition/internal/remote/cache.downloader.Receive": "removes cached copies of remote records",

	"partition.scanned.read":              "finishes a deletion that was decided before a crash",
	"partition/storage.recovery.finish":   "removes what is below a persisted log start offset",
	"partition.AdoptedEdit.apply":         "truncates a copy whose original stays in Kafka's directory",
	"partition.Host.settleFutures":        "removes a copy whose original is in another log directory",
	"partition/storage.SettleFuture":      "removes a copy whose original is in another log directory",
	"partition/storage.Future.Discard":    "removes an incomplete copy",
	"partition/storage.PrepareSetAside":   "removes incomplete copies",
	"partition/storage.shared.setAsideAs": "removes an incomplete copy",

	"partition.deleteLog":               "carries out its caller's verdict",
	"partition/storage.Log.Condemn":     "carries out its caller's verdict",
	"partition/storage.CondemnDir":      "carries out its caller's verdict",
	"partition/storage.DeleteCondemned": "carries out its caller's verdict",
	"partition/storage.Log.Delete":      "carries out its caller's verdict",
	"partition/storage.Log.TruncateTo":  "carries out its caller's verdict",

	"cluster/raft.Member.load":        "metadata log: a snapshot has replaced the entries",
	"cluster/raft.Member.snapshotted": "metadata log: a snapshot has replaced the entries",
	"cluster/raft.Member.rewrite":     "metadata log: Raft decides, and a tail that may be committed is set aside",
}

// TestRemovalsHaveEvidence makes the author of a new way to remove records name its evidence.
func TestRemovalsHaveEvidence(t *testing.T) {
	tr, found := load(t), map[string]bool{}
	for _, f := range tr.files {
		if f.test || !listed(f.pkg, []string{"partition", "cluster", "group", "cmd/node"}) {
			continue
		}
		for _, decl := range f.file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && removes(f, fn) {
				name := f.pkg + "." + functionName(fn)
				found[name] = true
				if removers[name] == "" {
					t.Errorf("%s: %s removes records: pass its evidence to removal.Decide, and list it",
						tr.at(fn.Pos()), name)
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(removers)) {
		if !found[name] {
			t.Errorf("%s is listed, but removes nothing", name)
		}
	}
}

func removes(f *source, fn *ast.FuncDecl) (does bool) {
	ast.Inspect(fn, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			switch callee := call.Fun.(type) {
			case *ast.Ident:
				does = does || slices.Contains(destructive, callee.Name)
			case *ast.SelectorExpr:
				does = does || slices.Contains(destructive, callee.Sel.Name) && !isPackage(f, callee.X, "strings")
			}
		}
		return true
	})
	return does
}
