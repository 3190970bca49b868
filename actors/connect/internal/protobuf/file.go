package protobuf

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/textfile"
)

// Load has the files of a descriptor set, as protoc --include_imports --descriptor_set_out and buf build write it, or the one that a name with .proto stands for.
// What that imports is looked for in the directories imports, and beside it. The first file is the one that was asked for.
func Load(path string, imports []string) ([]protoreflect.FileDescriptor, error) {
	if filepath.Ext(path) == ".proto" {
		file, err := schema.CompileProtobufFile(filepath.Base(path), func(name string) (string, error) {
			return source(name, append([]string{filepath.Dir(path)}, imports...))
		})
		return []protoreflect.FileDescriptor{file}, err
	}
	b, err := bounded.ReadFile(path, bounded.FileMax)
	if err != nil {
		return nil, err
	}
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(b, &set); err != nil || len(set.File) == 0 {
		return nil, fmt.Errorf("%s is not a descriptor set, and its name does not end in .proto", path)
	}
	known, err := protodesc.NewFiles(&set)
	if err != nil {
		return nil, fmt.Errorf("%s (was it written with --include_imports?): %w", path, err)
	}
	files := make([]protoreflect.FileDescriptor, len(set.File))
	for i, file := range set.File {
		if files[i], err = known.FindFileByPath(file.GetName()); err != nil {
			return nil, err
		}
	}
	slices.Reverse(files) // what is imported stands in front of who imports it
	return files, nil
}

// source is a file for the compiler, whose errors quote what it stumbles over: so it gets no other files than those that are meant for it.
func source(name string, directories []string) (string, error) {
	if filepath.Ext(name) != ".proto" {
		return "", errors.New("the name does not end in .proto")
	}
	for _, directory := range directories {
		path := filepath.Join(directory, name)
		if b, err := bounded.ReadFile(path, bounded.FileMax); err == nil {
			return textfile.DecodeLegacy(path, b)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return "", fmt.Errorf("%w in %s", fs.ErrNotExist, strings.Join(directories, ", "))
}

// Compile has one of some files, whose texts are given by their names.
func Compile(name string, texts map[string]string) (protoreflect.FileDescriptor, error) {
	return schema.CompileProtobufFile(name, func(name string) (string, error) {
		if text, ok := texts[name]; ok {
			return text, nil
		}
		return "", fs.ErrNotExist
	})
}

// Find is the message of a full name, as shop.Order.Line; without a name, the first one of the first file.
func Find(name string, files ...protoreflect.FileDescriptor) (protoreflect.MessageDescriptor, error) {
	var all []protoreflect.MessageDescriptor
	var names []string
	var add func(protoreflect.MessageDescriptors)
	add = func(messages protoreflect.MessageDescriptors) {
		for i := range messages.Len() {
			if m := messages.Get(i); !m.IsMapEntry() {
				all, names = append(all, m), append(names, string(m.FullName()))
				add(m.Messages())
			}
		}
	}
	for _, file := range files {
		add(file.Messages())
	}
	if i := slices.IndexFunc(names, func(n string) bool { return n == name || name == "" }); i >= 0 {
		return all[i], nil
	}
	return nil, fmt.Errorf("unknown message %q; available: %v", name, names)
}
