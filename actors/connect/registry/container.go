package registry

import (
	"compress/flate"
	"crypto/sha256"
	"errors"
	"io"

	"github.com/twmb/avro/ocf"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema"
)

// FileWriter writes values of one schema as an Avro object container file.
type FileWriter struct {
	schema *connect.Schema
	file   *ocf.Writer
	buffer []byte
}

// NewFileWriter begins a file. codec is null, deflate or snappy. The same values give the same file, unless they have
// maps.
func NewFileWriter(w io.Writer, s *connect.Schema, codec string) (*FileWriter, error) {
	if s == nil {
		return nil, errors.New("a value without a schema cannot be written as Avro")
	}
	required := s.Clone()
	required.Optional = false
	parsed, err := writerSchema(required, true)
	if err != nil {
		return nil, err
	}
	marker := sha256.Sum256([]byte(parsed.String()))
	options := []ocf.WriterOpt{ocf.WithSyncMarker([16]byte(marker[:16]))}
	switch codec {
	case "deflate":
		options = append(options, ocf.WithCodec(ocf.DeflateCodec(flate.DefaultCompression)))
	case "snappy":
		options = append(options, ocf.WithCodec(ocf.SnappyCodec()))
	}
	file, err := ocf.NewWriter(w, parsed, options...)
	return &FileWriter{schema: s, file: file}, err
}

// Write appends a value. If the value does not fit the schema, the file is unchanged.
func (w *FileWriter) Write(value any) error {
	v, err := toAvro(w.schema, value, true)
	if err == nil {
		w.buffer, err = w.file.Schema().AppendEncode(w.buffer[:0], v)
	}
	if err == nil {
		_, err = w.file.Write(w.buffer)
	}
	return err
}

// Close writes the last block.
func (w *FileWriter) Close() error { return w.file.Close() }

// FileReader reads an Avro object container file.
type FileReader struct {
	schema *connect.Schema
	file   *ocf.Reader
}

// NewFileReader reads the header. A block may have blockMax bytes, also when it is decompressed.
func NewFileReader(r io.Reader, blockMax int64) (*FileReader, error) {
	file, err := ocf.NewReader(r, ocf.WithSchemaOpts(readerOptions...), ocf.WithMaxBlockBytes(blockMax),
		ocf.WithMaxDecompressedBlockBytes(blockMax))
	if err != nil {
		return nil, err
	}
	s, err := fileSchema(string(file.Metadata()["avro.schema"]))
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &FileReader{s, file}, nil
}

func fileSchema(text string) (*connect.Schema, error) {
	s, err := schema.Parse(schema.Avro, text, nil)
	if err != nil {
		return nil, err
	}
	parsed, err := s.AvroModel(readerOptions...)
	if err != nil {
		return nil, err
	}
	return connectSchema(parsed.Root())
}

// Read returns the next value, or io.EOF.
func (r *FileReader) Read() (connect.Data, error) {
	var value any
	if err := r.file.Decode(&value); err != nil {
		return connect.Data{}, err
	}
	v, err := fromAvro(r.schema, value)
	return connect.Data{Schema: r.schema, Value: v}, err
}

// Close releases the decompressor.
func (r *FileReader) Close() error { return r.file.Close() }
