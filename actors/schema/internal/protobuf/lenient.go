package protobuf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/runtime/protoimpl"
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
		canonical: text, verbatim: true, files: new(protoregistry.Files),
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
	s.file, err = l.link(rootName, text)
	if err != nil {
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
		if name == rootName { // of two types with one name, that of a direct import counts
			l.declare(l.files[path])
		}
		if slices.Contains(public, int32(i)) {
			source.PublicDependency = append(source.PublicDependency, int32(len(source.Dependency)))
		}
		source.Dependency = append(source.Dependency, path)
	}
	imported := len(source.Dependency)
	if err := l.resolveNames(source); err != nil {
		return nil, err
	}
	for _, path := range source.Dependency[imported:] {
		if name == rootName && !l.exports(source.Dependency[:imported], path, map[string]bool{}) {
			l.schema.unimported = fmt.Errorf("a type of %q is used, but that file is not imported", path)
		}
	}
	if name == rootName {
		l.schema.identity = lenientIdentity(source, imports)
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

// exports reports whether one of the files imports path publicly, directly or not.
func (l *lenientLinker) exports(files []string, path string, seen map[string]bool) bool {
	return slices.ContainsFunc(files, func(name string) bool {
		if name == path || seen[name] || l.files[name] == nil {
			return name == path
		}
		seen[name] = true
		return slices.ContainsFunc(list(l.files[name].Imports()), func(imported protoreflect.FileImport) bool {
			return imported.IsPublic && l.exports([]string{imported.Path()}, path, seen)
		})
	})
}

// RegisterFile, FindFileByPath and FindDescriptorByName are the registry of protoimpl.DescBuilder.
func (l *lenientLinker) RegisterFile(file protoreflect.FileDescriptor) error {
	l.files[file.Path()] = file
	_ = l.schema.files.RegisterFile(file) // after a conflict of names, its messages cannot be the content of an Any
	l.declare(file)
	return nil
}

func (l *lenientLinker) declare(file protoreflect.FileDescriptor) {
	_ = walk.Descriptors(file, func(d protoreflect.Descriptor) error {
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
		switch d.(type) {
		case protoreflect.OneofDescriptor, protoreflect.MethodDescriptor:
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
