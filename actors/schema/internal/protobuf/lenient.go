package protobuf

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/runtime/protoimpl"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// lenientLinker links text that protoc would refuse. Confluent's registry requires only valid syntax and known field
// types, so it holds schemas with undeclared options, missing imports, hyphens in the package, two enums that share a
// value name, and more. Neither protocompile nor protodesc can be told to allow these.
//
// Source: ProtobufSchema.validate in confluentinc/schema-registry.
type lenientLinker struct {
	schema  *Schema
	refs    []struct{ Name, Text string }
	files   map[string]protoreflect.FileDescriptor // nil while a file is being linked, or after it has failed
	symbols map[protoreflect.FullName]protoreflect.Descriptor
}

// compileLeniently keeps the text as it is, since a descriptor cannot hold all that it says.
func compileLeniently(text string, refs []struct{ Name, Text string }) (_ *Schema, err error) {
	defer recoverMalformed(&err)
	s := &Schema{
		canonical: text, identity: tokens(text), verbatim: true, files: new(protoregistry.Files),
		extensions: map[protoreflect.FullName]map[protoreflect.FieldNumber]field{},
	}
	l := lenientLinker{
		schema: s, refs: refs, files: map[string]protoreflect.FileDescriptor{rootName: nil},
		symbols: map[protoreflect.FullName]protoreflect.Descriptor{},
	}
	for _, name := range []string{metaFile, "confluent/type/decimal.proto", "confluent/type/variant.proto"} {
		l.load(name)
	}
	for _, ref := range refs {
		l.load(ref.Name)
	}
	if s.file, err = l.link(rootName, text); err != nil {
		return nil, err
	}
	s.types = dynamicpb.NewTypes(s.files)
	for _, name := range slices.Sorted(maps.Keys(l.files)) {
		if file := l.files[name]; file != nil {
			s.registerExtensions(file.Extensions(), file.Messages())
		}
	}
	s.defect = checkDeclarations(s.file)
	return s, nil
}

// load links a reference or a built-in file. It returns nil for one that is missing, invalid or part of a cycle: that
// is an error only if one of its types is used.
func (l *lenientLinker) load(name string) protoreflect.FileDescriptor {
	if file, seen := l.files[name]; seen {
		return file
	}
	l.files[name] = nil
	if builtIn, text, err := findSource(name, l.refs); err == nil && builtIn == nil {
		l.files[name], _ = l.link(name, text)
	} else if err == nil {
		for _, imported := range list(builtIn.Imports()) {
			l.load(imported.Path())
		}
		_ = l.RegisterFile(builtIn)
	}
	return l.files[name]
}

func (l *lenientLinker) link(name, text string) (protoreflect.FileDescriptor, error) {
	source, err := parseLeniently(name, text)
	if err != nil {
		return nil, err
	}
	imports, public := source.Dependency, source.PublicDependency
	source.Dependency, source.PublicDependency, source.WeakDependency = nil, nil, nil
	for i, path := range imports {
		if l.load(path) == nil || slices.Contains(source.Dependency, path) {
			continue
		}
		if slices.Contains(public, int32(i)) {
			source.PublicDependency = append(source.PublicDependency, int32(len(source.Dependency)))
		}
		source.Dependency = append(source.Dependency, path)
	}
	if err := l.resolveNames(source); err != nil {
		return nil, err
	}
	l.interpretOptions(source)
	raw, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(source)
	if err != nil {
		return nil, err
	}
	// The builder of generated code is the only one that does not validate. It calls RegisterFile.
	file := protoimpl.DescBuilder{RawDescriptor: raw, FileRegistry: l}.Build().File
	return file, walk.Descriptors(file, checkMap)
}

// RegisterFile, FindFileByPath and FindDescriptorByName are the registry of protoimpl.DescBuilder.
func (l *lenientLinker) RegisterFile(file protoreflect.FileDescriptor) error {
	l.files[file.Path()] = file
	_ = l.schema.files.RegisterFile(file) // after a conflict of names, its messages cannot be the content of an Any
	return walk.Descriptors(file, func(d protoreflect.Descriptor) error {
		switch d := d.(type) {
		case message, protoreflect.EnumDescriptor:
			l.symbols[d.FullName()] = d
		case field:
			if d.IsExtension() {
				l.symbols[d.FullName()] = d
			}
		}
		return nil
	})
}

