package codec

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"reflect"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// headerSize is the type id in front of a frame.
const headerSize = 2

// Decode makes a message of a frame of at most limit bytes. The message shares no memory with frame; its deadlines are counted from now,
// the monotonic clock. Errors are ErrTooLarge, ErrUnknownType and ErrMalformed; they allocate nothing to speak of.
func (t *Table) Decode(frame []byte, limit int, now time.Duration) (any, error) {
	return t.decode(frame, limit, now, false)
}

// DecodeOwned is Decode of a frame that is the message's from now on: its bytes stay where they are.
func (t *Table) DecodeOwned(frame []byte, limit int, now time.Duration) (any, error) {
	return t.decode(frame, limit, now, true)
}

func (t *Table) decode(frame []byte, limit int, now time.Duration, owned bool) (any, error) {
	if len(frame) > limit {
		return nil, fmt.Errorf("%w: %d bytes over the limit of %d", ErrTooLarge, len(frame), limit)
	}
	if len(frame) < headerSize {
		return nil, fmt.Errorf("%w: %d bytes", ErrMalformed, len(frame))
	}
	id := binary.BigEndian.Uint16(frame)
	r := t.byID[id]
	if r == nil {
		return nil, fmt.Errorf("%w %d", ErrUnknownType, id)
	}
	body := frame[headerSize:]
	if err := scan(r.shape, body, t.limits); err != nil {
		return nil, fmt.Errorf("message %d (%s): %w", id, r.shape.typ.Name(), err)
	}
	d := decoder{Decoder: msgpack.GetDecoder(), in: bytes.NewReader(body), now: now}
	defer msgpack.PutDecoder(d.Decoder)
	d.Reset(d.in)
	if owned {
		d.owned = body
	}
	v := reflect.New(r.shape.typ)
	if err := d.value(r.shape, v.Elem()); err != nil {
		return nil, fmt.Errorf("message %d (%s): %w: %w", id, r.shape.typ.Name(), ErrMalformed, err)
	}
	if !r.pointer {
		v = v.Elem()
	}
	return v.Interface(), nil
}

// decoder reads a frame that was scanned.
type decoder struct {
	*msgpack.Decoder
	in    *bytes.Reader // what is left
	owned []byte        // the whole, if its bytes may be kept
	now   time.Duration
}

// value reads one value into v, which is zero.
func (dec *decoder) value(s *shape, v reflect.Value) error {
	c, err := dec.PeekCode()
	if err != nil {
		return err
	}
	if c == msgpcode.Nil {
		return dec.DecodeNil()
	}
	switch s.kind {
	case kindBool:
		b, err := dec.DecodeBool()
		v.SetBool(b)
		return err
	case kindInt:
		n, err := dec.DecodeInt64()
		v.SetInt(n)
		return err
	case kindUint:
		n, err := dec.DecodeUint64()
		v.SetUint(n)
		return err
	case kindFloat:
		f, err := dec.DecodeFloat64()
		v.SetFloat(f)
		return err
	case kindString:
		text, err := dec.DecodeString()
		v.SetString(text)
		return err
	case kindBytes:
		b, err := dec.bytes()
		v.SetBytes(b)
		return err
	case kindByteArray:
		return dec.byteArray(v)
	case kindPointer:
		v.Set(reflect.New(s.elem.typ))
		return dec.value(s.elem, v.Elem())
	case kindSlice:
		return dec.slice(s, v)
	case kindPID:
		return dec.pid(v)
	case kindDeadline:
		n, err := dec.DecodeInt64()
		v.SetInt(int64(deadlineIn(time.Duration(n), dec.now)))
		return err
	}
	return dec.structure(s, v)
}

// bytes reads a byte slice, which stays in the frame if that may be kept.
func (dec *decoder) bytes() ([]byte, error) {
	if dec.owned == nil {
		return dec.DecodeBytes()
	}
	n, err := dec.DecodeBytesLen()
	if err != nil || n < 0 {
		return nil, err
	}
	at := len(dec.owned) - dec.in.Len()
	_, err = dec.in.Seek(int64(n), io.SeekCurrent)
	return dec.owned[at : at+n : at+n], err
}

// byteArray reads into an array, whose length the scan has checked.
func (dec *decoder) byteArray(v reflect.Value) error {
	if _, err := dec.DecodeBytesLen(); err != nil {
		return err
	}
	_, err := io.ReadFull(dec.in, v.Bytes())
	return err
}

// deadlineIn is the deadline that is left away from now; 0 if there is none. One beyond the end of time is at its end.
func deadlineIn(left, now time.Duration) time.Duration {
	if left <= 0 {
		return 0
	}
	return now + min(left, math.MaxInt64-now)
}

func (dec *decoder) slice(s *shape, v reflect.Value) error {
	n, err := dec.DecodeArrayLen()
	if err != nil {
		return err
	}
	v.Set(reflect.MakeSlice(s.typ, n, n))
	for i := range n {
		if err := dec.value(s.elem, v.Index(i)); err != nil {
			return err
		}
	}
	return nil
}

func (dec *decoder) structure(s *shape, v reflect.Value) error {
	n, err := dec.DecodeArrayLen()
	if err != nil {
		return err
	}
	for i := range n {
		if i < len(s.fields) {
			err = dec.value(s.fields[i].shape, v.Field(s.fields[i].index))
		} else {
			err = dec.Skip()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (dec *decoder) pid(v reflect.Value) error {
	if _, err := dec.DecodeArrayLen(); err != nil {
		return err
	}
	address, err := dec.DecodeString()
	if err != nil {
		return err
	}
	id, err := dec.DecodeString()
	*v.Addr().Interface().(*actors.PID) = actors.NewPID(address, id)
	return err
}
