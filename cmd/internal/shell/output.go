package shell

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// tabled is what a command prints: a value whose JSON form is the data and whose table is a view of it for people.
type tabled interface {
	// Table is rows of cells, the first of them the heading. An empty row is a blank line; a row of one cell is a line of its own.
	Table() [][]string
}

// marked is a table in which words are marked by a colour.
type marked interface{ Marks() []string }

const OutputFormats = "table|json|jsonl|yaml|help"

// Prints makes cmd print what run returns, in the format of -o. A value that comes with an error is printed too: what was done
// before something failed is data. `-o help` prints the shape of T and does not run.
func Prints[T tabled](a *App, cmd *cobra.Command, run func(ctx context.Context, args []string) (T, error)) *cobra.Command {
	return PrintsTable(a, cmd, func(v T) [][]string { return v.Table() }, run)
}

// PrintsTable is for results of other packages: table lays them out.
func PrintsTable[T any](a *App, cmd *cobra.Command, table func(T) [][]string,
	run func(ctx context.Context, args []string) (T, error),
) *cobra.Command {
	return PrintsAs(a, cmd, "table", nil, table, run)
}

// PrintsAs is prints with a format used without -o, and with formats of the command's own.
func PrintsAs[T any](a *App, cmd *cobra.Command, format string, more OutputWriters, table func(T) [][]string, run func(ctx context.Context, args []string) (T, error)) *cobra.Command {
	cmd.Flags().StringVarP(&format, "output", "o", format, more.names())
	CompleteWords(cmd, "output", strings.Split(more.names(), "|")...)
	NoteShape[T](cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if format == "help" {
			_, err := io.WriteString(a.Out, shapeOf(reflect.TypeFor[T]()))
			return err
		}
		write, err := more.WriterFor(format)
		if err != nil {
			return err
		}
		if format == "table" {
			write = func(w io.Writer, v any) error { return writeRows(w, v, table(v.(T))) }
		}
		v, err := run(cmd.Context(), args)
		if !reflect.ValueOf(&v).Elem().IsZero() {
			if werr := write(a.Out, v); err == nil {
				err = werr
			}
		}
		return err
	}
	return cmd
}

// AnnotationShape marks the commands whose output has a shape; value is the Go type, for the test that walks the tree.
const AnnotationShape = "shape"

func NoteShape[T any](cmd *cobra.Command) {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[AnnotationShape] = reflect.TypeFor[T]().String()
}

// OutputWriters are formats that only some commands have.
type OutputWriters map[string]func(io.Writer, any) error

func (more OutputWriters) names() string {
	return strings.Join(append(slices.Sorted(maps.Keys(more)), OutputFormats), "|")
}

func (more OutputWriters) WriterFor(format string) (func(io.Writer, any) error, error) {
	if write, ok := more[format]; ok {
		return write, nil
	}
	switch format {
	case "table":
		return func(w io.Writer, v any) error { return WriteTable(w, v.(tabled)) }, nil
	case "json":
		return writeJSON, nil
	case "jsonl":
		return WriteJSONLines, nil
	case "yaml":
		return WriteYAML, nil
	}
	return nil, problem.Usage("-o "+more.names(), "no output format %q", format)
}

func writeJSON(w io.Writer, v any) error {
	raw, err := display.JSON(v)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := json.Indent(&b, raw, "", "  "); err != nil {
		return err
	}
	b.WriteByte('\n')
	_, err = w.Write(b.Bytes())
	return err
}

// WriteJSONLines prints a list as one object a line, anything else as one line.
func WriteJSONLines(w io.Writer, v any) error {
	items := []any{v}
	if list := reflect.ValueOf(v); list.Kind() == reflect.Slice {
		items = items[:0]
		for i := range list.Len() {
			items = append(items, list.Index(i).Interface())
		}
	}
	for _, item := range items {
		raw, err := display.JSON(item)
		if err != nil {
			return err
		}
		if _, err := w.Write(append(raw, '\n')); err != nil {
			return err
		}
	}
	return nil
}

// WriteYAML goes through the JSON form, so that both have the same names in the same order.
func WriteYAML(w io.Writer, v any) error {
	raw, err := display.JSON(v)
	if err != nil {
		return err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(notInYAML.ReplaceAllFunc(raw, display.JSONEscape), &doc); err != nil {
		return err
	}
	blockStyle(&doc)
	out, err := yaml.Marshal(&doc)
	if err != nil {
		return err
	}
	_, err = w.Write(out)
	return err
}

// notInYAML is what JSON may hold as it is, and YAML only as an escape.
var notInYAML = regexp.MustCompile(`[\x{feff}\x{fffe}\x{ffff}]`)

// blockStyle takes off the braces and quotes that JSON needs and YAML does not; text that looks like a number keeps its quotes. So do lines that begin with white space,
// of which the library makes a block that cannot be read, and what it takes for ends of lines.
func blockStyle(n *yaml.Node) {
	indented := strings.Contains(n.Value, "\n") && strings.TrimLeft(n.Value, " \t\n") != n.Value
	if !indented && !strings.ContainsAny(n.Value, "\u2028\u2029") {
		n.Style = 0
	}
	for _, child := range n.Content {
		blockStyle(child)
	}
}

func WriteTable(w io.Writer, v tabled) error { return writeRows(w, v, v.Table()) }

// writeRows aligns columns within each section; sections are separated by empty rows.
func writeRows(w io.Writer, v any, rows [][]string) error {
	var b bytes.Buffer
	for len(rows) > 0 {
		end := slices.IndexFunc(rows, func(row []string) bool { return len(row) == 0 })
		if end < 0 {
			end = len(rows)
		}
		writeSection(&b, rows[:end])
		if end == len(rows) {
			break
		}
		b.WriteByte('\n')
		rows = rows[end+1:]
	}
	text := b.String()
	if m, ok := v.(marked); ok {
		text = highlight(text, m.Marks())
	}
	_, err := io.WriteString(w, text)
	return err
}

func writeSection(b *bytes.Buffer, rows [][]string) {
	var widths []int
	for _, row := range rows {
		for i := range row {
			row[i] = display.Visible(row[i])
			cell := row[i]
			if i == len(widths) {
				widths = append(widths, 0)
			}
			if len(row) > 1 {
				widths[i] = max(widths[i], utf8.RuneCountInString(cell))
			}
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell)
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
			}
		}
		b.WriteString(strings.TrimRight(line.String(), " "))
		b.WriteByte('\n')
	}
}

func IsOutputFormat(word string) bool {
	return slices.Contains(strings.Split(OutputFormats, "|"), word)
}
