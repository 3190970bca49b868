package tidy

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// floors are the top-level folders from left to right. A package imports its own folder and those to the left.
var floors = []string{"actors", "partition", "cluster", "group", "transport", "cmd", "simulations"}

// upstairs are the packages that may look to the right, with the reason.
var upstairs = map[string]string{
	"cmd/simulate": "the command line of the simulator",
}

// rooms narrows what packages of ours may import, where the rule of the floors is too wide. A package not listed follows its floor.
// Rule of thumb behind the table: a folder's root owns the mailboxes and imports its sub-packages, never the other way round.
var rooms = map[string][]string{
	"actors":            {"actors/env", "actors/invariant", "actors/mutation"},
	"actors/batches":    {},
	"actors/buffer":     {"actors/invariant"},
	"actors/env":        {},
	"actors/invariant":  {},
	"actors/mutation":   {},
	"actors/pattern":    {},
	"actors/properties": {},
	"actors/scramusers": {},
	"actors/textfile":   {},
	"actors/clienttime": {"actors/record"},
	"actors/record":     {"actors/invariant", "actors/mutation"},
	"actors/codec":      {"actors", "actors/invariant"},
	"actors/protocol":   {"actors", "actors/buffer", "actors/codec", "actors/invariant"},
	"actors/client": {
		"actors", "actors/buffer", "actors/internal/murmur", "actors/invariant", "actors/protocol", "actors/record",
		"actors/client/internal/dispatch",
	},
	"actors/streams": {
		"actors/internal/murmur", "actors/mutation", "actors/streams/internal/lossy", "actors/streams/state",
	},

	"actors/streams/instance": {"actors/batches", "actors/streams", "actors/streams/reset", "actors/streams/state", "actors/streams/sticky"}, // nothing of a broker: it runs with any
	"actors/streams/sticky":   {},
	"actors/streams/ensemble": {"actors", "actors/client", "actors/mutation", "actors/protocol", "actors/streams", "actors/streams/state"},
	"actors/streams/reset":    {},
	"actors/streams/serde": {
		"actors/streams", "actors/streams/internal/lossy",
		"actors/schema", "actors/schema/codec", "actors/schema/frame",
	},
	"actors/streams/disk": {"actors/streams", "actors/streams/instance", "actors/streams/state"},

	"actors/env/objectstore/connection": {},
	"actors/internal/s3client": {
		"actors/env", "actors/env/awsauth", "actors/env/bounded", "actors/env/objectstore/connection",
		"actors/internal/cloudhttp",
	},
	"actors/env/objectstore": {
		"actors/env", "actors/env/awsauth", "actors/env/objectstore/connection", "actors/internal/blobclient",
		"actors/internal/cloudhttp", "actors/internal/s3client",
	},

	// Connectors know the interfaces, not who runs them; none of it knows a broker.
	"actors/connect":           {},
	"actors/connect/convert":   {"actors/connect"},
	"actors/connect/transform": {"actors/connect", "actors/connect/convert", "actors/pattern"},
	"actors/connect/secret":    {"actors/connect", "actors/env/bounded", "actors/pattern", "actors/properties"},
	"actors/connect/rest":      {"actors/connect", "actors/connect/secret", "actors/connect/task", "actors/connect/worker", "actors/env/bounded", "actors/properties"},
	"actors/connect/internal/debezium": {"actors/connect", "actors/connect/internal/copymark",
		"actors/connect/internal/placeholder", "actors/pattern"},
	"actors/connect/postgres": {"actors/connect", "actors/connect/internal/debezium", "actors/connect/internal/refresh",
		"actors/env/bounded", "actors/pattern"},
	"actors/connect/mysql": {"actors/connect", "actors/connect/internal/debezium", "actors/connect/internal/refresh",
		"actors/connect/internal/packets", "actors/env/bounded"},
	"actors/connect/sql": {"actors/connect", "actors/connect/internal/packets", "actors/env/bounded",
		"actors/connect/internal/compare", "actors/connect/internal/placeholder", "actors/pattern"},
	"actors/connect/file": {"actors/connect", "actors/connect/convert", "actors/env/bounded", "actors/env/osenv"},
	"actors/connect/web":  {"actors/connect", "actors/connect/convert"},
	"actors/connect/s3": {"actors/connect/registry", "actors/connect", "actors/connect/convert",
		"actors/connect/internal/parquet",
		"actors/env/bounded", "actors/internal/s3client"},
	"actors/connect/generator": {"actors/connect", "actors/connect/convert"},
	"actors/connect/internal/protobuf": {"actors/connect", "actors/connect/internal/protomessage", "actors/env/bounded",
		"actors/schema"},
	"actors/connect/registry": {"actors/connect", "actors/connect/internal/jsonschema", "actors/connect/internal/protobuf",
		"actors/env/bounded", "actors/schema", "actors/schema/codec", "actors/schema/frame"},

	"actors/connect/internal/jsonschema": {"actors/connect", "actors/connect/convert", "actors/schema"},

	"actors/connect/mirror": {"actors/connect", "actors/connect/mirror/link", "actors/pattern", "actors/record"},

	"transport/peer": {"actors", "actors/buffer", "actors/codec", "actors/env", "actors/invariant", "actors/protocol"},
}

// rootFree are the folders whose sub-packages must not import the root: machines and devices do not know their shell.
var rootFree = []string{"partition", "cluster", "group"}

