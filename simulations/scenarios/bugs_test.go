package scenarios

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestSomethingIsAfterEveryKnownBug(t *testing.T) {
	list, err := os.ReadFile("testdata/bugs.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		id := strings.Fields(line)[0]
		_, by, tested := strings.Cut(strings.TrimSpace(line), " => ")
		room, test, _ := strings.Cut(by, " ")
		switch _, err := Named(id); {
		case id == "#" || room == "none:":
		case !tested && err != nil:
			t.Errorf("%s has no scenario", id)
		case tested && !hasTest(room, test):
			t.Errorf("%s: %s has no %s", id, room, test)
		}
	}
}

func hasTest(room, name string) bool {
	files, _ := filepath.Glob(filepath.Join("..", "..", room, "*_test.go"))
	return slices.ContainsFunc(files, func(file string) bool {
		text, _ := os.ReadFile(file)
		return strings.Contains(string(text), "\nfunc "+name+"(")
	})
}
