package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/cmd/adopt"
)

func TestAnAdoptionSaysThatItsACLsNeedAnAuthorizer(t *testing.T) {
	for _, c := range []struct {
		acls int
		file string // none if empty
		want bool
	}{{8, "", true}, {0, "", false}, {8, "log.dirs=/k", true}, {8, "log.dirs=/k\nauthorizer.class.name=" + config.StandardAuthorizer, false}} {
		path := t.TempDir()
		if c.file != "" {
			path = filepath.Join(path, "server.properties")
			if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		from, err := findOldHome([]string{path})
		if err != nil {
			t.Fatal(err)
		}
		found := &adopt.Adoption{Moved: &kraft.Moved{ACLs: c.acls}, LogDirs: []string{"/t"}, MetadataDir: "/t"}
		if said := fmt.Sprint(newAdoption(found, from, found.LogDirs, false).Table()); strings.Contains(said, "authorizer.class.name") != c.want {
			t.Errorf("%+v: %s", c, said)
		}
	}
}