// only says which packages alone may import a module of others, with the replacement.
var only = []struct{ module, importers, instead string }{
	{"github.com/bufbuild/protocompile", "actors/schema/internal/protobuf simulations/compat/registry",
		"use package actors/schema; the other one stands in for protoc"},
	{"github.com/asynkron/protoactor-go",
		"actors transport/protoclient cmd/example/protoactor cmd/example/bank cmd/internal/demo simulations/chaos " +
			"simulations/chaos/soak",
		"use package actors; the others serve applications that have their own actor system"},
	{"github.com/orcaman/concurrent-map", "actors cmd/troupe", "it only sizes the registry of protoactor-go"},
	{"go.etcd.io/raft", "cluster/raft", "use package cluster/raft"},
	{"github.com/hashicorp/memberlist", "cluster/membership", "use package cluster/membership"},
	{"github.com/vmihailenco/msgpack", "actors/codec actors/streams/serde transport/admin/decoders",
		"use package actors/codec; the others are for the records of applications"},
	{"github.com/go-mysql-org/go-mysql", "actors/connect/mysql", "it reads the binary log; statements go by go-sql-driver/mysql"},
	{"github.com/cockroachdb/pebble", "actors/streams/disk", "it keeps the stores of applications; a broker has no part in it"},
}

func floor(pkg string) int {
	top, _, _ := strings.Cut(pkg, "/")
	return slices.Index(floors, top)
}

func TestImportsPointLeft(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		if f.pkg == "." {
			t.Errorf("%s: no Go files beside go.mod; the folders are %v", f.path, floors)
			continue
		}
		if floor(f.pkg) < 0 {
			t.Errorf("%s: %q is not one of the folders %v", f.path, f.pkg, floors)
			continue
		}
		if f.test {
			continue // a test may stand on the simulator
		}
		for imp, pos := range f.imports() {
			rel, ok := ours(imp)
			if ok && floor(rel) > floor(f.pkg) && upstairs[f.pkg] == "" {
				t.Errorf("%s: %s imports %s, which lies to its right: turn the dependency round with an interface or a message", tr.at(pos), f.pkg, rel)
			}
		}
	}
}

func TestRoomsImportTheirTableOnly(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		allowed, listed := rooms[f.pkg]
		if f.test || !listed {
			continue
		}
		for imp, pos := range f.imports() {
			if rel, ok := ours(imp); ok && !slices.Contains(allowed, rel) && !sharedHelper(f.pkg, rel) {
				t.Errorf("%s: %s may import only %v of ours, not %s", tr.at(pos), f.pkg, allowed, rel)
			}
		}
	}
}

// sharedHelper allows the text decoder, the timestamp checks, the user list, the HTTP client and the retry sleep in
// the packages that need them.
func sharedHelper(pkg, imported string) bool {
	if imported == "actors/env/httpclient" || imported == "actors/env/sleep" {
		return true // TestSimulatedPackagesNeitherSleepNorUseHTTP limits them
	}
	if imported == "actors/clienttime" {
		return within(pkg, "actors/connect") || pkg == "actors/streams/instance"
	}
	if imported == "actors/scramusers" {
		return within(pkg, "actors/connect/mirror") || pkg == "transport/admin"
	}
	return imported == "actors/textfile" && (pkg == "actors/properties" || within(pkg, "actors/connect"))
}

func TestMachinesAndDevicesDoNotKnowTheirShell(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		for _, root := range rootFree {
			if f.pkg == root || !within(f.pkg, root) {
				continue
			}
			for imp, pos := range f.imports() {
				if rel, _ := ours(imp); rel == root && !f.test {
					t.Errorf("%s: %s imports its folder's root: move what it needs into a sub-package or actors/protocol", tr.at(pos), f.pkg)
				}
			}
		}
	}
}

func TestPurePackagesImportPurePackages(t *testing.T) {
	vocabulary := []string{"actors/protocol", "actors/invariant", "actors/mutation", "actors/record", "actors/codec", "group/internal/step"}
	tr := load(t)
	for _, f := range tr.files {
		if f.test || !slices.Contains(pure, f.pkg) {
			continue
		}
		for imp, pos := range f.imports() {
			rel, ok := ours(imp)
			if ok && !slices.Contains(pure, rel) && !slices.Contains(vocabulary, rel) && !(rel == "actors" && namesOnly(f)) {
				t.Errorf("%s: %s is pure and imports %s, which is not", tr.at(pos), f.pkg, rel)
			}
		}
	}
}

// namesOnly reports whether f uses nothing of package actors but PID: a machine may remember whom to answer.
func namesOnly(f *source) bool {
	only := true
	ast.Inspect(f.file, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok && isPackage(f, sel.X, module+"/actors") && sel.Sel.Name != "PID" {
			only = false
		}
		return true
	})
	return only
}

func TestSeamsAreImportedInOnePlace(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		if within(f.pkg, "cmd/deps") {
			continue
		}
		for imp, pos := range f.imports() {
			for _, o := range only {
				if within(imp, o.module) && !slices.Contains(strings.Fields(o.importers), f.pkg) {
					t.Errorf("%s: only %s imports %s: %s", tr.at(pos), o.importers, o.module, o.instead)
				}
			}
		}
	}
}

func TestAdminLibraryNeedsNoTerminal(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		for imp, pos := range f.imports() {
			terminal := within(imp, "github.com/spf13") || within(imp, "github.com/mattn") || imp == "golang.org/x/term"
			if terminal && within(f.pkg, "transport/admin") {
				t.Errorf("%s: %s imports %s: flags and prompts belong in cmd/internal", tr.at(pos), f.pkg, imp)
			}
		}
	}
}
