package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"testing"
)

// selects reports whether a node is one of the names of a package.
func selects(f *source, n ast.Node, path string, names ...string) bool {
	sel, ok := n.(*ast.SelectorExpr)
	return ok && slices.Contains(names, sel.Sel.Name) && isPackage(f, sel.X, path)
}

// ownHTTPClients finds clients and transports that a file builds, or takes from net/http or the registry library.
func ownHTTPClients(f *source) (found []token.Pos) {
	const registry = "github.com/twmb/franz-go/pkg/sr"
	var registries []token.Pos
	configured := false
	ast.Inspect(f.file, func(n ast.Node) bool {
		if pointer, ok := n.(*ast.StarExpr); ok && selects(f, pointer.X, "net/http", "Client") {
			return false
		}
		switch {
		case selects(f, n, "net/http", "Client", "Transport", "DefaultClient", "DefaultTransport"),
			selects(f, n, "net/http", "Get", "Head", "Post", "PostForm", "ErrUseLastResponse"):
			found = append(found, n.Pos())
		case selects(f, n, registry, "NewClient"):
			registries = append(registries, n.Pos())
		case selects(f, n, registry, "HTTPClient"):
			configured = true
		}
		return true
	})
	if configured {
		return found
	}
	return append(found, registries...)
}

func TestThereIsOneHTTPClient(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		if f.test || within(f.pkg, "simulations") || f.pkg == "actors/env/httpclient" {
			continue
		}
		for _, pos := range ownHTTPClients(f) {
			t.Errorf("%s: use actors/env/httpclient, which handles redirects, proxies and large responses", tr.at(pos))
		}
	}
}

func TestOtherHTTPClientsAreFound(t *testing.T) {
	const header = `package p; import ("net/http"; "github.com/twmb/franz-go/pkg/sr"); var c `
	for text, want := range map[string]int{
		"= &http.Client{}": 1, "= new(http.Transport)": 1, "http.Client": 1, "= http.Get": 1, "= sr.NewClient()": 1,
		"*http.Client": 0, "= sr.NewClient(sr.HTTPClient(ours))": 0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", header+text, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(ownHTTPClients(&source{file: file})); got != want {
			t.Errorf("%s: %d findings, want %d", text, got, want)
		}
	}
}

func TestSimulatedPackagesNeitherSleepNorUseHTTP(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		if f.test || listed(f.pkg, earthly) {
			continue
		}
		for _, b := range imported(f, []string{module + "/actors/env/sleep", module + "/actors/env/httpclient"}, "") {
			t.Errorf("%s: %s cannot be simulated: use a timer, or an interface of actors/env", tr.at(b.pos), b.what)
		}
	}
}

func TestThereIsOneParserOfTypedTimes(t *testing.T) {
	// These read the times in records and databases, whose formats others define.
	data := []string{"actors/connect", "actors/schema", "transport/admin/decoders", "simulations"}
	tr := load(t)
	for _, f := range tr.files {
		if f.test || listed(f.pkg, data) || f.path == "transport/admin/time.go" {
			continue
		}
		for n := range ast.Preorder(f.file) {
			if selects(f, n, "time", "Parse", "ParseInLocation") {
				t.Errorf("%s: use admin.ParseTime, so that every command accepts the same times", tr.at(n.Pos()))
			}
		}
	}
}
