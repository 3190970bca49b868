package parquet

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// The library makes room for whatever a file says is to come, and a process that runs out of memory cannot recover. So everything that says a size is looked at
// before: here the footer and the headers of pages, in page.go what is in those. What contradicts itself otherwise is left to the library, and to damaged.
//
//	PAR1, row groups of a chunk of pages for each column, footer, its length (4 bytes), PAR1

// About what is in memory beside the bytes: of a value, and of a struct in a list of the footer, as the chunk of a column is.
const ValueCost, structCost = 32, 512

var errRoom = errors.New("memory limit exceeded")

// leafColumn is what the pages of a column are read by.
type leafColumn struct {
	repetition, definition int // the highest levels
	width                  int // of each value, if they have a fixed length
	booleans               bool
}

// checkFile fails if more than room bytes would be in memory at once: the footer, or a page of each column, its dictionary, and its part of a row.
func checkFile(file *io.SectionReader, room int) error {
	var tail [8]byte
	if _, err := file.ReadAt(tail[:], file.Size()-8); err != nil || string(tail[4:]) != "PAR1" {
		return errors.New("the file does not end with PAR1")
	}
	length := int64(binary.LittleEndian.Uint32(tail[:]))
	if length > min(file.Size()-8, int64(room)) {
		return fmt.Errorf("the declared footer size of %d bytes is too large", length)
	}
	var footer format.FileMetaData
	if _, err := decodeThrift(io.NewSectionReader(file, file.Size()-8-length, length), 0, room, &footer); err != nil {
		return fmt.Errorf("invalid footer: %v", err)
	}
	columns, _, err := columnsOf(nil, footer.Schema, leafColumn{}, 0)
	if err != nil {
		return err
	}
	if len(columns) > columnsMax {
		return fmt.Errorf("more than %d columns", columnsMax)
	}
	pages, unread := pageChecker{room: room}, file.Size()
	defer pages.close()
	for _, group := range footer.RowGroups {
		if len(group.Columns) != len(columns) {
			return fmt.Errorf("the schema has %d columns, but a row group has %d", len(columns), len(group.Columns))
		}
		left := room
		for i := range group.Columns {
			chunk := &group.Columns[i].MetaData
			if unread -= chunk.TotalCompressedSize; chunk.TotalCompressedSize < 0 || unread < 0 {
				return errors.New("column chunks exceed the file size")
			}
			pages.leafColumn, pages.codec = columns[i], footer.RowGroups[0].Columns[i].MetaData.Codec // as the library
			takes, err := pages.chunk(file, chunk)
			if err != nil {
				return fmt.Errorf("column %d: %v", i+1, err)
			}
			if left -= takes; left < 0 {
				return fmt.Errorf("pages need more than %d bytes at once", room)
			}
		}
	}
	return nil
}

// columnsOf adds those of the first element of a schema, whose children follow it, and answers the elements behind these.
func columnsOf(all []leafColumn, schema []format.SchemaElement, c leafColumn, depth int) (_ []leafColumn, rest []format.SchemaElement, err error) {
	if len(schema) == 0 || depth > depthMax {
		return nil, nil, errors.New("the schema is truncated or nested too deeply")
	}
	e, rest := &schema[0], schema[1:]
	if how := e.RepetitionType.V; depth > 0 && how == format.Repeated {
		c.repetition, c.definition = c.repetition+1, c.definition+1
	} else if depth > 0 && how == format.Optional {
		c.definition++
	}
	if e.Type.Valid && e.NumChildren.V == 0 {
		c.width, c.booleans = max(0, int(e.TypeLength.V)), e.Type.V == format.Boolean
		all = append(all, c)
	}
	for i := int32(0); i < e.NumChildren.V && err == nil; i++ {
		all, rest, err = columnsOf(all, rest, c, depth+1)
	}
	if err == nil && (e.Type.Valid && e.NumChildren.V != 0 || depth == 0 && len(rest) > 0) {
		err = errors.New("the schema is not a tree")
	}
	return all, rest, err
}

// decodeThrift reads a struct of Thrift, and answers where it ends. It is passed over first: then its lists and texts are known to be there, and to fit in room.
func decodeThrift(file *io.SectionReader, at int64, room int, into any) (end int64, err error) {
	var compact thrift.CompactProtocol
	ahead := io.NewSectionReader(file, at, file.Size()-at)
	in := bufio.NewReaderSize(ahead, 256)
	if err := passOver(in, compact.NewReader(in), thrift.STRUCT, 16, &room); err != nil {
		return 0, err
	}
	read, _ := ahead.Seek(0, io.SeekCurrent)
	length := read - int64(in.Buffered())
	in.Reset(io.NewSectionReader(file, at, length))
	return at + length, thrift.NewDecoder(compact.NewReader(in)).Decode(into)
}

// passOver reads a value of the types that Parquet has, no deeper than so many levels, and takes from room what it would in memory.
func passOver(in *bufio.Reader, r thrift.Reader, t thrift.Type, depth int, room *int) (err error) {
	if depth == 0 {
		return errors.New("nested too deeply")
	}
	switch t {
	case thrift.TRUE, thrift.FALSE, thrift.I8:
		_, err = in.Discard(1)
	case thrift.I16, thrift.I32, thrift.I64:
		_, err = r.ReadInt64()
	case thrift.DOUBLE:
		_, err = in.Discard(8)
	case thrift.BINARY:
		var n int
		if n, err = r.ReadLength(); err == nil {
			*room -= n
			_, err = in.Discard(n)
		}
	case thrift.LIST:
		var list thrift.List
		for list, err = r.ReadList(); list.Size > 0 && err == nil; list.Size-- {
			if *room -= ValueCost; list.Type == thrift.STRUCT {
				*room -= structCost
			}
			err = passOver(in, r, list.Type, depth-1, room)
		}
	case thrift.STRUCT:
		for err == nil {
			var f thrift.Field
			if f, err = r.ReadField(); err != nil || f.Type == thrift.STOP {
				break
			}
			if f.Type != thrift.TRUE && f.Type != thrift.FALSE { // which are the value too
				err = passOver(in, r, f.Type, depth-1, room)
			}
		}
	default:
		err = fmt.Errorf("unexpected value type %d", t)
	}
	if err == nil && *room < 0 {
		err = errRoom
	}
	return err
}
