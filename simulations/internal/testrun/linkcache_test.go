package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestABinaryIsReusedOnlyForTheSameBuildID(t *testing.T) {
	const wrapper = "../../../.ci/link-cache"
	if _, err := os.Stat(wrapper); err != nil { // makes it an input of the cached test result
		t.Fatal(err)
	}
	cache := t.TempDir()
	linker := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink("/bin/sh", linker); err != nil {
		t.Fatal(err)
	}
	// The linker writes its last argument to the output.
	const script = `printf %s "$4" >"$2"; [ "$4" != broken ]`
	for _, step := range []struct{ id, links, want string }{
		{"a", "first", "first"},
		{"a", "second", "first"},
		{"b", "broken", "broken"},
		{"b", "third", "third"},
		{"a", "fourth", "fourth"}, // b has replaced it
	} {
		output := filepath.Join(t.TempDir(), "p.test")
		cmd := exec.Command(wrapper, cache, linker, "-c", script, "link",
			"-o", output, "-buildid="+step.id+"/content", step.links)
		cmd.Env = append(os.Environ(), "TOOLEXEC_IMPORTPATH=module/p.test")
		err := cmd.Run()
		got, _ := os.ReadFile(output)
		if string(got) != step.want || (err != nil) != (step.want == "broken") {
			t.Errorf("%+v: got %q, %v", step, got, err)
		}
	}
}
