package tasks

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
)

// fields writes the fields of a value, or reads them if it has something to read: a format is described once for both.
type fields struct {
	src *kbin.Reader // nil: it writes
	dst []byte
	// longest is the longest text so far, in bytes. Beyond protocol.StringMax kbin writes nothing of it, and the value cannot be read.
	longest int
}

// valueVersion is the version of every value there is.
const valueVersion = 0

// encode makes the value that format describes.
func encode(format func(*fields)) []byte {
	f := &fields{dst: kbin.AppendInt16(make([]byte, 0, 64), valueVersion)}
	format(f)
	return f.dst
}

// decode reads a value; bytes behind it are left to later versions.
func decode(src []byte, k kind, format func(*fields)) error {
	r := &kbin.Reader{Src: src}
	if version := r.Int16(); r.Ok() && version != valueVersion {
		return fmt.Errorf("the value of a record of type %d has version %d, not %d", k, version, valueVersion)
	}
	if format(&fields{src: r}); !r.Ok() {
		return fmt.Errorf("the value of a record of type %d is malformed", k)
	}
	return nil
}

// field reads or writes one value of a type that kbin knows.
func field[T any](f *fields, at *T, read func(*kbin.Reader) T, write func([]byte, T) []byte) {
	if f.src != nil {
		*at = read(f.src)
	} else {
		f.dst = write(f.dst, *at)
	}
}

func (f *fields) int8(at *int8)     { field(f, at, (*kbin.Reader).Int8, kbin.AppendInt8) }
func (f *fields) int16(at *int16)   { field(f, at, (*kbin.Reader).Int16, kbin.AppendInt16) }
func (f *fields) uint16(at *uint16) { field(f, at, (*kbin.Reader).Uint16, kbin.AppendUint16) }
func (f *fields) int32(at *int32)   { field(f, at, (*kbin.Reader).Int32, kbin.AppendInt32) }
func (f *fields) int64(at *int64)   { field(f, at, (*kbin.Reader).Int64, kbin.AppendInt64) }
func (f *fields) text(at *string) {
	field(f, at, (*kbin.Reader).CompactString, kbin.AppendCompactString)
	f.longest = max(f.longest, len(*at))
}

// optional is a text that is null if it is empty.
func (f *fields) optional(at *string) {
	if f.src == nil && *at == "" {
		f.dst = kbin.AppendCompactNullableString(f.dst, nil)
		return
	}
	if f.src == nil {
		f.text(at)
	} else if s := f.src.CompactNullableString(); s != nil {
		*at = *s
	}
}

// list is an array; null is empty.
func list[T any](f *fields, at *[]T, each func(*T)) {
	if f.src == nil {
		f.dst = kbin.AppendCompactArrayLen(f.dst, len(*at))
		for i := range *at {
			each(&(*at)[i])
		}
		return
	}
	for n := f.src.CompactArrayLen(); n > 0 && f.src.Ok(); n-- {
		var one T
		each(&one)
		*at = append(*at, one)
	}
}

// tag is a tagged field, which is written unless it has its default.
type tag struct {
	number  uint32
	written bool
	format  func(*fields)
}

// tags ends a structure. Unknown fields are passed over.
func (f *fields) tags(known ...tag) {
	if f.src == nil {
		f.writeTags(known)
		return
	}
	for n := f.src.Uvarint(); n > 0 && f.src.Ok(); n-- {
		number, size := f.src.Uvarint(), f.src.Uvarint()
		one := &kbin.Reader{Src: f.src.Span(int(size))}
		for _, t := range known {
			if t.number != number || !f.src.Ok() {
				continue
			}
			if t.format(&fields{src: one}); !one.Ok() {
				f.src.Span(-1) // a field that ends early makes the whole malformed
			}
		}
	}
}

func (f *fields) writeTags(known []tag) {
	n := uint32(0)
	for _, t := range known {
		if t.written {
			n++
		}
	}
	f.dst = kbin.AppendUvarint(f.dst, n)
	for _, t := range known {
		if t.written {
			one := &fields{}
			t.format(one)
			f.dst = kbin.AppendUvarint(kbin.AppendUvarint(f.dst, t.number), uint32(len(one.dst)))
			f.dst = append(f.dst, one.dst...)
		}
	}
}
