package registry

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/protobuf"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// Protobuf is the converter.
var Protobuf = connect.ConverterPlugin{
	Class: "io.confluent.connect.protobuf.ProtobufConverter",
	Doc:   "Protocol Buffers, with schemas from a file or a schema registry.",
	Settings: append(connect.Settings{
		{Name: "schema.file", Type: connect.Text, Importance: connect.High, Doc: "A .proto file or descriptor set, present on every worker. Records then have no schema ID prefix."},
		{Name: "schema.import.paths", Type: connect.List, Doc: "Import paths, in addition to the directory of the .proto file."},
		{Name: "schema.message", Type: connect.Text, Importance: connect.High, Doc: "Full name of the message type. Default: the first one. Records in registry format identify their own type."},
		{Name: "schema.registry.url", Type: connect.List, Importance: connect.High, Doc: "URLs of the registry, in place of a file."},
		{Name: "flatten.unions", Type: connect.Boolean,
			Doc: "The members of a oneof are always fields of their message; true confirms that, and ends a warning."},
		{Name: "count.map.entries", Type: connect.Boolean,
			Doc: "Number nested messages as the Python client does. Default: false, with a warning where it matters."},
	}, login...),
	New:  newProtobuf,
	Keys: protobufKeys,
}

func newProtobuf(config connect.Config, isKey bool) (connect.Converter, error) {
	path, name := config.Text("schema.file"), config.Text("schema.message")
	if (path == "") == (config.Text("schema.registry.url") == "") {
		return nil, errors.New("set exactly one of schema.file and schema.registry.url")
	}
	w := &warnings{seen: map[warning]bool{}, confirmed: map[protobuf.Change]bool{
		protobuf.Oneof: config.Bool("flatten.unions"),
	}}
	if path == "" {
		client, err := newClient(config, isKey)
		if err == nil && config.Bool("count.map.entries") {
			client.codec = client.codec.CountingMapEntries()
		}
		return &framed{
			warnings: w, client: client, name: name, written: map[string]target{}, read: map[reference]*messages{},
			numberingChosen: config.Text("count.map.entries") != "",
		}, err
	}
	files, err := protobuf.Load(path, config.List("schema.import.paths"))
	if err != nil {
		return nil, fmt.Errorf("schema.file: %w", err)
	}
	message, err := protobuf.Find(name, files...)
	if err != nil {
		return nil, fmt.Errorf("schema.message: %w", err)
	}
	c := &bare{warnings: w, message: message}
	c.reader, c.unreadable = protobuf.NewReader(message)
	c.reader.Notify(w.note)
	return c, nil
}

type warning struct {
	change protobuf.Change
	name   protoreflect.FullName
}

// warnings implements connect.Warner. It reports each change of a field once.
type warnings struct {
	log       *slog.Logger
	seen      map[warning]bool
	confirmed map[protobuf.Change]bool // by a setting
}

func (w *warnings) WarnTo(log *slog.Logger) { w.log = log }

func (w *warnings) note(change protobuf.Change, name protoreflect.FullName) {
	if key := (warning{change, name}); !w.seen[key] && !w.confirmed[change] {
		remember(w.seen, key, true)
		connect.Warn(w.log, "ProtobufConverter: %s %s", name, change)
	}
}

// bare has messages of one type, with nothing in front of them.
type bare struct {
	*warnings
	message    protoreflect.MessageDescriptor
	reader     *protobuf.Reader
	unreadable error // which does not keep anybody from writing
}

func (c *bare) Write(_ string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	return protobuf.Changes(c.note).Append([]byte{}, c.message, d.Value) // a message without fields is not null
}

func (c *bare) Read(_ string, b []byte) (connect.Data, error) {
	if b == nil || c.unreadable != nil {
		return connect.Data{}, c.unreadable
	}
	return c.reader.Read(b)
}

// framed has messages behind a header that names their type in a registry. It belongs to one goroutine.
type framed struct {
	*warnings
	client
	name    string
	written map[string]target // by topics
	read    map[reference]*messages

	numberingChosen bool
}

type target struct {
	header  []byte
	message protoreflect.MessageDescriptor
}

func (c *framed) Write(topic string, d connect.Data) (_ []byte, err error) {
	if d.Value == nil {
		return nil, nil
	}
	f, ok := c.written[topic]
	if !ok {
		if f, err = c.target(topic + c.suffix); err != nil {
			return nil, err
		}
		remember(c.written, topic, f)
	}
	return protobuf.Changes(c.note).Append(slices.Clone(f.header), f.message, d.Value)
}

func (c *framed) target(subject string) (target, error) {
	s, id, err := c.latest(subject, c.log)
	if err != nil {
		return target{}, err
	}
	model, err := s.ProtobufModel()
	if err != nil {
		return target{}, fmt.Errorf("schema of %s: %w", subject, err)
	}
	message, err := protobuf.Find(c.name, model.File())
	if err != nil {
		return target{}, fmt.Errorf("schema of %s: %w", subject, err)
	}
	return target{append(frame.Append(nil, id), model.DeclaredIndexes(message)...), message}, nil
}

// messages has the readers of one schema's messages.
type messages struct {
	schema  *schema.Schema
	model   schema.ProtobufModel
	readers map[protoreflect.FullName]*protobuf.Reader
}

func newMessages(s *codec.Schema) (*messages, error) {
	model, err := s.ProtobufModel()
	return &messages{s.Schema, model, map[protoreflect.FullName]*protobuf.Reader{}}, err
}

func (c *framed) readMessage(m *messages, payload []byte) (connect.Data, error) {
	message, body, err := m.model.Message(payload)
	if err != nil {
		return connect.Data{}, err
	}
	if a, ambiguous := m.schema.Ambiguity(payload); ambiguous && !c.numberingChosen {
		c.note(protobuf.Change("is an "+a.String()+"; set count.map.entries"), message.FullName())
	}
	r, ok := m.readers[message.FullName()]
	if !ok {
		if r, err = protobuf.NewReader(message); err != nil {
			return connect.Data{}, err
		}
		r.Notify(c.note)
		remember(m.readers, message.FullName(), r)
	}
	return r.Read(body)
}

func (c *framed) Read(topic string, b []byte) (connect.Data, error) {
	return c.ReadWithHeaders(topic, b, noHeaders)
}

// ReadWithHeaders implements connect.HeaderReader.
func (c *framed) ReadWithHeaders(topic string, b []byte, header func(string) []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	id, b, err := frame.Split(b, header(c.idHeader))
	if err != nil {
		return connect.Data{}, err
	}
	m, err := resolved(&c.client, c.read, reference{topic, id}, newMessages)
	if err != nil {
		return connect.Data{}, err
	}
	d, err := c.readMessage(m, b)
	if err != nil {
		return d, fmt.Errorf("schema id %s: %w", id, err)
	}
	return d, nil
}
