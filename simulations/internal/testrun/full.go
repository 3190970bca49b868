package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// findFullTests returns the tests that call package need or skip with deferredMark, directly or through functions in
// the test files of their package.
func findFullTests(tree fs.FS) (out []testID, err error) {
	calls := callGraph{callers: map[testID][]testID{}}
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		return calls.addFile(name, source)
	})
	seen := map[testID]bool{}
	for queue := calls.roots; len(queue) > 0; queue = queue[1:] {
		if id := queue[0]; !seen[id] {
			seen[id], queue = true, append(queue, calls.callers[id]...)
			if strings.HasPrefix(id.name, "Test") {
				out = append(out, id)
			}
		}
	}
	return out, err
}

type callGraph struct {
	roots   []testID // functions that declare a requirement
	callers map[testID][]testID
}

func (g *callGraph) addFile(name string, source []byte) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	for _, decl := range file.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok {
			continue
		}
		for node := range ast.Preorder(fn) {
			if call, ok := node.(*ast.CallExpr); ok {
				g.addCall(testID{path.Dir(name), fn.Name.Name}, call)
			}
		}
	}
	return nil
}

func (g *callGraph) addCall(caller testID, call *ast.CallExpr) {
	switch fun := call.Fun.(type) {
	case *ast.Ident:
		callee := testID{caller.pkg, fun.Name}
		g.callers[callee] = append(g.callers[callee], caller)
	case *ast.SelectorExpr:
		pkg, _ := fun.X.(*ast.Ident)
		if pkg != nil && pkg.Name == "need" || fun.Sel.Name == "Skip" && slices.ContainsFunc(call.Args, hasMark) {
			g.roots = append(g.roots, caller)
		}
	}
}

func hasMark(arg ast.Expr) bool {
	text, ok := arg.(*ast.BasicLit)
	return ok && strings.Contains(text.Value, deferredMark)
}

// selectionArgs are the arguments with which `go test` runs these tests.
func selectionArgs(tests []testID) []string {
	var names []string
	packages := map[string]bool{}
	for _, id := range tests {
		names, packages["./"+id.pkg] = append(names, id.name), true
	}
	return append([]string{"-run", "^(" + strings.Join(names, "|") + ")$"}, slices.Sorted(maps.Keys(packages))...)
}
