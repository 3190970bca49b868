package tidy

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// adminPackagesMax bounds our packages in a program that imports transport/admin.
const adminPackagesMax = 40

var brokerPackage = regexp.MustCompile(`^(` + regexp.QuoteMeta(module) +
	`/(cluster|cluster/(controller|raft|membership|placement)|(partition|group|cmd|transport/kafka)(/.*)?)` +
	`|go\.etcd\.io/.*|github\.com/hashicorp/memberlist)$`)

// sharedWithAdmin are the planners, types and codecs that the admin client has in common with the broker.
var sharedWithAdmin = []string{"cluster/placement", "partition/space", "partition/status", "transport/kafka/wire"}

// The released names of transport/native keep the metadata image, ACLs and the audit trail among these imports.
func TestClientLibrariesDoNotCompileTheBroker(t *testing.T) {
	for name, isBroker := range map[string]bool{
		"transport/protoclient": false, "transport/native": false, "actors/client": false, "cmd/node": true,
		"transport/admin/...": false,
		"cmd/internal/apply":  false, "cmd/internal/bench": false, "cmd/internal/cluster": false,
		"cmd/internal/config": false, "cmd/internal/connect": false, "cmd/internal/group": false,
		"cmd/internal/mirror": false, "cmd/internal/profile": false, "cmd/internal/records": false,
		"cmd/internal/schema": false, "cmd/internal/security": false, "cmd/internal/topic": false,
	} {
		found := slices.DeleteFunc(compiledFor(t, name), func(pkg string) bool {
			rel, _ := ours(pkg)
			command := within(name, "cmd/internal")
			shared := (command || within(name, "transport/admin")) && slices.Contains(sharedWithAdmin, rel)
			shared = shared || command && (within(rel, "cmd/internal") || rel == "transport/kafka/sasl")
			return shared || !brokerPackage.MatchString(pkg)
		})
		if len(found) > 0 != isBroker {
			t.Errorf("%s imports %v", name, found)
		}
	}
}

func TestAdminLibraryCompilesFewPackages(t *testing.T) {
	own := slices.DeleteFunc(compiledFor(t, "transport/admin"), func(pkg string) bool { return !within(pkg, module) })
	if len(own) > adminPackagesMax {
		t.Errorf("transport/admin compiles %d of our packages, more than %d: %v", len(own), adminPackagesMax, own)
	}
}

// listDependencies returns a line for each package of the module: its path, then all its dependencies.
var listDependencies = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Deps " "}}`, module+"/...").CombinedOutput()
})

// compiledFor returns a package, or those below a directory that ends in "/...", with all their dependencies.
func compiledFor(t *testing.T, pattern string) (packages []string) {
	t.Helper()
	out, err := listDependencies()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	dir, below := strings.CutSuffix(module+"/"+pattern, "/...")
	for line := range strings.Lines(string(out)) {
		if pkg, _, _ := strings.Cut(line, " "); pkg == dir || below && within(pkg, dir) {
			packages = append(packages, strings.Fields(line)...)
		}
	}
	if len(packages) == 0 {
		t.Fatalf("no package matches %s", pattern)
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}
