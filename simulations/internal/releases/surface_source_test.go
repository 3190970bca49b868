package releases

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	productFile = regexp.MustCompile(`^(actors|partition|cluster|group|transport|cmd)/.*\.go$`)
	metricRow   = regexp.MustCompile("(?m)^\\| `(troupe_\\w+)`[^|]*\\| (\\w+) \\|([^|]*)\\|")
	metricCall  = regexp.MustCompile(`(^|\.)(gauge|counter|summary)$`)
	listCall    = regexp.MustCompile(`\.(StringSlice|StringArray)(Var)?P?$`)
)

// addSource adds the facts that a running product does not reliably show. It returns all string literals.
func (f facts) addSource(t *testing.T, root string) facts {
	literals := facts{}
	aliases := map[string]string{}
	check(t, fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !productFile.MatchString(name) || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.BasicLit:
				literals[literal(node)] = true
			case *ast.TypeSpec:
				f.addJSONFields(path.Dir(name), node)
				if target := aliasTarget(file, node); target != "" && !strings.Contains(name, "/internal/") {
					aliases[path.Dir(name)+"."+node.Name.Name] = target
				}
			case *ast.CallExpr:
				f.addDeclaration(node)
			}
		}
		return nil
	}))
	for alias, target := range aliases { // a type that has moved keeps its fields under the released name
		for _, field := range f.under("json " + target + " ") {
			f.add("json", alias, field)
		}
	}
	for _, m := range metricRow.FindAllStringSubmatch(readFile(t, filepath.Join(root, "docs/metrics.md")), -1) {
		if literals[m[1]] {
			f.add("declared-metric", m[1], m[2])
			for _, label := range strings.Fields(strings.ReplaceAll(m[3], ",", " ")) {
				f.add("declared-metric", m[1], "label", label)
			}
		}
	}
	return literals
}

// aliasTarget returns "directory.Name" if spec is an exported alias of a type in another of our packages.
func aliasTarget(file *ast.File, spec *ast.TypeSpec) string {
	target, ok := spec.Type.(*ast.SelectorExpr)
	if !ok || !spec.Assign.IsValid() || !spec.Name.IsExported() {
		return ""
	}
	for _, imported := range file.Imports {
		dir, own := strings.CutPrefix(literal(imported.Path), "github.com/troupe-broker/troupe/")
		if own && path.Base(dir) == types.ExprString(target.X) {
			return dir + "." + target.Sel.Name
		}
	}
	return ""
}

// addJSONFields files the fields of a private type under its top-level folder, so that it can be renamed and moved.
func (f facts) addJSONFields(dir string, spec *ast.TypeSpec) {
	owner, _, _ := strings.Cut(dir, "/")
	if spec.Name.IsExported() && !strings.Contains(dir, "/internal") {
		owner = dir + "." + spec.Name.Name
	}
	for node := range ast.Preorder(spec) {
		if field, ok := node.(*ast.Field); ok && field.Tag != nil {
			name, _, _ := strings.Cut(reflect.StructTag(literal(field.Tag)).Get("json"), ",")
			if name != "" && name != "-" {
				f.add("json", owner, name)
				if strings.HasPrefix(dir, "transport/admin") { // its result types are the output of commands
					f.add("json", "cmd", name)
				}
			}
		}
	}
}

// addDeclaration adds a call that declares a repeatable flag, or a metric of Connect or Streams.
func (f facts) addDeclaration(call *ast.CallExpr) {
	if len(call.Args) < 3 {
		return
	}
	function, name := types.ExprString(call.Fun), literal(call.Args[0])
	if m := metricCall.FindStringSubmatch(function); m != nil && name != "" {
		f.add("declared-metric", name, m[2])
	}
	if m := listCall.FindStringSubmatch(function); m != nil {
		if m[2] == "Var" {
			name = literal(call.Args[1])
		}
		if name != "" {
			f.add("list-flag", "--"+name, m[1])
		}
	}
}

// literal returns the value of a string literal, or "" for any other expression.
func literal(e ast.Expr) (value string) {
	if lit, ok := e.(*ast.BasicLit); ok && lit.Kind == token.STRING {
		value, _ = strconv.Unquote(lit.Value)
	}
	return value
}
