package shell

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The nearest password counts: the command line's, the file's, the environment's.
func TestPasswordsOfTheClient(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("of the file\r\nand more\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	getenv := func(string) string { return "of the environment" }
	for _, c := range []struct {
		flags SaslFlags
		want  string
	}{
		{SaslFlags{User: "u", Password: "of the command line", File: file}, "of the command line"},
		{SaslFlags{User: "u", File: file}, "of the file"},
		{SaslFlags{User: "u"}, "of the environment"},
	} {
		c.flags.Name = "plain" // which shows the password
		m, err := c.flags.mechanism(getenv)
		if err != nil {
			t.Fatal(err)
		}
		_, first, err := m.Authenticate(context.Background(), "host")
		if err != nil || !strings.HasSuffix(string(first), "\x00"+c.want) {
			t.Errorf("%+v: %q, %v", c.flags, first, err)
		}
	}
	for _, bad := range []string{file + "-none", os.DevNull} {
		if _, err := (&SaslFlags{User: "u", Name: "PLAIN", File: bad}).mechanism(getenv); err == nil {
			t.Errorf("%s gives a password", bad)
		}
	}
}
