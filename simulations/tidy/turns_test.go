package tidy

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// diskCall matches the methods of actors/env that can wait for a disk.
var diskCall = regexp.MustCompile(`^actors/env\.(\w*FS|\w*File|GradualRemover)\.`)

// offloads matches the functions that run a function literal outside the turn.
var offloads = regexp.MustCompile(`(?i)offload|\.(Host\.patchWork|move\.work)$|/bucket\.\w+\.Chunk$`)

// withoutTail are the functions that do I/O only for a log without a tail. The log of an actor always has one.
var withoutTail = []string{
	"partition/storage.Log.write", "partition/storage.Log.refuse", "partition/storage.Log.createFile",
	"partition/storage.Log.firstTimestamp", "partition/storage.Log.writeAborted", "partition/storage.Log.storeIndex",
	"partition/storage.Log.rolledIndex", "partition/storage.Log.modified",
}

// callGraph has the static calls between the module's functions, by names such as "partition.Host.scan".
type callGraph struct {
	tree     *tree
	std      types.Importer
	packages map[string]*types.Package
	calls    map[string][]string
	turns    []string // the functions that take an *actors.Context
}

// Import type-checks a package of the module and adds its calls. Of the others only sync/atomic is needed, for the
// types behind atomic pointers.
func (g *callGraph) Import(path string) (*types.Package, error) {
	if path == "sync/atomic" {
		return g.std.Import(path)
	}
	if p := g.packages[path]; p != nil {
		return p, nil
	}
	var files []*ast.File
	for _, f := range g.tree.files {
		if module+"/"+f.pkg == path && !f.test {
			files = append(files, f.file)
		}
	}
	info := &types.Info{
		Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		Types: map[ast.Expr]types.TypeAndValue{},
	}
	config := types.Config{Importer: g, Error: func(error) {}}
	g.packages[path], _ = config.Check(path, g.tree.fset, files, info)
	for _, file := range files {
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil && info.Defs[fn.Name] != nil {
				g.addFunction(info, fn)
			}
		}
	}
	return g.packages[path], nil
}

var shortenName = strings.NewReplacer(module+"/", "", "(", "", ")", "", "*", "").Replace

func (g *callGraph) addFunction(info *types.Info, decl *ast.FuncDecl) {
	fn := info.Defs[decl.Name].(*types.Func)
	name := shortenName(fn.FullName())
	for param := range fn.Signature().Params().Variables() {
		if shortenName(param.Type().String()) == "actors.Context" {
			g.turns = append(g.turns, name)
		}
	}
	g.addCalls(info, name, decl.Body)
}

// addCalls follows the function literals that are called or passed on, unless they are offloaded.
func (g *callGraph) addCalls(info *types.Info, caller string, body ast.Node) {
	ast.Inspect(body, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			callee := calleeName(info, call)
			g.calls[caller] = append(g.calls[caller], callee)
			for _, arg := range append([]ast.Expr{call.Fun}, call.Args...) {
				if literal, ok := arg.(*ast.FuncLit); ok && !offloads.MatchString(callee) {
					g.addCalls(info, caller, literal.Body)
				}
			}
		}
		_, literal := n.(*ast.FuncLit)
		return !literal
	})
}

func calleeName(info *types.Info, call *ast.CallExpr) string {
	name, _ := call.Fun.(*ast.Ident)
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		name = selector.Sel
		if receiver := info.TypeOf(selector.X); receiver != nil && types.IsInterface(receiver) {
			return shortenName(receiver.String()) + "." + name.Name
		}
	}
	if fn, ok := info.Uses[name].(*types.Func); ok {
		return shortenName(fn.Origin().FullName())
	}
	return ""
}

// blockingTurns returns a chain of calls for each function that does disk I/O and can be reached from a turn.
func (g *callGraph) blockingTurns() []string {
	chains, found := map[string]string{}, map[string]bool{}
	for _, name := range g.turns {
		chains[name] = name
	}
	for queue := slices.Clone(g.turns); len(queue) > 0; queue = queue[1:] {
		for _, callee := range g.calls[queue[0]] {
			chain := chains[queue[0]] + " > " + callee
			if diskCall.MatchString(callee) {
				found[chain] = true
			} else if chains[callee] == "" && !slices.Contains(withoutTail, callee) {
				chains[callee] = chain
				queue = append(queue, callee)
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

const blockingSample = `package sample

import (
	"` + module + `/actors"
	"` + module + `/actors/env"
)

func blocks(_ *actors.Context, f env.File)    { read(f) }
func offloads(c *actors.Context, f env.File) { c.Offload(func() any { return f.Sync() }) }
func read(f env.File)                         { f.ReadAt(nil, 0) }
`

// A hung disk must not take the workers that all actors share. This test follows static calls. The simulator covers
// calls through interfaces and function values: it fails any run with disk I/O in a turn.
func TestNoTurnWaitsForADisk(t *testing.T) {
	tr := *load(t)
	sample, err := parser.ParseFile(tr.fset, "sample.go", blockingSample, 0)
	if err != nil {
		t.Fatal(err)
	}
	tr.files = append(slices.Clone(tr.files), &source{pkg: "sample", file: sample})
	g := &callGraph{
		tree: &tr, std: importer.ForCompiler(tr.fset, "source", nil),
		packages: map[string]*types.Package{}, calls: map[string][]string{},
	}
	for _, pkg := range []string{"cmd/node", "sample"} {
		if _, err := g.Import(module + "/" + pkg); err != nil {
			t.Fatal(err)
		}
	}
	const planted = "sample.blocks > sample.read > actors/env.File.ReadAt"
	chains := g.blockingTurns()
	if !slices.Contains(chains, planted) {
		t.Error("the check misses the sample")
	}
	for _, chain := range chains {
		if chain != planted {
			t.Errorf("disk I/O in a turn; move it into Context.Offload: %s", chain)
		}
	}
	for _, name := range withoutTail {
		if g.calls[name] == nil {
			t.Errorf("withoutTail: there is no %s; strike the entry", name)
		}
	}
}
