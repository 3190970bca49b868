package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// eachCommand visits c and all commands below it, parents first.
func eachCommand(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		eachCommand(sub, visit)
	}
}

func TestHelpAndOutputShapes(t *testing.T) {
	var got strings.Builder
	record := func(args ...string) {
		out, errs, code := new(session).run("", args)
		if code != 0 {
			t.Errorf("%v: exit %d: %s", args, code, errs)
		}
		fmt.Fprintf(&got, "$ troupe %s\n%s\n", strings.Join(args, " "), out)
	}
	eachCommand(rootCommand((&shell.App{})), func(c *cobra.Command) {
		path := strings.Fields(c.CommandPath())[1:]
		record(append(path, "--help")...)
		if c.Annotations[shell.AnnotationShape] == "" {
			return
		}
		var args []string
		for len(args) < 3 && c.Args != nil && c.Args(c, args) != nil {
			args = append(args, "x")
		}
		record(append(append(path, "-o", "help"), args...)...)
	})
	actortest.Golden(t, "testdata/help.golden", got.String())
}
