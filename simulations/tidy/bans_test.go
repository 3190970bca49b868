package tidy

import (
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// pure packages decide and do nothing else: no IO, clock, goroutine, channel, lock or randomness. What they need of the world comes
// in as an argument.
var pure = []string{
	"actors/env/objectstore/connection",
	"actors/configrules", "transport/internal/accessdiff",
	"actors/textfile", "actors/internal/murmur", "actors/streams/internal/lossy", "actors/connect/iceberg/partitioning",
	"actors/pattern", "actors/properties", "actors/record", "actors/streams", "actors/streams/state", "actors/streams/sticky", "actors/connect", "actors/connect/convert", "actors/connect/transform",
	"partition/internal/removal", "partition/internal/remote/tiering", "partition/internal/backup/points",
	"cluster/capacity", "group/internal/eviction", "actors/client/internal/dispatch",
	"group/internal/isolation", "partition/internal/replication/window", "partition/internal/iomode",
	"partition/internal/flushing", "partition/producer", "partition/internal/replica", "partition/space",
	"partition/storage/format", "partition/internal/verification",
	"cluster/acl", "cluster/config", "cluster/controller", "cluster/image", "cluster/incident", "cluster/kraft", "cluster/placement", "cluster/quota",
	"group/internal/classic", "group/internal/consumer", "group/internal/delivery", "group/offsets", "group/internal/assignor", "group/share", "group/internal/tasks", "group/txn", "group/whole",
	"cmd/internal/container", "cmd/internal/demo/verifier",
	"actors/connect/iceberg/internal/format", "actors/connect/iceberg/internal/rules",
	"actors/connect/internal/copymark",
	"partition/status", "simulations/internal/model",
	"cluster/condition", "cluster/internal/demotion",
}

var (
	impure   = []string{"sync", "sync/atomic", "os", "os/exec", "os/signal", "net", "net/http", "math/rand", "math/rand/v2", "crypto/rand", "syscall", "golang.org/x/sys/unix"}
	worldly  = []string{"os", "os/exec", "net", "math/rand", "math/rand/v2", "crypto/rand", "golang.org/x/sys/unix"} // syscall names errors
	timeCall = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}
)

// grants lists, per package or file, what the bans spare and why. An entry nobody needs any more fails the test.
var grants = []struct{ where, what, why string }{
	{"actors/record", "sync", "pools of compression coders (sync.Pool only)"},
	{"actors/record/reuse.go", "time.Now", "detects a synctest bubble; no result depends on it"},
	{"actors/batches/produce.go", "chan", "franz-go calls promises on its own goroutines"},
	{"actors/connect/mirror/exact_lost.go", "ProduceSync", "the producer is not idempotent"},
	{"cmd/internal/clitest", "ProduceSync", "it prepares data for tests"},
	{"transport/internal/browse/transaction.go", "ProduceSync", "the producer is closed when the context ends"},
	{"transport/internal/browse/write.go", "ProduceSync", "the producer allows cancellation"},
	{"actors/batches/gaps.go", "sync.Mutex", "franz-go's group callbacks run on its own goroutines"},
	{"actors/mutation/on.go", "os", "reads TEST_MUTATION, only with the build tag mutate"},
	{"actors/schema/codec", "sync.RWMutex", "a client library: its callers share the schema cache"},
	{"actors/schema/codec", "time.Now", "cached failures expire"},
	{"actors/schema/codec/retry.go", "time.Since",
		"retries of HTTP requests, which are never simulated, have a deadline"},
	{"actors/schema/codec/retry.go", "time.After", "the backoff between them"},
	{"actors/schema/codec/retry.go", "select", "the backoff ends with its context"},
	{"cluster/capacity/shared", "sync.Mutex", "all shards and connections of a node count against one limit"},
	{"cluster/membership/carrier.go", "net", "memberlist wants streams and addresses of these types; nothing is opened"},
	{"cluster/membership/carrier.go", "chan", "memberlist takes what arrives from channels"},
	{"cluster/membership/carrier.go", "select", "a full channel loses hints instead of blocking who brings them"},
	{"partition/internal/hold/hold.go", "sync.Mutex", "replicas, cleaners and the writers of tables share the offsets"},
	{"partition/internal/remote/cache/cache.go", "sync.Mutex",
		"readers on any goroutine share the index of cached chunks"},
	{"partition/internal/remote/bucket/suspects.go", "sync.Mutex", "every actor that reads the store adds to them"},
	{"partition/internal/remote/tiering/page.go", "sync", "a pool of gzip writers (sync.Pool only)"},
	{"partition/internal/tail", "sync.Mutex", "a replica, I/O threads and readers share the chunks of a tail"},
	{"partition/storage/tail.go", "sync.Mutex", "several I/O threads write one tail, in order, beside the actor"},
	{"partition/storage/tails.go", "sync.Mutex", "replicas add their tails to the list that the flusher sweeps"},
	{"partition/storage/tail_aborted.go", "sync.Mutex", "readers and a flush share the unwritten index entries"},
	{"partition/storage/files.go", "sync.Mutex", "views on any goroutine share the cache of open files"},
	{"partition/storage/log.go", "sync.Mutex", "a flush task beside the actor must not meet a truncation half way"},
	{"partition/storage/writeback.go", "sync.Mutex", "disk workers that sync one file must all learn of its failure"},
	{"partition/growth.go", "sync.Mutex", "the partitions of a log directory share how much each topic has grown"},
	{"partition/storage/checked.go", "sync.Mutex", "readers on any goroutine share which bytes of a segment were verified"},
}

