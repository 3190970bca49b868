package tidy

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// See treesOf in cluster/image. If this fails, a field, a method or an inlined function exposes the type of a B-tree.
func TestImportersDoNotCompileBTreesAgain(t *testing.T) {
	names := []string{
		"cluster/image", "cluster/controller", "transport/kafka/api", "cmd/node", "transport/schemaregistry",
	}
	list := exec.Command("go", "list", "-export", "-f", "{{.Export}}")
	for _, name := range names {
		list.Args = append(list.Args, module+"/"+name)
	}
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	files := strings.Split(string(out), "\n")
	for i, name := range names {
		object, err := os.ReadFile(files[i])
		if err != nil {
			t.Fatal(err)
		}
		want := name == "cluster/image"
		if got := bytes.Contains(object, []byte("tidwall/btree.(*")); got != want {
			t.Errorf("%s has code of B-trees: %v, want %v", name, got, want)
		}
	}
}
