package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// storeUsers are the folders that can reach an object store or a catalog. Importers of objectstore count too.
var storeUsers = []string{
	"partition", "cmd/node", "cmd/internal/backup", "cmd/internal/service", "actors/connect/iceberg",
}

// withoutProof lists the functions that have one deletion or commit without an assertion, with the reason.
var withoutProof = map[string]string{
	"partition/internal/remote/bucket.Client.Create":       "forwards its caller's request",
	"partition/internal/remote/bucket.Client.Delete":       "forwards its caller's request",
	"cmd/internal/service/restore.prefixed.Create":         "forwards its caller's request",
	"cmd/internal/service/restore.prefixed.Delete":         "forwards its caller's request",
	"cmd/internal/service/restore.Tiered.Create":           "forwards its caller's request",
	"cmd/internal/service/restore.Tiered.Delete":           "forwards its caller's request",
	"actors/connect/iceberg/internal/catalog.Files.create": "forwards its caller's request",
	"actors/connect/iceberg/internal/catalog.Files.Delete": "forwards its caller's request",
	"actors/connect/iceberg/internal/catalog.Store.write":  "carries out Catalog.Create and Catalog.Commit",

	"partition/internal/remote/bucket.Client.Upload":   "creates an object that no catalog has yet",
	"partition/internal/remote/bucket.check.overwrite": "writes the probe of an access check",
	"partition/internal/remote/bucket.Client.Check":    "deletes its own probe",
	"actors/connect/iceberg.writer.createTable":        "creates an empty table, unless one exists",
	"actors/connect/iceberg.drafts.newLetters":         "creates an empty table, unless one exists",
	"actors/connect/iceberg.deadLetters.add":           "only adds row deletions to an edit",
	"actors/connect/iceberg.writer.planLetterErasure":  "only adds row deletions to an edit",

	"actors/connect/iceberg/internal/catalog.Store.checkFencing": "rewrites the version hint",
	"partition/internal/remote/bucket.Client.CheckDistinct":      "deletes its own probe",
	"partition/internal/remote/uploader.mover.copy":              "replaces a corrupt copy with a verified one",
}

// TestDeletionsAndCommitsAssertAProof wants these lines before each deletion of an object and each commit to a catalog:
//
//	proof := rules.ProveSomething(...)
//	invariant.Check(proof == nil, ...)
//
// A commit may instead take a *provenEntry, whose construction then needs them.
func TestDeletionsAndCommitsAssertAProof(t *testing.T) {
	tr, unused := load(t), maps.Clone(withoutProof)
	for _, f := range tr.files {
		_, opensStores := f.imports()[module+"/actors/env/objectstore"]
		if f.test || listed(f.pkg, []string{"simulations", "actors/env"}) ||
			!opensStores && !listed(f.pkg, storeUsers) {
			continue
		}
		for _, decl := range f.file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			name := f.pkg + "." + functionName(fn)
			for _, pos := range unprovenSites(fn) {
				if unused[name] == "" {
					t.Errorf("%s: %s deletes or commits: assert a Prove function first", tr.at(pos), name)
				}
				delete(unused, name)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unused)) {
		t.Errorf("%s is listed, but needs no exception", name)
	}
}

var proofCall = regexp.MustCompile(`^(\w+\.Prove|prove)[A-Z]\w*\(`)

// unprovenSites returns the deletions and commits of a function that follow no assertion of their own.
func unprovenSites(fn *ast.FuncDecl) (sites []token.Pos) {
	proven := slices.ContainsFunc(fn.Type.Params.List, func(p *ast.Field) bool {
		return types.ExprString(p.Type) == "*provenEntry"
	})
	condition := ""
	for node := range ast.Preorder(fn) {
		switch n := node.(type) {
		case *ast.AssignStmt:
			if proofCall.MatchString(types.ExprString(n.Rhs[0])) {
				condition = types.ExprString(n.Lhs[0]) + " == nil"
			}
		case *ast.CallExpr:
			if types.ExprString(n.Fun) == "invariant.Check" && types.ExprString(n.Args[0]) == condition {
				proven = true
			}
		}
		if needsProof(node) {
			if !proven {
				sites = append(sites, node.Pos())
			}
			proven = false
		}
	}
	return sites
}

// needsProof tells the methods of stores and catalogs from their namesakes by the number of arguments.
func needsProof(node ast.Node) bool {
	if literal, ok := node.(*ast.CompositeLit); ok {
		return literal.Type != nil && types.ExprString(literal.Type) == "provenEntry"
	}
	call, ok := node.(*ast.CallExpr)
	if !ok || len(call.Args) < 2 {
		return false
	}
	callee, first := types.ExprString(call.Fun), types.ExprString(call.Args[0])
	switch callee[strings.LastIndex(callee, ".")+1:] {
	case "Delete":
		return callee != "slices.Delete" && !strings.HasSuffix(callee, ".table.Delete") // that plans row deletions
	case "Create":
		return len(call.Args) >= 3
	case "Commit":
		return len(call.Args) == 4
	case "create":
		return strings.HasSuffix(callee, "Files.create")
	case "Upload", "upload":
		return strings.Contains(first, "EntryKey(")
	case "append": // a move of a replica's start offset deletes local segments
		return strings.HasSuffix(first, ".starts")
	}
	return false
}

func TestUnprovenSitesAreFound(t *testing.T) {
	const prove, check = "proof := p.ProveIt(keys);", `invariant.Check(proof == nil, "");`
	const remove = "s.Delete(keys, done);"
	for _, c := range []struct {
		body string
		want int
	}{
		{prove + check + remove, 0},
		{prove + remove + check, 1},
		{check + remove, 1},
		{prove + check + remove + remove, 1},
		{"s.Create(key, data, done); c.Commit(ctx, name, base, change); s.Upload(EntryKey(1), data, done)", 3},
		{"put(&provenEntry{}); k.starts = append(k.starts, move)", 2},
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+c.body+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(unprovenSites(file.Decls[0].(*ast.FuncDecl))); got != c.want {
			t.Errorf("%s: got %d sites, want %d", c.body, got, c.want)
		}
	}
}