// threaded are the packages that may hold goroutines, channels and locks: the runtime, the world behind env, the edges, the programs.
// actors/streams/instance is part of an application's process, not of a broker's: its edge to the network; connectors are edges to all kinds of systems.
var threaded = []string{
	"actors", "actors/buffer", "actors/env", "actors/internal/s3client", "actors/actortest", "actors/invariant",
	"actors/streams/instance", "actors/testkit", "actors/connect", "transport", "cmd", "simulations",
	"actors/internal/cloudhttp", "actors/internal/blobclient",
}

// singleFile narrows threaded again: these are below one of them and stay single-threaded all the same.
var singleThreaded = []string{
	"transport/schemaregistry/state", // not listed as pure, because it imports the store for its types
	"actors/record", "actors/codec", "actors/protocol", "actors/mutation", "transport/kafka/api", "transport/peer", "simulations/internal/model", "simulations/internal/check", "simulations/internal/workload",
}

// earthly are the packages that may ask the operating system for time, chance, files and sockets (actors/actortest: for transcripts);
// everybody else asks actors/env.
var earthly = []string{
	"actors/env", "actors/internal/s3client", "actors/actortest", "actors/streams/disk", "actors/streams/instance",
	"actors/testkit", "actors/connect", "transport", "cmd", "simulations",
	"actors/internal/cloudhttp", "actors/internal/blobclient",
}

type spared struct{ used map[int]bool }

// allows reports whether a grant spares the ban on what in f, and remembers that it was needed.
func (s *spared) allows(f *source, what string) bool {
	for i, g := range grants {
		if (g.where == f.pkg || g.where == f.path) && g.what == what {
			s.used[i] = true
			return true
		}
	}
	return false
}

func TestBans(t *testing.T) {
	tr := load(t)
	sp := &spared{used: map[int]bool{}}
	for _, f := range tr.files {
		if f.test || f.generated {
			continue
		}
		for _, b := range violations(f) {
			if !sp.allows(f, b.what) {
				t.Errorf("%s: %s: %s", tr.at(b.pos), b.what, b.why)
			}
		}
	}
	for i, g := range grants {
		if !sp.used[i] && tr.has(g.where) {
			t.Errorf("grants: %s no longer needs %q; strike the entry", g.where, g.what)
		}
	}
}

type banned struct {
	pos       token.Pos
	what, why string
}

