package s3

import (
	"io"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/connect/registry"
)

// avroFile is the encoder of AvroFormat.
type avroFile struct{ *registry.FileWriter }

func (f avroFile) write(d connect.Data) error { return f.Write(d.Value) }
func (f avroFile) close() error               { return f.Close() }

func avroFormat(codec string) objectFormat {
	return objectFormat{".avro", true, func(w io.Writer, s *connect.Schema) (encoder, error) {
		file, err := registry.NewFileWriter(w, s, codec)
		return avroFile{file}, err
	}}
}

func (r *reader) avro(body io.Reader) error {
	file, err := registry.NewFileReader(body, lineMax)
	if err != nil {
		return err
	}
	r.release = append(r.release, func() { _ = file.Close() }) // it was only read
	r.read = func() (connect.Data, error) {
		d, err := file.Read()
		r.bytes += sizeOf(d.Value)
		return d, err
	}
	return nil
}

// sizeOf estimates the bytes of a value.
func sizeOf(value any) int {
	size := parquet.ValueCost
	switch v := value.(type) {
	case string:
		size += len(v)
	case []byte:
		size += len(v)
	case *connect.Struct:
		size += sizeOf(v.Values)
	case []any:
		for _, element := range v {
			size += sizeOf(element)
		}
	case map[string]any, map[any]any:
		keys, values := parquet.Pairs(v)
		size += sizeOf(keys) + sizeOf(values)
	}
	return size
}
