package schema

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

func differenceTable(d schemas.Difference) [][]string {
	return [][]string{{"OLD", "NEW", "EQUAL"}, {d.Old, d.New, strconv.FormatBool(d.Equal)}}
}

func diffCommand(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "diff SUBJECT [VERSION|FILE] [VERSION|FILE]", Short: "Show what changed between two schemas",
		Long: "Compare two schemas and their references, ignoring layout. The exit code is 0 even if they differ.",
		Example: "  troupe schema diff orders-value              # the last two versions\n" +
			"  troupe schema diff orders-value 1            # version 1 and the latest\n" +
			"  troupe schema diff orders-value order.avsc   # the latest and a file",
		Args: shell.ArgCount(1, 3, "a subject and up to two versions or files"),
	}
	file := addFileFlags(a, cmd)
	run := func(ctx context.Context, c *sr.Client, args []string) (d schemas.Difference, err error) {
		if err := schemas.CheckSubject(args[0]); err != nil {
			return d, err
		}
		sides, err := completeSides(ctx, c, args[0], args[1:])
		if err != nil {
			return d, err
		}
		var names, texts [2]string
		for i, side := range sides {
			names[i], texts[i], err = readSide(ctx, c, file, args[0], side)
			if err != nil {
				return d, err
			}
		}
		return schemas.Diff(names, texts), nil
	}
	text := textOutput(a, func(d schemas.Difference) string { return d.Diff })
	return shell.PrintsAs(a, cmd, "text", text, differenceTable, withRegistry(a, run))
}

// completeSides returns the old and the new version or file.
func completeSides(ctx context.Context, c *sr.Client, subject string, given []string) ([]string, error) {
	switch len(given) {
	case 2:
		return given, nil
	case 1:
		if _, ok := schemas.ParseVersion(given[0]); ok {
			return []string{given[0], "latest"}, nil
		}
		return []string{"latest", given[0]}, nil
	}
	_, live, err := schemas.Versions(ctx, c, subject)
	if err != nil {
		return nil, err
	}
	if len(live) < 2 {
		return nil, problem.Usage("troupe schema diff SUBJECT FILE", "%s has fewer than two versions", subject)
	}
	return []string{strconv.Itoa(live[len(live)-2]), "latest"}, nil
}

func readSide(ctx context.Context, c *sr.Client, file *fileFlags, subject, side string) (name, text string, err error) {
	var found sr.SubjectSchema
	if version, ok := schemas.ParseVersion(side); ok {
		deleted := schemas.ShowDeleted(version != schemas.Latest)
		found, err = c.SchemaByVersion(sr.WithParams(ctx, deleted), subject, version)
		name = schemas.Label(sr.SubjectVersion{Subject: subject, Version: found.Version})
	} else {
		found.Schema, err = file.read(ctx, c, subject, side)
		name = shell.InputName(side)
	}
	if err != nil {
		return "", "", err
	}
	text, err = schemas.DiffText(ctx, c, subject, name, found.Schema)
	return name, text, err
}
