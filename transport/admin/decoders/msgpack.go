package decoders

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidwall/gjson"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// What JSON lacks is an object with one of these keys: {"$binary":"00ff"}, {"$ext":[5,"00ff"]}, {"$float":"NaN"},
// {"$time":"2026-01-31T12:00:00Z"}, and {"$map":[KEY,VALUE,...]} if a key is no string or is one of these.
var msgpackTags = map[string]bool{"$binary": true, "$ext": true, "$float": true, "$time": true, "$map": true}

var errDepth = fmt.Errorf("it is nested deeper than %d levels", depthMax)

// unpacker converts MessagePack to JSON. It checks each length against the input before it allocates.
type unpacker struct {
	*msgpack.Decoder
	in *bytes.Reader
}

func decodeMessagePack(data []byte) ([]byte, error) {
	in := bytes.NewReader(data)
	out, err := unpacker{msgpack.NewDecoder(in), in}.value(0)
	if err == nil && in.Len() > 0 {
		err = fmt.Errorf("%d bytes follow the value", in.Len())
	}
	return out, err
}

func (u unpacker) value(depth int) ([]byte, error) {
	code, err := u.PeekCode()
	switch {
	case err != nil:
		return nil, io.ErrUnexpectedEOF
	case depth > depthMax:
		return nil, errDepth
	case msgpcode.IsFixedMap(code), code == msgpcode.Map16, code == msgpcode.Map32:
		n, err := u.DecodeMapLen()
		items, err := u.values(2*n, err, depth)
		return joinMap(items), err
	case msgpcode.IsFixedArray(code), code == msgpcode.Array16, code == msgpcode.Array32:
		n, err := u.DecodeArrayLen()
		items, err := u.values(n, err, depth)
		return fmt.Appendf(nil, "[%s]", bytes.Join(items, []byte{','})), err
	case msgpcode.IsString(code), msgpcode.IsBin(code):
		data, err := u.take(u.DecodeBytesLen())
		if msgpcode.IsString(code) && utf8.Valid(data) {
			return appendQuoted(nil, data), err
		}
		return fmt.Appendf(nil, `{"$binary":"%x"}`, data), err
	case msgpcode.IsExt(code):
		return u.extension()
	}
	v, err := u.DecodeInterface()
	x, bits := 0.0, 64
	switch v := v.(type) {
	case float32:
		x, bits = float64(v), 32
	case float64:
		x = v
	default:
		doc, _ := json.Marshal(v) // null, a boolean or an integer
		return doc, err
	}
	if doc := appendFloat(nil, x, bits); doc[0] != '"' {
		return doc, err
	}
	return fmt.Appendf(nil, `{"$float":"%g"}`, x), err
}

func (u unpacker) values(n int, err error, depth int) (items [][]byte, _ error) {
	for ; err == nil && n > 0; n-- {
		var item []byte
		if item, err = u.value(depth + 1); err == nil {
			items = append(items, item)
		}
	}
	return items, err
}

func joinMap(items [][]byte) []byte {
	out := []byte{'{'}
	for i := 0; i+1 < len(items); i += 2 {
		if key := items[i]; key[0] != '"' || msgpackTags[string(key[1:len(key)-1])] {
			return fmt.Appendf(nil, `{"$map":[%s]}`, bytes.Join(items, []byte{','}))
		} else if i > 0 {
			out = append(out, ',')
		}
		out = append(append(append(out, items[i]...), ':'), items[i+1]...)
	}
	return append(out, '}')
}

func (u unpacker) take(size int, err error) ([]byte, error) {
	if err != nil || size < 0 || size > u.in.Len() {
		return nil, io.ErrUnexpectedEOF
	}
	data := make([]byte, size)
	return data, u.ReadFull(data)
}

func (u unpacker) extension() ([]byte, error) {
	id, size, err := u.DecodeExtHeader()
	data, err := u.take(size, err)
	if id == -1 && err == nil && size <= 12 {
		whole := append([]byte{msgpcode.Ext8, byte(size), 0xff}, data...)
		t, err := msgpack.NewDecoder(bytes.NewReader(whole)).DecodeTime()
		if text, invalid := t.UTC().MarshalJSON(); err == nil && invalid == nil {
			return fmt.Appendf(nil, `{"$time":%s}`, text), nil
		}
	}
	return fmt.Appendf(nil, `{"$ext":[%d,"%x"]}`, id, data), err
}

func encodeMessagePack(doc []byte) ([]byte, error) {
	if !json.Valid(doc) {
		return nil, errors.New("invalid JSON")
	}
	var out bytes.Buffer
	err := pack(msgpack.NewEncoder(&out), gjson.ParseBytes(doc), 0)
	return out.Bytes(), err
}

func pack(e *msgpack.Encoder, v gjson.Result, depth int) error {
	var items []gjson.Result
	v.ForEach(func(key, value gjson.Result) bool {
		if v.IsObject() {
			items = append(items, key)
		}
		items = append(items, value)
		return true
	})
	switch {
	case depth > depthMax:
		return errDepth
	case v.IsArray():
		return packAll(e, e.EncodeArrayLen(len(items)), items, depth)
	case v.IsObject() && len(items) == 2 && msgpackTags[items[0].Str]:
		return packTagged(e, items[0].Str, items[1], depth)
	case v.IsObject():
		return packAll(e, e.EncodeMapLen(len(items)/2), items, depth)
	case v.Type != gjson.Number:
		return e.Encode(v.Value())
	case strings.ContainsAny(v.Raw, ".eE"):
		if _, err := parseFloat(v.Raw, 8); err != nil {
			return err
		}
		return e.EncodeFloat64(v.Num)
	}
	if n, err := strconv.ParseInt(v.Raw, 10, 64); err == nil {
		return e.EncodeInt(n)
	} else if n, err := strconv.ParseUint(v.Raw, 10, 64); err == nil {
		return e.EncodeUint(n)
	}
	return fmt.Errorf("%.40s does not fit 64 bits", v.Raw)
}

func packAll(e *msgpack.Encoder, err error, items []gjson.Result, depth int) error {
	for i := 0; err == nil && i < len(items); i++ {
		err = pack(e, items[i], depth+1)
	}
	return err
}

func packTagged(e *msgpack.Encoder, tag string, v gjson.Result, depth int) error {
	switch items := v.Array(); {
	case tag == "$map" && v.IsArray() && len(items)%2 == 0:
		return packAll(e, e.EncodeMapLen(len(items)/2), items, depth)
	case tag == "$ext" && len(items) == 2 && items[1].Type == gjson.String:
		id, badID := strconv.ParseInt(items[0].Raw, 10, 8)
		if data, err := parseHex(items[1].Str, 0); err == nil && badID == nil {
			return errors.Join(e.EncodeExtHeader(int8(id), len(data)), e.Encode(msgpack.RawMessage(data)))
		}
	case tag == "$binary" && v.Type == gjson.String:
		if data, err := parseHex(v.Str, 0); err == nil {
			return e.EncodeBytes(data)
		}
	case tag == "$float":
		if x, err := strconv.ParseFloat(v.Str, 64); err == nil {
			return e.EncodeFloat64(x)
		}
	case tag == "$time":
		if t, err := time.Parse(time.RFC3339, v.Str); err == nil {
			return e.EncodeTime(t)
		}
	}
	return fmt.Errorf("%.40s is not a valid %s", v.Raw, tag)
}