func violations(f *source) (out []banned) {
	isPure := slices.Contains(pure, f.pkg)
	if isPure {
		out = append(out, imported(f, impure, "this package is pure: take it as an argument or leave it to the shell")...)
	}
	if !listed(f.pkg, earthly) && !isPure {
		out = append(out, imported(f, worldly, "nondeterminism enters through actors/env")...)
	}
	if !listed(f.pkg, threaded) || listed(f.pkg, singleThreaded) {
		out = append(out, concurrency(f)...)
	}
	if isPure || !listed(f.pkg, earthly) {
		out = append(out, clockReads(f)...)
	}
	if !within(f.pkg, "simulations") {
		out = append(out, unboundedProduces(f)...)
	}
	return out
}

// listed reports whether pkg is covered by the list; "actors" alone means the root package only.
func listed(pkg string, list []string) bool {
	return slices.ContainsFunc(list, func(dir string) bool {
		return pkg == dir || dir != "actors" && within(pkg, dir)
	})
}

func imported(f *source, forbidden []string, why string) (out []banned) {
	for imp, pos := range f.imports() {
		if slices.Contains(forbidden, imp) {
			out = append(out, banned{pos, imp, why})
		}
	}
	return out
}

// concurrency finds go statements, channels, select and locks. Atomics are no locks, pools hold nothing anybody waits for.
func concurrency(f *source) (out []banned) {
	const why = "no goroutine, channel or lock outside actors, env, the disk worker and the socket edges"
	ast.Inspect(f.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			out = append(out, banned{n.Pos(), "go", why})
		case *ast.ChanType:
			out = append(out, banned{n.Pos(), "chan", why})
		case *ast.SelectStmt:
			out = append(out, banned{n.Pos(), "select", why})
		case *ast.SendStmt:
			out = append(out, banned{n.Pos(), "chan", why})
		case *ast.SelectorExpr:
			if isPackage(f, n.X, "sync") && n.Sel.Name != "Pool" {
				out = append(out, banned{n.Pos(), "sync." + n.Sel.Name, why})
			}
		}
		return true
	})
	return out
}

func clockReads(f *source) (out []banned) {
	ast.Inspect(f.file, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if ok && isPackage(f, sel.X, "time") && slices.Contains(timeCall, sel.Sel.Name) {
			out = append(out, banned{sel.Pos(), "time." + sel.Sel.Name, "ask env.Clock, or take now as an argument"})
		}
		return true
	})
	return out
}

func unboundedProduces(f *source) (out []banned) {
	const why = "franz-go ignores the context once a record is in flight: use batches.ProduceSync"
	ast.Inspect(f.file, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if ok && sel.Sel.Name == "ProduceSync" && !isPackage(f, sel.X, module+"/actors/batches") {
			out = append(out, banned{sel.Pos(), "ProduceSync", why})
		}
		return true
	})
	return out
}

// isPackage reports whether x is the name under which f imports the package path.
func isPackage(f *source, x ast.Expr, path string) bool {
	id, ok := x.(*ast.Ident)
	if !ok {
		return false
	}
	for _, spec := range f.file.Imports {
		p, _ := strconv.Unquote(spec.Path.Value)
		if p != path {
			continue
		}
		if spec.Name != nil {
			return spec.Name.Name == id.Name
		}
		return id.Name == path[strings.LastIndex(path, "/")+1:]
	}
	return false
}

func TestGrantsGiveReasons(t *testing.T) {
	for _, g := range grants {
		if len(g.why) < 10 {
			t.Errorf("grants: %s %q needs a reason", g.where, g.what)
		}
	}
}

func TestFuzzTargetsHaveABudgetOfMemory(t *testing.T) {
	tr := load(t)
	for _, f := range tr.files {
		ast.Inspect(f.file, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok && f.test && sel.Sel.Name == "Fuzz" {
				t.Errorf("%s: f.Fuzz does not notice what an input allocates: use fuzztest.Run", tr.at(sel.Pos()))
			}
			return true
		})
	}
}
