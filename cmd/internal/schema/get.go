package schema

import (
	"context"
	"io"
	"strconv"
	"strings"
	"uuid"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

type schemaView struct {
	Subject    string               `json:"subject,omitempty"`
	Version    int                  `json:"version,omitempty"`
	ID         int                  `json:"id,omitempty"`
	GUID       string               `json:"guid,omitempty"`
	Type       string               `json:"type" doc:"AVRO, PROTOBUF or JSON"`
	References []sr.SchemaReference `json:"references,omitempty"`
	Schema     string               `json:"schema" doc:"exactly as the registry has it"`
}

func viewOf(s sr.SubjectSchema, err error) (schemaView, error) {
	if err != nil {
		return schemaView{}, err
	}
	return schemaView{s.Subject, s.Version, s.ID, s.GUID, s.Type.String(), s.References, s.Schema.Schema}, nil
}

func (v schemaView) Table() [][]string {
	return [][]string{
		{"SUBJECT", "VERSION", "ID", "TYPE"},
		{display.OrDash(v.Subject), numberOrDash(v.Version), numberOrDash(v.ID), v.Type},
	}
}

func numberOrDash(n int) string {
	if n == 0 {
		return "-"
	}
	return strconv.Itoa(n)
}

func getCommand(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "get [SUBJECT[@VERSION]]", Short: "Print a schema", Args: shell.ArgCount(0, 1, "one subject, or --id"),
		Example: "  troupe schema get orders-value > order.avsc\n  troupe schema get orders-value@1 -o json\n" +
			"  troupe schema get --id 7",
	}
	id := cmd.Flags().String("id", "", "find the schema by `ID` or GUID; a subject selects the context")
	deleted := cmd.Flags().Bool("deleted", false, "also find a soft-deleted version")
	run := func(ctx context.Context, c *sr.Client, args []string) (schemaView, error) {
		if *id != "" {
			return viewOf(byID(sr.WithParams(ctx, sr.Subject(strings.Join(args, ""))), c, *id))
		}
		if len(args) == 0 {
			return schemaView{}, problem.Usage("troupe schema get SUBJECT, or --id ID", "no schema given")
		}
		at, err := schemas.ParseSubject(args[0])
		if err != nil {
			return schemaView{}, err
		}
		return viewOf(c.SchemaByVersion(sr.WithParams(ctx, schemas.ShowDeleted(*deleted)), at.Subject, at.Version))
	}
	text := textOutput(a, func(v schemaView) string { return schemas.Indented(v.Schema) })
	return shell.PrintsAs(a, cmd, "text", text, schemaView.Table, withRegistry(a, run))
}

func byID(ctx context.Context, c *sr.Client, id string) (found sr.SubjectSchema, err error) {
	if guid, err := uuid.Parse(id); err == nil {
		return c.SchemaByGUID(ctx, guid.String())
	}
	found.ID, err = strconv.Atoi(id)
	if err != nil {
		return found, problem.Usage("", "--id %q is neither a number nor a GUID", id)
	}
	found.Schema, err = c.SchemaByID(ctx, found.ID)
	return found, err
}

// textOutput adds -o text, which escapes control characters only for a terminal.
func textOutput[T any](a *shell.App, textOf func(T) string) shell.OutputWriters {
	return shell.OutputWriters{"text": func(w io.Writer, v any) error {
		text := textOf(v.(T))
		if a.OutTTY {
			text = display.VisibleBut(text, "\n\t")
		}
		_, err := io.WriteString(w, text)
		return err
	}}
}
