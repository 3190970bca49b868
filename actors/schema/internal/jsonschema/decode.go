package jsonschema

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

const (
	nestingMax = 100
	// digitsMax limits the length and the exponent of a number, because the validator's arithmetic is exact.
	digitsMax = 1000
)

// decode parses one JSON document with exact numbers. By default it refuses duplicate keys and invalid UTF-8.
func decode(data []byte, options ...jsontext.Options) (any, error) {
	d := jsontext.NewDecoder(bytes.NewBuffer(data), options...)
	value, err := decodeValue(d)
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "jsontext: "))
	}
	if _, err := d.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, errors.New("data after the end of the document")
	}
	return value, nil
}

func decodeValue(d *jsontext.Decoder) (any, error) {
	token, err := d.ReadToken()
	if err != nil {
		return nil, err
	}
	if d.StackDepth() > nestingMax {
		return nil, fmt.Errorf("nesting is deeper than the limit of %d", nestingMax)
	}
	switch token.Kind() {
	case '{':
		return decodeObject(d)
	case '[':
		return decodeArray(d)
	case '"':
		return token.String(), nil
	case 't', 'f':
		return token.Bool(), nil
	case '0':
		text, exponent := token.String(), 0
		if i := strings.IndexAny(text, "eE"); i >= 0 {
			exponent, _ = strconv.Atoi(text[i+1:]) // saturates
		}
		if len(text) > digitsMax || exponent > digitsMax || exponent < -digitsMax {
			return nil, fmt.Errorf("number at %.300q has more than %d digits", d.StackPointer(), digitsMax)
		}
		return json.Number(text), nil
	}
	return nil, nil
}

func decodeObject(d *jsontext.Decoder) (any, error) {
	object := map[string]any{}
	for {
		token, err := d.ReadToken()
		if err != nil || token.Kind() == '}' {
			return object, err
		}
		name := token.String()
		object[name], err = decodeValue(d)
		if err != nil {
			return nil, err
		}
	}
}

func decodeArray(d *jsontext.Decoder) (any, error) {
	array := []any{}
	for d.PeekKind() != ']' {
		item, err := decodeValue(d)
		if err != nil {
			return nil, err
		}
		array = append(array, item)
	}
	_, err := d.ReadToken()
	return array, err
}
