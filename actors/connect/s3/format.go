package s3

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

// encoder writes values into one object. write changes nothing if it answers an error; close ends what was begun.
type encoder interface {
	write(connect.Data) error
	close() error
}

// objectFormat is how objects are written, by format.class and what belongs to it.
type objectFormat struct {
	extension string
	// whole says that an object has one schema for all its records.
	whole bool
	begin func(w io.Writer, s *connect.Schema) (encoder, error)
}

func formatOf(config connect.Config) (objectFormat, error) {
	compression, codec := config.Text("s3.compression.type"), config.Text("parquet.codec")
	extension := map[string]string{"gzip": ".gz", "zstd": ".zst"}[compression]
	switch lastPart(config.Text("format.class")) {
	case "ParquetFormat":
		extension = map[string]string{"snappy": ".snappy", "gzip": ".gz", "zstd": ".zstd"}[codec]
		return objectFormat{extension + ".parquet", true, func(w io.Writer, s *connect.Schema) (encoder, error) {
			file, err := parquet.NewWriter(w, s, codec)
			return parquetFile{file}, err
		}}, nil
	case "AvroFormat":
		return avroFormat(config.Text("avro.codec")), nil
	case "ByteArrayFormat":
		return objectFormat{config.Text("format.bytearray.extension") + extension, false, lines(compression, func(d connect.Data) ([]byte, error) {
			switch v := d.Value.(type) {
			case []byte:
				return v, nil
			case string:
				return []byte(v), nil
			}
			return nil, fmt.Errorf("expected bytes, got %T: set value.converter to org.apache.kafka.connect.converters.ByteArrayConverter", d.Value)
		})}, nil
	}
	json, err := plainJSON(config.Text("json.decimal.format"))
	if err != nil {
		return objectFormat{}, err
	}
	return objectFormat{".json" + extension, false, lines(compression, func(d connect.Data) ([]byte, error) { return json.Write("", d) })}, nil
}

// parquetFile is the encoder of ParquetFormat.
type parquetFile struct{ *parquet.Writer }

func (f parquetFile) write(d connect.Data) error { return f.Write(d) }
func (f parquetFile) close() error               { return f.Close() }

// plainJSON writes and reads values without their schemas.
func plainJSON(decimals string) (connect.Converter, error) {
	plugin, ok := connect.Plugins{Converters: convert.All}.Converter("JsonConverter")
	if !ok {
		return nil, errors.New("JsonConverter is not available")
	}
	return plugin.New(plugin.Settings.Filled(connect.Config{
		"schemas.enable": "false", "decimal.format": decimals,
		"replace.null.with.default": "false", "replace.missing.with.default": "true",
	}), false)
}

// line writes values as bytes, each with a line feed behind it.
type line struct {
	w     io.Writer
	end   func() error
	bytes func(connect.Data) ([]byte, error)
	split bool // the last value has a line feed of its own
}

func lines(compression string, bytes func(connect.Data) ([]byte, error)) func(io.Writer, *connect.Schema) (encoder, error) {
	return func(w io.Writer, _ *connect.Schema) (encoder, error) {
		switch compression {
		case "gzip":
			z := gzip.NewWriter(w)
			return &line{w: z, end: z.Close, bytes: bytes}, nil
		case "zstd":
			z, err := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1))
			return &line{w: z, end: z.Close, bytes: bytes}, err
		}
		return &line{w: w, end: func() error { return nil }, bytes: bytes}, nil
	}
}

func (l *line) write(d connect.Data) error {
	b, err := l.bytes(d)
	l.split = bytes.IndexByte(b, '\n') >= 0
	if err == nil {
		_, err = l.w.Write(append(b[:len(b):len(b)], '\n'))
	}
	return err
}

func (l *line) close() error { return l.end() }
