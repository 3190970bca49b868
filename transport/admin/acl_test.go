package admin

import "testing"

// user:NAME is how quotas and resources name one. A rule for that principal would deny nobody anything.
func TestAUserIsNamedAsInOtherCommands(t *testing.T) {
	for typed, want := range map[string]string{"eve": "User:eve", "User:eve": "User:eve", "user:Eve": "User:Eve", "Group:ops": "Group:ops"} {
		if got := PrincipalOf(typed); got != want {
			t.Errorf("%s is %s", typed, got)
		}
	}
}
