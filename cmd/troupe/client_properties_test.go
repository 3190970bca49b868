package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAPasswordFileWinsOverProperties(t *testing.T) {
	n, _ := newLiveNode(t, 25765)
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, old := range []string{"--user alice -X sasl.password=old", `-X 'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="old";'`} {
		if _, errs, code := execute(t, n.guarded, "topic list --password-file "+file+" "+old); code != 0 {
			t.Errorf("%s: exit %d, %s", old, code, errs)
		}
	}
}
