package protobuf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

var errUnknownType = errors.New("unknown type")

// candidates returns the full names that a name can mean within a scope, innermost first.
func candidates(scope protoreflect.FullName, name string) (all []protoreflect.FullName) {
	if full, absolute := strings.CutPrefix(name, "."); absolute {
		return []protoreflect.FullName{protoreflect.FullName(full)}
	}
	for ; scope != ""; scope = scope.Parent() {
		all = append(all, scope+"."+protoreflect.FullName(name))
	}
	return append(all, protoreflect.FullName(name))
}

// use adds the file of a declaration to the imports, so that the descriptor is complete.
func use(source *descriptorpb.FileDescriptorProto, d protoreflect.Descriptor) {
	if path := d.ParentFile().Path(); !slices.Contains(source.Dependency, path) {
		source.Dependency = append(source.Dependency, path)
	}
}

// resolveNames makes every use of a type fully qualified, and sets the types of the fields.
func (l *lenientLinker) resolveNames(source *descriptorpb.FileDescriptorProto) error {
	isEnum := map[protoreflect.FullName]bool{} // for the types of this file
	_ = walk.DescriptorProtos(source, func(name protoreflect.FullName, element proto.Message) error {
		switch element.(type) {
		case *descriptorpb.DescriptorProto:
			isEnum[name] = false
		case *descriptorpb.EnumDescriptorProto:
			isEnum[name] = true
		}
		return nil
	})
	resolve := func(user protoreflect.FullName, name *string) (enum bool, err error) {
		if name == nil {
			return false, nil
		}
		for _, full := range candidates(user.Parent(), *name) {
			enum, found := isEnum[full]
			if !found {
				d, _ := l.FindDescriptorByName(full)
				_, enum = d.(protoreflect.EnumDescriptor)
				if _, isMessage := d.(message); !enum && !isMessage {
					continue
				}
				use(source, d)
			}
			*name = "." + string(full)
			return enum, nil
		}
		return false, fmt.Errorf("%s: %w %s", user, errUnknownType, *name)
	}
	return walk.DescriptorProtos(source, func(name protoreflect.FullName, element proto.Message) error {
		switch e := element.(type) {
		case *descriptorpb.MethodDescriptorProto: // services play no part in payloads, so their types may be unknown
			for _, typ := range []*string{e.InputType, e.OutputType} {
				if _, err := resolve(name, typ); err != nil {
					*typ = "." + strings.TrimPrefix(*typ, ".")
				}
			}
		case *descriptorpb.FieldDescriptorProto:
			_, extendeeErr := resolve(name, e.Extendee)
			enum, err := resolve(name, e.TypeName)
			if enum {
				e.Type = descriptorpb.FieldDescriptorProto_TYPE_ENUM.Enum()
			} else if e.Type == nil {
				e.Type = descriptorpb.FieldDescriptorProto_TYPE_MESSAGE.Enum()
			}
			return cmp.Or(extendeeErr, err)
		}
		return nil
	})
}

// eachDeclaration visits the file and every declaration in it.
func eachDeclaration(source *descriptorpb.FileDescriptorProto, visit func(protoreflect.FullName, proto.Message)) {
	visit(protoreflect.FullName(source.GetPackage()), source)
	_ = walk.DescriptorProtos(source, func(name protoreflect.FullName, element proto.Message) error {
		visit(name, element)
		return nil
	})
}

// optionsOf returns the options of a declaration, or nil, and those among them that are uninterpreted.
func optionsOf(element proto.Message) (protoreflect.Message, []*descriptorpb.UninterpretedOption) {
	m := element.ProtoReflect()
	f := m.Descriptor().Fields().ByName("options")
	if !m.Has(f) {
		return nil, nil
	}
	set := m.Mutable(f).Message()
	return set, set.Interface().(interface {
		GetUninterpretedOption() []*descriptorpb.UninterpretedOption
	}).GetUninterpretedOption()
}

// lenientIdentity covers the descriptor with the text of its options, apart from their optional punctuation.
func lenientIdentity(source *descriptorpb.FileDescriptorProto, imports []string) string {
	source = proto.CloneOf(source)
	marked := slices.Clone(imports)
	for _, i := range source.PublicDependency {
		marked = append(marked, "public "+source.Dependency[i])
	}
	source.Dependency, source.PublicDependency = slices.Sorted(slices.Values(marked)), nil
	eachDeclaration(source, func(_ protoreflect.FullName, element proto.Message) {
		_, pending := optionsOf(element)
		for _, option := range pending {
			if len(option.Name) > 0 && option.Name[0].GetIsExtension() {
				words := slices.DeleteFunc(tokenize(string(option.StringValue)), func(t string) bool {
					return t == "," || t == ";" || t == ":"
				})
				option.StringValue = []byte(strings.Join(words, " "))
			}
		}
	})
	data, _ := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(source) // link reports errors
	return base64.StdEncoding.EncodeToString(data)
}

// interpretOptions applies the custom options that other files declare, and drops the rest from the descriptor.
func (l *lenientLinker) interpretOptions(source *descriptorpb.FileDescriptorProto) {
	eachDeclaration(source, func(scope protoreflect.FullName, element proto.Message) {
		if f, ok := element.(*descriptorpb.FieldDescriptorProto); ok && source.GetSyntax() == "proto3" {
			f.DefaultValue = nil
		}
		set, pending := optionsOf(element)
		for _, option := range pending {
			set.Clear(set.Descriptor().Fields().ByName("uninterpreted_option"))
			if extension := l.extension(scope, option); extension != nil && applyOption(set, extension, option) {
				use(source, extension)
			}
		}
	})
}

// extension returns the extension with which an option's name starts, or nil.
func (l *lenientLinker) extension(scope protoreflect.FullName, option *descriptorpb.UninterpretedOption) field {
	if len(option.Name) > 0 && option.Name[0].GetIsExtension() {
		for _, full := range candidates(scope, option.Name[0].GetNamePart()) {
			if f, ok := l.symbols[full].(field); ok {
				return f
			}
		}
	}
	return nil
}

// applyOption merges an option into a set by way of the text format, and reports whether its value was valid.
func applyOption(set protoreflect.Message, extension field, option *descriptorpb.UninterpretedOption) bool {
	text := string(option.StringValue) // see rewrite
	for _, part := range slices.Backward(option.Name[1:]) {
		text = "{" + part.GetNamePart() + ":" + text + "}"
	}
	types, one := new(protoregistry.Types), set.New().Interface()
	if types.RegisterExtension(dynamicpb.NewExtensionType(extension)) != nil {
		return false
	}
	text = "[" + string(extension.FullName()) + "]:" + text
	if (prototext.UnmarshalOptions{Resolver: types, DiscardUnknown: true}).Unmarshal([]byte(text), one) != nil {
		return false
	}
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(one)
	set.SetUnknown(append(set.GetUnknown(), data...))
	return err == nil
}