func (l *lenientLinker) FindFileByPath(path string) (protoreflect.FileDescriptor, error) {
	if file := l.files[path]; file != nil {
		return file, nil
	}
	return nil, protoregistry.NotFound
}

func (l *lenientLinker) FindDescriptorByName(name protoreflect.FullName) (protoreflect.Descriptor, error) {
	if l.symbols[name] == nil && strings.HasPrefix(string(name), "google.") {
		if d, err := protoregistry.GlobalFiles.FindDescriptorByName(name); err == nil {
			l.load(d.ParentFile().Path())
		}
	}
	if d := l.symbols[name]; d != nil {
		return d, nil
	}
	return nil, protoregistry.NotFound
}

// hyphen stands for "-" in a name while the parser reads the text.
const hyphen = "_U002D_"

// token matches a comment, a string, a word or number, or any other character but white space.
var token = regexp.MustCompile(commentOrString.String() + `|\w[\w.-]*|\S`)

// tokens returns text without comments and with uniform spacing.
func tokens(text string) string {
	return strings.Join(slices.DeleteFunc(token.FindAllString(text, -1), func(t string) bool {
		return strings.HasPrefix(t, "//") || strings.HasPrefix(t, "/*")
	}), " ")
}

// fatalRule matches the parser's complaints that Confluent's parser shares.
var fatalRule = regexp.MustCompile(`has no label|label 'required'|tag number -?\d+ (must be|is higher)|syntax value`)

func parseLeniently(name, text string) (*descriptorpb.FileDescriptorProto, error) {
	if data, ok := decodeBase64(text); ok {
		return parseDescriptor(name, data)
	}
	if err := checkNesting(text); err != nil {
		return nil, err
	}
	text = token.ReplaceAllStringFunc(text, func(t string) string {
		if t[0] < 'A' { // not a name
			return t
		}
		return strings.ReplaceAll(t, "-", hyphen)
	})
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	handler := reporter.NewHandler(reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		if fatalRule.MatchString(err.Error()) {
			return err
		}
		return nil
	}, nil))
	result, _ := parser.ResultFromAST(tree, true, handler) // its error includes the tolerated ones
	if err := handler.ReporterError(); err != nil {
		return nil, err
	}
	if _, err := options.InterpretUnlinkedOptions(result); err != nil {
		return nil, err
	}
	source := result.FileDescriptorProto()
	restoreHyphens(source)
	return source, walk.DescriptorProtos(source, func(_ protoreflect.FullName, element proto.Message) error {
		restoreHyphens(element)
		return nil
	})
}

// restoreHyphens restores the names in one element of a descriptor.
func restoreHyphens(element proto.Message) {
	m := element.ProtoReflect()
	m.Range(func(f field, value protoreflect.Value) bool {
		if text, ok := value.Interface().(string); ok {
			text = strings.NewReplacer(hyphen, "-", strings.Trim(hyphen, "_"), "-").Replace(text)
			m.Set(f, protoreflect.ValueOfString(text))
		}
		return true
	})
}

// checkMap refuses the map entries that the Protobuf library cannot handle.
func checkMap(d protoreflect.Descriptor) error {
	m, ok := d.(message)
	if !ok || !m.IsMapEntry() {
		return nil
	}
	key, value := m.Fields().ByNumber(1), m.Fields().ByNumber(2)
	if key == nil || value == nil || key.IsList() || value.IsList() || key.Message() != nil || key.Enum() != nil ||
		slices.Contains([]string{"float", "double", "bytes"}, key.Kind().String()) {
		return errors.New("invalid map entry")
	}
	return nil
}

// checkDeclarations finds what makes payloads ambiguous.
func checkDeclarations(file protoreflect.FileDescriptor) error {
	names := map[protoreflect.FullName]bool{}
	return walk.Descriptors(file, func(d protoreflect.Descriptor) error {
		name := d.Parent().FullName().Append(d.Name()) // as in Java, an enum is the scope of its values
		if _, isOneof := d.(protoreflect.OneofDescriptor); isOneof {
			return nil
		}
		if names[name] {
			return fmt.Errorf("%s is declared twice", name)
		}
		names[name] = true
		if f, ok := d.(field); ok && !f.IsExtension() {
			if first := f.ContainingMessage().Fields().ByNumber(f.Number()); first != f {
				return fmt.Errorf("fields %s and %s have the same tag, %d", first.FullName(), f.Name(), f.Number())
			}
		}
		return nil
	})
}
