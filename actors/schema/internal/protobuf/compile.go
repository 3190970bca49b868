package protobuf

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// rootName is the file name of every schema, as in Confluent's registry.
const rootName = "default"

func compile(text string, refs []struct{ Name, Text string }) (_ *Schema, err error) {
	defer recoverMalformed(&err)
	root, explicitMaps, err := parseFile(rootName, text)
	if err != nil {
		return nil, err
	}
	resolve := func(name string) (protocompile.SearchResult, error) {
		if name == rootName {
			return root, nil
		}
		return findImport(name, refs)
	}
	compiler := protocompile.Compiler{Resolver: protocompile.ResolverFunc(resolve), MaxParallelism: 1}
	linked, err := compiler.Compile(context.Background(), rootName)
	if err != nil {
		return nil, err
	}
	s := &Schema{
		canonical: text, verbatim: explicitMaps, files: new(protoregistry.Files),
		extensions: map[protoreflect.FullName]map[protoreflect.FieldNumber]field{},
	}
	s.file, err = s.register(linked[0])
	if err != nil {
		return nil, err
	}
	s.types = dynamicpb.NewTypes(s.files)
	s.identity, err = s.print(style{qualified: true})
	return s, err
}

// recoverMalformed turns a panic into an error: the libraries assume that descriptors come from a compiler.
func recoverMalformed(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("malformed schema: %v", cause)
	}
}

// decodeBase64 tells descriptors from text: every statement of a .proto file has a character outside base64.
func decodeBase64(text string) ([]byte, bool) {
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	return data, err == nil
}

func parseFile(name, text string) (file protocompile.SearchResult, explicitMaps bool, err error) {
	if data, ok := decodeBase64(text); ok {
		file.Proto, err = parseDescriptor(name, data)
		return file, false, err
	}
	if err := checkNesting(text); err != nil {
		return file, false, err
	}
	handler := reporter.NewHandler(reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		if strings.Contains(err.Error(), "map_entry option should not be set explicitly") {
			explicitMaps = true
			return nil
		}
		return err
	}, nil))
	tree, err := parser.Parse(name, strings.NewReader(text), handler)
	if err != nil {
		return file, false, err
	}
	file.ParseResult, _ = parser.ResultFromAST(tree, true, handler) // its error includes the tolerated one
	return file, explicitMaps, handler.ReporterError()
}

func parseDescriptor(name string, data []byte) (*descriptorpb.FileDescriptorProto, error) {
	if len(data) == 0 {
		return nil, errors.New("the schema is empty")
	}
	file := new(descriptorpb.FileDescriptorProto)
	options := proto.UnmarshalOptions{RecursionLimit: nestingMax, Resolver: new(protoregistry.Types)}
	if options.Unmarshal(data, file) != nil || len(file.ProtoReflect().GetUnknown()) > 0 {
		return nil, errors.New("neither .proto text nor a base64 FileDescriptorProto")
	}
	file.Name, file.SourceCodeInfo = &name, nil
	return file, walk.DescriptorProtos(file, func(_ protoreflect.FullName, element proto.Message) error {
		// Python omits default JSON names, and the compiler needs them.
		if f, ok := element.(*descriptorpb.FieldDescriptorProto); ok && f.JsonName == nil {
			f.JsonName = new(underscores.ReplaceAllStringFunc(f.GetName(), func(s string) string {
				return strings.ToUpper(strings.TrimLeft(s, "_"))
			}))
		}
		return nil
	})
}

var underscores = regexp.MustCompile(`_+.?`)

var commentOrString = regexp.MustCompile(`//.*|(?s:/\*.*?(?:\*/|$))|"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?`)

// checkNesting bounds the compiler's recursion, over brackets and over the parts of a dotted option name.
func checkNesting(text string) error {
	depth, dots := 0, 0
	for _, c := range commentOrString.ReplaceAllLiteralString(text, "") {
		switch c {
		case '{', '<', '[':
			depth++
		case '}', '>', ']':
			depth = max(0, depth-1)
		case '.':
			dots++
		case ';', '=', ',', ':':
			dots = 0
		}
		if max(depth, dots) > nestingMax {
			return fmt.Errorf("nesting is deeper than the limit of %d", nestingMax)
		}
	}
	return nil
}

// register adds a file and its imports to s. It rebuilds the compiler's descriptors, whose lookups are linear.
func (s *Schema) register(file protoreflect.FileDescriptor) (protoreflect.FileDescriptor, error) {
	known, err := s.files.FindFileByPath(file.Path())
	if err == nil {
		return known, nil
	}
	for _, imported := range list(file.Imports()) {
		if _, err := s.register(imported.FileDescriptor); err != nil {
			return nil, err
		}
	}
	if compiled, ok := file.(linker.Result); ok {
		if file, err = protodesc.NewFile(compiled.FileDescriptorProto(), s.files); err != nil {
			return nil, err
		}
	}
	s.registerExtensions(file.Extensions(), file.Messages())
	return file, s.files.RegisterFile(file)
}

func (s *Schema) registerExtensions(own protoreflect.ExtensionDescriptors, nested protoreflect.MessageDescriptors) {
	for _, f := range list(own) {
		extended := f.ContainingMessage().FullName()
		if s.extensions[extended] == nil {
			s.extensions[extended] = map[protoreflect.FieldNumber]field{}
		}
		s.extensions[extended][f.Number()] = f
	}
	for _, m := range list(nested) {
		s.registerExtensions(m.Extensions(), m.Messages())
	}
}
