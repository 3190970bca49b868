package protobuf

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// style selects fully qualified type names, and fields sorted by number.
// plain omits extensions and custom options.
type style struct{ qualified, sorted, plain bool }

// Field numbers of descriptor.proto, which make up source paths.
const (
	pathImport, pathMessage = 3, 4 // in a file
	pathField, pathNested   = 2, 3 // in a message
)

// section matches what gets a blank line before it: the imports, the file options, the definitions.
var section = regexp.MustCompile(`(?m)^(?:(?:import .*\n)+|(?:option .*\n)+|(?:message|enum|service|extend) (?s:.*))`)

func (s *Schema) print(st style) (_ string, err error) {
	defer recoverMalformed(&err)
	l := layout{sorted: st.sorted}
	source := protodesc.ToFileDescriptorProto(s.file)
	if st.plain {
		removeExtensions(source)
	}
	for _, name := range slices.Sorted(slices.Values(source.Dependency)) {
		l.place(nil, pathImport, slices.Index(source.Dependency, name))
	}
	for i, m := range list(s.file.Messages()) {
		l.message(m, l.place(nil, pathMessage, i))
	}
	source.SourceCodeInfo = &descriptorpb.SourceCodeInfo{Location: l.locations}
	file, err := protodesc.NewFile(source, s.files)
	if err != nil {
		return "", err
	}
	printer := protoprint.Printer{Compact: true, ForceFullyQualifiedNames: st.qualified}
	text, err := printer.PrintProtoToString(file)
	return section.ReplaceAllString(text, "\n$0"), err
}

// WithoutExtensions returns the text without extensions and custom options, other than Confluent's.
// Text that cannot be formatted is returned as it is.
func (s *Schema) WithoutExtensions() (string, error) {
	text, err := s.print(style{plain: true})
	if err != nil && s.verbatim {
		return s.canonical, nil
	}
	return text, err
}

func removeExtensions(source *descriptorpb.FileDescriptorProto) {
	source.Extension = nil
	eachDeclaration(source, func(_ protoreflect.FullName, element proto.Message) {
		if m, ok := element.(*descriptorpb.DescriptorProto); ok {
			m.Extension, m.ExtensionRange = nil, nil
		}
		set, _ := optionsOf(element)
		if set == nil {
			return
		}
		// Reading the options again without a resolver turns all custom ones into unknown fields.
		data, _ := proto.MarshalOptions{AllowPartial: true}.Marshal(set.Interface())
		unresolved := proto.UnmarshalOptions{AllowPartial: true, Resolver: new(protoregistry.Types)}
		_ = unresolved.Unmarshal(data, set.Interface())
		var kept []byte
		for rest := set.GetUnknown(); len(rest) > 0; {
			number, _, size := protowire.ConsumeField(rest)
			if number == metaOption {
				kept = append(kept, rest[:size]...)
			}
			rest = rest[size:]
		}
		set.SetUnknown(kept)
	})
}

// layout gives the printer an order, as source locations. A map or group field declares a nested message, so the
// printer's own order (all fields first) would change the message indexes in payloads.
type layout struct {
	sorted    bool
	locations []*descriptorpb.SourceCodeInfo_Location
}

// place puts an element on the next line and returns its path.
func (l *layout) place(parent []int32, kind int32, index int) []int32 {
	path := append(slices.Clone(parent), kind, int32(index))
	span := []int32{int32(len(l.locations) + 1), 0, 1}
	l.locations = append(l.locations, &descriptorpb.SourceCodeInfo_Location{Path: path, Span: span})
	return path
}

func (l *layout) message(m message, path []int32) {
	fields := list(m.Fields())
	var declared []int // indexes of the messages that fields declare
	for _, f := range fields {
		if f.IsMap() || isGroup(f) {
			declared = append(declared, f.Message().Index())
		}
	}
	if l.sorted && !slices.ContainsFunc(fields, isGroup) {
		sortFields(fields)
	}
	next := 0
	placeNested := func(end int) {
		for ; next < min(end, m.Messages().Len()); next++ {
			l.message(m.Messages().Get(next), l.place(path, pathNested, next))
		}
	}
	for _, f := range fields {
		if f.IsMap() || isGroup(f) {
			placeNested(declared[0])
			declared = declared[1:]
		}
		l.place(path, pathField, f.Index())
	}
	placeNested(m.Messages().Len())
}

func isGroup(f field) bool { return f.Kind() == protoreflect.GroupKind }

// sortFields sorts by number and keeps each oneof together, at the place of its lowest number.
func sortFields(fields []field) {
	slices.SortFunc(fields, func(a, b field) int { return cmp.Compare(a.Number(), b.Number()) })
	first := map[protoreflect.Descriptor]int{}
	for i, f := range slices.Backward(fields) {
		first[choice(f)] = i
	}
	slices.SortStableFunc(fields, func(a, b field) int { return first[choice(a)] - first[choice(b)] })
}

// choice returns the oneof of f, or f itself if it is independent of other fields.
func choice(f field) protoreflect.Descriptor {
	if oneof := f.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof
	}
	return f
}
