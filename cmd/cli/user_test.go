package cli

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestANewPasswordChangesNothingElse(t *testing.T) {
	t.Parallel()
	s := &session{addr: troupeAt(t)}
	for _, line := range []string{
		"a --mechanism SCRAM-SHA-512 --iterations 8192", "a --replace", "a --replace --mechanism SCRAM-SHA-512", "b --replace",
	} {
		if _, errs, code := s.run("secret", splitWords("user create "+line)); code != 0 {
			t.Fatal(line, errs)
		}
	}
	var got admin.Users
	if runJSON(t, s.addr, "user list", &got); !slices.Equal(got, admin.Users{{User: "a", Mechanism: "SCRAM-SHA-512", Iterations: 8192}, {User: "b", Mechanism: "SCRAM-SHA-256", Iterations: 4096}}) {
		t.Errorf("%+v", got)
	}
}
