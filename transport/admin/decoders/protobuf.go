package decoders

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/actors/textfile"
)

const (
	filesMax     = 100
	filesSizeMax = 2 << 20
)

var importStatement = regexp.MustCompile(`\bimport\s*(?:public|weak)?\s*["']([^"'\n]+)["']`)

// File is a .proto file, or a descriptor set as protoc --include_imports writes it. An import finds a file by its name,
// or else by the last element of its path.
type File struct {
	Name    string `json:"name"`
	Content []byte `json:"content"`
}

// fileMessage is a message of Files.
type fileMessage struct {
	schema  *schema.Schema
	name    string
	indexes []byte
}

// decode also takes the schema ID that a registry's serializer puts first. No message starts with its zero byte.
func (m *fileMessage) decode(data []byte) ([]byte, error) {
	if len(data) > 0 && data[0] == 0 {
		if _, payload, err := frame.Split(data, nil); err == nil {
			if a, _ := m.schema.Ambiguity(payload); strings.HasSuffix("."+a.Other, "."+m.name) {
				return m.schema.CountingMapEntries().ToReadableJSON(payload) // the user has named that reading
			}
			return m.schema.ToReadableJSON(payload)
		}
	}
	return m.schema.ToReadableJSON(slices.Concat(m.indexes, data))
}

func (m *fileMessage) encode(doc []byte) ([]byte, error) {
	payload, err := m.schema.FromJSON(doc, m.name)
	return bytes.TrimPrefix(payload, m.indexes), err
}

// Messages returns the full names of the messages in files.
func Messages(files []File) (names []string, _ error) {
	sources, err := readFiles(files)
	for i := 0; err == nil && i < len(sources); i++ {
		var s *schema.Schema
		if s, err = compile(sources, i); err == nil {
			names = append(names, s.MessageNames()...)
		}
	}
	return names, err
}

func findMessage(files []File, name string) (*fileMessage, error) {
	sources, failure := readFiles(files)
	if failure == nil && len(sources) == 0 {
		return nil, fmt.Errorf("the decoder protobuf:%s needs a .proto file", name)
	}
	for i := range sources {
		s, err := compile(sources, i)
		failure = cmp.Or(failure, err)
		if err != nil || name == "" {
			continue
		}
		if indexes, err := s.MessageIndexes(name); err == nil {
			return &fileMessage{s, name, indexes}, nil
		}
	}
	return nil, cmp.Or(failure, fmt.Errorf("the .proto files have no message %q", name))
}

// readFiles returns the files as schema.Parse takes them.
func readFiles(files []File) (sources []schema.Reference, _ error) {
	size := 0
	for _, f := range files {
		size += len(f.Content)
		if size > filesSizeMax {
			return nil, errors.New("the .proto files exceed 2 MiB")
		}
		var set descriptorpb.FileDescriptorSet
		if proto.Unmarshal(f.Content, &set) != nil || len(set.File) == 0 ||
			!strings.HasSuffix(set.File[0].GetName(), ".proto") {
			text, err := textfile.Decode(f.Name, f.Content)
			if err != nil {
				return nil, err
			}
			sources = append(sources, schema.Reference{Name: f.Name, Text: text})
			continue
		}
		for _, file := range set.File {
			data, err := proto.Marshal(file)
			if err != nil {
				return nil, err
			} else if !strings.HasPrefix(file.GetName(), "google/protobuf/") { // built in
				text := base64.StdEncoding.EncodeToString(data)
				sources = append(sources, schema.Reference{Name: file.GetName(), Text: text})
			}
		}
	}
	if len(sources) > filesMax {
		return nil, fmt.Errorf("more than %d .proto files", filesMax)
	}
	return sources, nil
}

// compile parses one of the sources, with the others as its imports.
func compile(sources []schema.Reference, root int) (*schema.Schema, error) {
	refs := slices.Clone(sources)
	for _, source := range sources {
		for _, imported := range importStatement.FindAllStringSubmatch(source.Text, -1) {
			name := imported[1]
			at := slices.IndexFunc(sources, func(r schema.Reference) bool {
				return strings.HasSuffix(r.Name, "/"+name)
			})
			if at < 0 {
				at = slices.IndexFunc(sources, func(r schema.Reference) bool {
					return r != source && path.Base(r.Name) == path.Base(name)
				})
			}
			if at >= 0 && !slices.ContainsFunc(refs, func(r schema.Reference) bool { return r.Name == name }) {
				refs = append(refs, schema.Reference{Name: name, Text: sources[at].Text})
			}
		}
	}
	s, err := schema.Parse(schema.Protobuf, sources[root].Text, refs)
	if err != nil {
		text := strings.Replace(err.Error(), "add a reference with that name", "add that file too", 1)
		return nil, fmt.Errorf("%s: %s", sources[root].Name, text)
	}
	return s, nil
}

// appendWireFields shows a message without its schema: an object by field number, with an array for a repeated number.
func appendWireFields(out, data []byte, depth int) ([]byte, error) {
	var numbers []protowire.Number
	values := map[protowire.Number][][]byte{}
	for len(data) > 0 {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			return nil, errors.New("invalid wire format")
		} else if values[number] == nil {
			numbers = append(numbers, number)
		}
		_, _, tag := protowire.ConsumeTag(data)
		values[number], data = append(values[number], wireValue(kind, data[tag:size], depth)), data[size:]
	}
	out = append(out, '{')
	for i, number := range numbers {
		format := `,"%d":%s`
		if len(values[number]) > 1 {
			format = `,"%d":[%s]`
		}
		if i == 0 {
			format = format[1:]
		}
		out = fmt.Appendf(out, format, number, bytes.Join(values[number], []byte{','}))
	}
	return append(out, '}'), nil
}

// wireValue shows fixed-width values in hexadecimal, because they may be integers or floating-point numbers.
func wireValue(kind protowire.Type, data []byte, depth int) []byte {
	switch kind {
	case protowire.VarintType:
		n, _ := protowire.ConsumeVarint(data)
		return strconv.AppendInt(nil, int64(n), 10)
	case protowire.BytesType:
		data, _ = protowire.ConsumeBytes(data)
		if len(data) == 0 || data[0] >= ' ' && controls(data) == 0 && IsText(data) {
			return appendQuoted(nil, data)
		} else if depth < depthMax/5 {
			if nested, err := appendWireFields(nil, data, depth+1); err == nil {
				return nested
			}
		}
		if IsText(data) {
			return appendQuoted(nil, data)
		}
	}
	return fmt.Appendf(nil, `{"$binary":"%x"}`, data)
}
