package tidy

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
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

// compiledFor returns the packages that match a pattern, with all their dependencies.
func compiledFor(t *testing.T, pattern string) []string {
	t.Helper()
	out, err := exec.Command("go", "list", "-deps", module+"/"+pattern).CombinedOutput()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	return strings.Fields(string(out))
}
