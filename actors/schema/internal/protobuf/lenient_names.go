package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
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
			if source.GetSyntax() == "proto3" {
				e.DefaultValue = nil
			}
			return cmp.Or(extendeeErr, err)
		}
		return nil
	})
}

// interpretOptions applies the custom options that other files declare, and drops the rest from the descriptor.
func (l *lenientLinker) interpretOptions(source *descriptorpb.FileDescriptorProto) {
	interpret := func(scope protoreflect.FullName, element proto.Message) error {
		m := element.ProtoReflect()
		f := m.Descriptor().Fields().ByName("options")
		if !m.Has(f) {
			return nil
		}
		set := m.Mutable(f).Message()
		pending := set.Interface().(interface {
			GetUninterpretedOption() []*descriptorpb.UninterpretedOption
		}).GetUninterpretedOption()
		set.Clear(set.Descriptor().Fields().ByName("uninterpreted_option"))
		for _, option := range pending {
			if extension := l.extension(scope, option); extension != nil && applyOption(set, extension, option) {
				use(source, extension)
			}
		}
		return nil
	}
	_ = interpret(protoreflect.FullName(source.GetPackage()), source)
	_ = walk.DescriptorProtos(source, interpret)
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
	text := option.GetIdentifierValue()
	switch {
	case option.AggregateValue != nil:
		text = "{" + strings.ReplaceAll(option.GetAggregateValue(), hyphen, "-") + "}"
	case option.StringValue != nil:
		text = strconv.Quote(string(option.StringValue))
	case option.PositiveIntValue != nil:
		text = fmt.Sprint(option.GetPositiveIntValue())
	case option.NegativeIntValue != nil:
		text = fmt.Sprint(option.GetNegativeIntValue())
	case option.DoubleValue != nil:
		text = fmt.Sprint(option.GetDoubleValue())
	}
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
