package protobuf

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser/fastscan"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Model gives the descriptors of a schema.
type Model struct{ schema *Schema }

// Model fails for a schema whose payloads are ambiguous.
func (s *Schema) Model() (Model, error) { return Model{s}, s.defect }

// File returns the compiled file.
func (o Model) File() protoreflect.FileDescriptor { return o.schema.file }

// Message returns the message type of a payload, and the bytes after the indexes.
func (o Model) Message(payload []byte) (protoreflect.MessageDescriptor, []byte, error) {
	return o.schema.split(payload)
}

// DeclaredIndexes returns the bytes that start the payloads of m.
func (o Model) DeclaredIndexes(m protoreflect.MessageDescriptor) []byte {
	return o.schema.encodeIndexes(m)
}

// CompileFile compiles the .proto file name. read returns the text of that file and of its imports. A built-in file
// replaces one for which it returns fs.ErrNotExist.
func CompileFile(name string, read func(name string) (string, error)) (protoreflect.FileDescriptor, error) {
	var files []struct{ Name, Text string }
	for wanted := []string{name}; len(files) < len(wanted); {
		next := wanted[len(files)]
		text, err := read(next)
		if _, missing := findImport(next, nil); next != name && errors.Is(err, fs.ErrNotExist) && missing == nil {
			wanted = slices.Delete(wanted, len(files), len(files)+1)
			continue
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", next, err)
		}
		// The comment keeps an empty file from being taken for base64.
		files = append(files, struct{ Name, Text string }{next, text + "\n//"})
		scanned, _ := fastscan.Scan(next, strings.NewReader(text)) // the compiler reports syntax errors
		for _, imported := range scanned.Imports {
			if !slices.Contains(wanted, imported.Path) {
				wanted = append(wanted, imported.Path)
			}
		}
	}
	root := files[0].Text
	if name != rootName { // as an import, the file keeps its name in descriptors and errors
		root = fmt.Sprintf(`syntax = "proto3"; import %q;`, name)
	}
	s, err := compile(root, files)
	if err == nil {
		return s.files.FindFileByPath(name)
	}
	if s, failed := compileLeniently(root, files); failed == nil {
		if file, missing := s.files.FindFileByPath(name); missing == nil && checkDeclarations(file) == nil {
			return file, nil
		}
	}
	return nil, err
}
