package protocol

import (
	"encoding/hex"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
)

var rewrite = flag.Bool("rewrite", false, "rewrite testdata/table.txt; commit a diff only if it adds")

// TestTableIsWhatWasReleased holds every message's id, fields and bytes against testdata/table.txt. A line may only grow at its end
// (a new field), a file only by lines (a new message): anything else breaks nodes of another release.
func TestTableIsWhatWasReleased(t *testing.T) {
	const golden = "testdata/table.txt"
	table := Table()
	var out strings.Builder
	for _, e := range table.Entries() {
		msg := filled(e.Message)
		frame, err := table.Encode(nil, msg, 0)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "%s\n\t%s\n", table.Describe(e.ID), hex.EncodeToString(frame))
	}
	if *rewrite {
		if err := os.WriteFile(golden, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if out.String() != string(want) {
		t.Errorf("the wire contract changed; if it only grew, run go test ./actors/protocol -rewrite\n%s", firstDifference(out.String(), string(want)))
	}
}

func firstDifference(got, want string) string {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(g), len(w)) {
		if g[i] != w[i] {
			return fmt.Sprintf("line %d\n got %s\nwant %s", i+1, g[i], w[i])
		}
	}
	return fmt.Sprintf("%d lines, want %d", len(g), len(w))
}

func TestEveryMessageComesBackAsItWas(t *testing.T) {
	table := Table()
	for _, e := range table.Entries() {
		for _, msg := range []any{e.Message, filled(e.Message)} {
			frame, err := table.Encode(nil, msg, 0)
			if err != nil {
				t.Fatal(err)
			}
			got, err := table.Decode(frame, len(frame), 0)
			if err != nil {
				t.Errorf("%T: %v", msg, err)
			} else if !reflect.DeepEqual(got, msg) {
				t.Errorf("%T:\n got %+v\nwant %+v", msg, got, msg)
			}
		}
	}
}

// filled sets every field of a message to something that is not zero.
func filled(msg any) any {
	v := reflect.New(reflect.TypeOf(msg).Elem())
	n := 0
	fill(v.Elem(), &n)
	return v.Interface()
}

func fill(v reflect.Value, n *int) {
	*n++
	if v.Type() == reflect.TypeFor[actors.PID]() {
		v.Set(reflect.ValueOf(actors.NewPID("node", fmt.Sprintf("id%d", *n))))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(int64(-*n))
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(*n))
	case reflect.Float64:
		v.SetFloat(float64(*n) / 2)
	case reflect.String:
		v.SetString(fmt.Sprintf("s%d", *n))
	case reflect.Array:
		for i := range v.Len() {
			v.Index(i).SetUint(uint64(i + 1))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range v.Len() {
			fill(v.Index(i), n)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("wire") == "-" { // it does not travel
				*n++
				continue
			}
			if fill(v.Field(i), n); v.Type().Field(i).Tag.Get("wire") == "left" {
				v.Field(i).SetInt(int64(*n)) // a deadline that is negative is none
			}
		}
	}
}

// TestEveryMessageHasAnID reads the source: a struct that embeds Head or Answer is a message.
func TestEveryMessageHasAnID(t *testing.T) {
	listed := map[string]bool{}
	for _, e := range Table().Entries() {
		listed[reflect.TypeOf(e.Message).Elem().Name()] = true
	}
	eachType(t, func(file string, spec *ast.TypeSpec) {
		if isMessage(spec) && !listed[spec.Name.Name] {
			t.Errorf("%s: give %s an id in table.go, the next free one, and run go test -rewrite", file, spec.Name.Name)
		}
	})
}

// eachType reads the source of the package.
func eachType(t *testing.T, f func(file string, spec *ast.TypeSpec)) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok {
				f(name, spec)
			}
			return true
		})
	}
}

// TestOnlyRelativeTimesCross walks the types of the table: a time.Duration that its comment or name calls a point in time is noise on
// another node, whose clock began at another moment. The table itself refuses interfaces, time.Time and whatever else has no encoding.
func TestOnlyRelativeTimesCross(t *testing.T) {
	said := comments(t)
	seen := map[reflect.Type]bool{}
	deadlines := 0
	var walk func(typ reflect.Type)
	walk = func(typ reflect.Type) {
		for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
			typ = typ.Elem()
		}
		if typ.Kind() != reflect.Struct || typ == reflect.TypeFor[actors.PID]() || seen[typ] {
			return
		}
		seen[typ] = true
		for i := range typ.NumField() {
			f := typ.Field(i)
			where := typ.Name() + "." + f.Name
			switch left := f.Tag.Get("wire") == "left"; {
			case f.Type != reflect.TypeFor[time.Duration]():
				walk(f.Type)
			case left:
				deadlines++
			case absolute.MatchString(f.Name) || absolute.MatchString(said[where]):
				t.Errorf("%s is a point in time: tag it `wire:\"left\"`", where)
			}
		}
	}
	for _, e := range Table().Entries() {
		walk(reflect.TypeOf(e.Message))
	}
	if deadlines == 0 {
		t.Error("no deadline was found")
	}
}

// absolute are the words by which a point in time is known.
var absolute = regexp.MustCompile(`Deadline|Until|Expire|(?i)monotonic`)

// comments are what the source says of every field, by Type.Field.
func comments(t *testing.T) map[string]string {
	out := map[string]string{}
	eachType(t, func(_ string, spec *ast.TypeSpec) {
		s, ok := spec.Type.(*ast.StructType)
		if !ok {
			return
		}
		for _, f := range s.Fields.List {
			for _, name := range f.Names {
				out[spec.Name.Name+"."+name.Name] = f.Doc.Text() + f.Comment.Text()
			}
		}
	})
	return out
}

// TestEveryCommandIsAnswered: a command that cannot say no would be forgotten by a full mailbox or a lost link.
func TestEveryCommandIsAnswered(t *testing.T) {
	for _, e := range Table().Entries() {
		if _, command := e.Message.(actors.Command); !command {
			continue
		}
		m, ok := e.Message.(actors.Refusable)
		if !ok {
			t.Errorf("%T has no method Refused", e.Message)
			continue
		}
		e.Message.(actors.Command).SetHead(actors.NewPID("n", "asker"), 7)
		for _, why := range []actors.Refusal{actors.RefusedOverload, actors.RefusedStopped, actors.RefusedUnknown, actors.RefusedLost} {
			to, answer := m.Refused(why)
			if r, ok := answer.(actors.Reply); !ok || r.CorrelationID() != 7 || to.ID() != "asker" {
				t.Errorf("%T refuses with %T to %v, which answers nothing", e.Message, answer, to)
			}
		}
	}
}

func isMessage(spec *ast.TypeSpec) bool {
	s, ok := spec.Type.(*ast.StructType)
	if !ok {
		return false
	}
	for _, f := range s.Fields.List {
		if id, ok := f.Type.(*ast.Ident); ok && len(f.Names) == 0 && (id.Name == "Head" || id.Name == "Answer") {
			return true
		}
	}
	return false
}
