package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// processWideImports change the process when imported, or exist to change it.
var processWideImports = []string{
	"expvar", "net/http/pprof", "os/signal", "github.com/prometheus/client_golang/prometheus/promauto",
}

// processWideNames match what changes the whole process, as package.Name.
var processWideNames = regexp.MustCompile(`^(` + strings.Join([]string{
	`os\.(Setenv|Unsetenv|Clearenv|Chdir|Exit)`,
	`(syscall|unix)\.(Setenv|Setrlimit|Prlimit|Umask|Chdir)`,
	`runtime\.(GC|GOMAXPROCS|Set\w+(Rate|Fraction|GOMAXPROCS))`,
	`debug\.(Set\w+|FreeOSMemory)`,
	`log\.(Set|Fatal)\w*`,
	`(slog|otel|uuid|mysql)\.Set\w+`,
	`rand\.Seed`,
	`http\.(Handle|HandleFunc|DefaultServeMux)`,
	`p?flag\.(CommandLine|Parse|Set|\w*Var|\w*Func|Bool|String|Duration|Float64|Int|Int64|Uint|Uint64)`,
	`prometheus\.DefaultRegisterer`,
	`(prometheus|sql|mysql|sqlite|msgpack|gob)\.(Must)?Register([A-Z]\w*)?`,
}, "|") + `)$`)

// processWideExceptions are test harnesses and explicit requests. docs/building.md lists them.
var processWideExceptions = map[string]string{
	"simulations/scenarios: writing rand.Reader": "a run is deterministic only if raft's election timeouts are",
	"transport/internal/profiles: runtime.GC":    "the client requests it with gc=1",
	"actors/actortest: flag.Bool":                "-rewrite is part of its interface",
	"actors/fuzztest: runtime.GC":                "it measures the memory of a fuzz target",
	"simulations/internal/wire: os.Unsetenv":     "it removes its own variable in a process that it started",
}

// ownsProcess reports whether a package runs only under cli.Main, which takes over the process.
func ownsProcess(pkg string) bool {
	inEveryNode := pkg == "cmd/internal/service/restore" || pkg == "cmd/internal/service/kerberos"
	return pkg == "cmd/cli" || within(pkg, "cmd/internal") && !inEveryNode
}

func TestLibrariesDoNotChangeTheirProcess(t *testing.T) {
	tr, used := load(t), map[string]bool{}
	for _, f := range tr.files {
		if f.test || f.file.Name.Name == "main" || ownsProcess(f.pkg) {
			continue
		}
		for imp, pos := range f.imports() {
			if rel, ok := ours(imp); ok && ownsProcess(rel) {
				t.Errorf("%s: a library must not import %s, which changes the process", tr.at(pos), rel)
			}
		}
		for _, b := range processChanges(f) {
			key := f.pkg + ": " + b.what
			used[key] = true
			if processWideExceptions[key] == "" {
				t.Errorf("%s: %s affects the whole process: keep the state in a value, or leave it to package main",
					tr.at(b.pos), b.what)
			}
		}
	}
	for key := range processWideExceptions {
		if !used[key] {
			t.Errorf("the exception %q is no longer needed", key)
		}
	}
}

func processChanges(f *source) []banned {
	found, packages := imported(f, processWideImports, ""), importNames(f)
	report := func(n ast.Node, what string) { found = append(found, banned{pos: n.Pos(), what: what}) }
	// Parsing again with object resolution tells packages from the local variables that shadow them.
	fset := token.NewFileSet()
	if base := int(f.file.FileStart); base > 1 {
		fset.AddFile("", -1, base-2) // keeps the positions of f
	}
	file, _ := parser.ParseFile(fset, f.path, f.bytes, 0)
	ast.Inspect(file, func(n ast.Node) bool {
		var written []ast.Expr
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil && n.Name.Name == "init" {
				report(n, "func init")
			}
		case *ast.CallExpr:
			if foreignName(packages, n.Fun) == "runtime.GOMAXPROCS" {
				argument, ok := n.Args[0].(*ast.BasicLit)
				return !ok || argument.Value != "0" // 0 only reads
			}
		case *ast.SelectorExpr:
			if name := foreignName(packages, n); processWideNames.MatchString(name) {
				report(n, name)
				return false
			}
		case *ast.AssignStmt:
			written = n.Lhs
		case *ast.IncDecStmt:
			written = []ast.Expr{n.X}
		}
		for _, x := range written {
			if name := foreignName(packages, x); name != "" {
				report(x, "writing "+name)
			}
		}
		return true
	})
	return found
}

// packageName finds the conventional name of a package in its import path.
var packageName = regexp.MustCompile(`(\w+?)(-go)?([./]v\d+)?$`)

// importNames maps the names under which f imports packages to their conventional names.
func importNames(f *source) map[string]string {
	names := map[string]string{}
	for _, spec := range f.file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		name := packageName.FindStringSubmatch(path)[1]
		if spec.Name != nil {
			names[spec.Name.Name] = name
		} else {
			names[name] = name
		}
	}
	return names
}

// foreignName returns package.Name if x is a name of another package or a part of one.
func foreignName(packages map[string]string, x ast.Expr) string {
	switch x := x.(type) {
	case *ast.SelectorExpr:
		if id, ok := x.X.(*ast.Ident); ok && id.Obj == nil && packages[id.Name] != "" {
			return packages[id.Name] + "." + x.Sel.Name
		}
		return foreignName(packages, x.X)
	case *ast.IndexExpr:
		return foreignName(packages, x.X)
	case *ast.StarExpr:
		return foreignName(packages, x.X)
	case *ast.TypeAssertExpr:
		return foreignName(packages, x.X)
	}
	return ""
}

func TestProcessChangesAreFound(t *testing.T) {
	text := []byte(`package p
import (_ "net/http/pprof"; "net/http"; "runtime"; l "log/slog"; "example.org/cmap-go/v2")
func init() {
	cmap.SHARD_COUNT = runtime.GOMAXPROCS(0)
	http.DefaultTransport.(*http.Transport).MaxIdleConns++
	runtime.GOMAXPROCS(3)
	l.SetDefault(l.Default())
}
func shadowed(cmap *T) { cmap.Size = 1 }`)
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", text, 0)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, b := range processChanges(&source{bytes: text, file: file}) {
		got = append(got, b.what)
	}
	want := []string{
		"net/http/pprof", "func init", "writing cmap.SHARD_COUNT", "writing http.DefaultTransport",
		"runtime.GOMAXPROCS", "slog.SetDefault",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
