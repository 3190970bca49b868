package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
)

func TestRolesAreManagedAndChecked(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	defer serveUntil(t, "start --set http.listener= --set listeners=PLAINTEXT://"+addr+" --set log.dirs="+t.TempDir()+
		" --set authorizer.class.name="+config.StandardAuthorizer+" --set super.users=User:ANONYMOUS", `"ready"`)()
	s := &session{addr: addr}
	for _, step := range [][2]string{
		{"acl allow Role:analysts read topic:sales", "has no members yet"},
		{"role add analysts carol Group:finance", "analysts  1     Group:finance, User:carol"},
		{"acl deny Group:interns read topic:sales", "matches no client yet"},
		{"acl check carol read topic:sales", "with User:carol as a member of the role"},
		{"acl check Group:finance read topic:sales", "yes"},
		{"acl check dave read topic:sales --token-group finance", "with Group:finance as a member of the role"},
		{"acl check carol read topic:sales --token-group interns", "DENY Group:interns"},
		{"acl deny carol all user:Role:analysts", "would have no effect"},
		{"role remove analysts carol dave", "User:dave is not a member"},
		{"role list", "Group:finance, User:carol"},
		{"role remove analysts carol Group:finance", "analysts  1     -"},
		{"acl check carol read topic:sales", "none allows"},
	} {
		if got := s.execute("troupe " + step[0]); !strings.Contains(got, step[1]) {
			t.Errorf("%s:\n%s\nwant %q", step[0], got, step[1])
		}
	}
}
