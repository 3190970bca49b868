package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser/fastscan"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Model gives the descriptors of a schema.
type Model struct {
	schema *Schema
	// declaresEntries marks text with map entry messages, which every client then counts in message indexes.
	declaresEntries bool
}

// Model fails for a schema whose payloads are ambiguous.
func (s *Schema) Model() (Model, error) {
	return Model{s, slices.Contains(strings.Fields(tokens(s.canonical)), "map_entry")}, s.defect
}

// File returns the compiled file.
func (o Model) File() protoreflect.FileDescriptor { return o.schema.file }

// Message returns the message type of a payload, and the bytes after the indexes. If the data fits both ways of
// counting nested messages, it selects the one that DeclaredIndexes writes.
func (o Model) Message(payload []byte) (protoreflect.MessageDescriptor, []byte, error) {
	s := o.schema
	m, body, err := s.split(payload)
	if err != nil || o.declaresEntries || m.Parent() == s.file {
		return m, body, err
	}
	var numbers []int64
	for rest := payload[:len(payload)-len(body)]; len(rest) > 0; {
		number, n := binary.Varint(rest)
		numbers, rest = append(numbers, number), rest[n:]
	}
	declared, exact := s.indexed(numbers[1:], false), validator{Schema: s, lossless: true}
	if declared != nil && declared != m && (exact.check(declared, body) == nil || exact.check(m, body) != nil) {
		m = declared
	}
	return m, body, nil
}

// DeclaredIndexes encodes the position of m among the messages that the text declares, as the Java client counts.
func (o Model) DeclaredIndexes(m protoreflect.MessageDescriptor) []byte {
	if o.declaresEntries || m.Parent() == o.File() {
		return encodeIndexes(m)
	}
	var indexes []int
	for d := protoreflect.Descriptor(m); d.Parent() != nil; d = d.Parent() {
		index := d.Index()
		if parent, ok := d.Parent().(message); ok {
			index = len(slices.DeleteFunc(list(parent.Messages())[:index], message.IsMapEntry))
		}
		indexes = append(indexes, index)
	}
	out := binary.AppendVarint(nil, int64(len(indexes)))
	for _, index := range slices.Backward(indexes) {
		out = binary.AppendVarint(out, int64(index))
	}
	return out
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
