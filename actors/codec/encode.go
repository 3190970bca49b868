package codec

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/vmihailenco/msgpack/v5"
)

// Encode appends the frame of msg to dst. now is the monotonic clock, from which deadlines are counted. It fails with ErrUnknownType if
// the table does not list the type; msg is only read.
func (t *Table) Encode(dst []byte, msg any, now time.Duration) ([]byte, error) {
	r := t.byType[reflect.TypeOf(msg)]
	if r == nil {
		return dst, fmt.Errorf("%w %T", ErrUnknownType, msg)
	}
	v := reflect.ValueOf(msg)
	if r.pointer {
		if v.IsNil() {
			return dst, fmt.Errorf("%w: nil %T", ErrMalformed, msg)
		}
		v = v.Elem()
	}
	out := &appender{binary.BigEndian.AppendUint16(dst, r.id)}
	enc := msgpack.GetEncoder()
	defer msgpack.PutEncoder(enc)
	enc.Reset(out)
	if err := encode(enc, r.shape, v, now); err != nil {
		return dst, fmt.Errorf("encoding %T: %w", msg, err)
	}
	return out.b, nil
}

// appender is the writer of an Encoder.
type appender struct{ b []byte }

func (a *appender) Write(p []byte) (int, error) {
	a.b = append(a.b, p...)
	return len(p), nil
}

func (a *appender) WriteByte(c byte) error {
	a.b = append(a.b, c)
	return nil
}

func encode(enc *msgpack.Encoder, s *shape, v reflect.Value, now time.Duration) error {
	switch s.kind {
	case kindBool:
		return enc.EncodeBool(v.Bool())
	case kindInt:
		return enc.EncodeInt(v.Int())
	case kindUint:
		return enc.EncodeUint(v.Uint())
	case kindFloat:
		return enc.EncodeFloat64(v.Float())
	case kindString:
		return enc.EncodeString(v.String())
	case kindBytes:
		return enc.EncodeBytes(v.Bytes())
	case kindByteArray:
		return encodeByteArray(enc, v)
	case kindSlice:
		return encodeSlice(enc, s, v, now)
	case kindPointer:
		if v.IsNil() {
			return enc.EncodeNil()
		}
		return encode(enc, s.elem, v.Elem(), now)
	case kindPID:
		return encodePID(enc, v.Interface().(actors.PID))
	case kindDeadline:
		return enc.EncodeInt(int64(left(time.Duration(v.Int()), now)))
	}
	if err := enc.EncodeArrayLen(len(s.fields)); err != nil {
		return err
	}
	for _, f := range s.fields {
		if err := encode(enc, f.shape, v.Field(f.index), now); err != nil {
			return err
		}
	}
	return nil
}

// left is the time until a deadline: 0 if there is none, a nanosecond if it has passed.
func left(deadline, now time.Duration) time.Duration {
	if deadline <= 0 {
		return 0
	}
	return max(deadline-now, 1)
}

func encodeByteArray(enc *msgpack.Encoder, v reflect.Value) error {
	if !v.CanAddr() {
		fresh := reflect.New(v.Type()).Elem()
		fresh.Set(v)
		v = fresh
	}
	return enc.EncodeBytes(v.Bytes())
}

func encodeSlice(enc *msgpack.Encoder, s *shape, v reflect.Value, now time.Duration) error {
	if v.IsNil() {
		return enc.EncodeNil()
	}
	if err := enc.EncodeArrayLen(v.Len()); err != nil {
		return err
	}
	for i := range v.Len() {
		if err := encode(enc, s.elem, v.Index(i), now); err != nil {
			return err
		}
	}
	return nil
}

func encodePID(enc *msgpack.Encoder, pid actors.PID) error {
	if pid.IsZero() {
		return enc.EncodeNil()
	}
	if err := enc.EncodeArrayLen(2); err != nil {
		return err
	}
	if err := enc.EncodeString(pid.Address()); err != nil {
		return err
	}
	return enc.EncodeString(pid.ID())
}
