package tidy

import (
	"go/ast"
	"testing"
)

// TestConnectorsReadWithBounds: what they read was named by whoever may use the REST interface.
func TestConnectorsReadWithBounds(t *testing.T) {
	packages := map[string]string{"ReadFile": "os", "Open": "os", "LoadX509KeyPair": "crypto/tls"}
	tr := load(t)
	for _, f := range tr.files {
		if f.test || !within(f.pkg, "actors/connect") {
			continue
		}
		ast.Inspect(f.file, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok && isPackage(f, sel.X, packages[sel.Sel.Name]) {
				t.Errorf("%s: %s waits for a pipe, and a device never ends: use actors/env/bounded", tr.at(sel.Pos()), sel.Sel.Name)
			}
			return true
		})
	}
}
