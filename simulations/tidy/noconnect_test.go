package tidy

import (
	"os/exec"
	"strings"
	"testing"
)

func TestNoconnectLeavesOutTheModulesOfConnectors(t *testing.T) {
	dependencies := func(tags string) string {
		out, err := exec.Command("go", "list", "-deps", "-tags="+tags, module+"/cmd/troupe").CombinedOutput()
		if err != nil {
			t.Fatalf("go list: %v\n%s", err, out)
		}
		return string(out)
	}
	full, small := dependencies(""), dependencies("noconnect")
	for _, name := range []string{
		"cel.dev/cel-go", "modernc.org/sqlite", "parquet-go/parquet-go", "jackc/pgx", "go-mysql-org/go-mysql",
		"go-sql-driver/mysql", "goccy/go-json",
		"brianvoe/gofakeit", "itchyny/gojq",
	} {
		if !strings.Contains(full, name) {
			t.Errorf("the default binary lacks %s", name)
		}
		if strings.Contains(small, name) {
			t.Errorf("the noconnect binary imports %s", name)
		}
	}
}
