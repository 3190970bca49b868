package pkcs

import (
	"encoding/asn1"
	"errors"
	"math"
)

const (
	// depthMax exceeds the nesting of every PKCS #12 structure.
	depthMax = 32
	// elementsMax bounds the elements of one structure. A certificate in a store takes about 20.
	elementsMax = 200_000
)

const (
	tagInteger  = 0x02
	tagSequence = 0x30
	constructed = 0x20
)

// ErrCorrupt is data that no password would open.
var ErrCorrupt = errors.New("the data is corrupt or incomplete")

// element is a value in BER (X.690), which unlike DER may have indefinite lengths and strings in pieces. The zero
// element stands for one that is missing.
type element struct {
	tag      byte
	raw      []byte    // with tag and length
	content  []byte    // of a primitive element
	children []element // of a constructed one
}

// parseSequence reads the sequence at the start of data.
func parseSequence(data []byte) (element, error) {
	budget := elementsMax
	e, ok := parseElement(data, depthMax, &budget)
	if !ok || e.tag != tagSequence {
		return element{}, ErrCorrupt
	}
	return e, nil
}

func parseElement(data []byte, depth int, budget *int) (e element, ok bool) {
	*budget--
	if len(data) < 2 || depth == 0 || *budget < 0 || data[0]&0x1f == 0x1f {
		return e, false
	}
	e.tag = data[0]
	start, length, indefinite := 2, uint64(data[1]), data[1] == 0x80
	if length >= 0x80 {
		start += int(length & 0x7f)
		if start > min(len(data), 6) {
			return e, false
		}
		length = 0
		for _, digit := range data[2:start] {
			length = length<<8 | uint64(digit)
		}
	}
	if length > uint64(len(data)-start) {
		return e, false
	}
	if !indefinite {
		data = data[:start+int(length)]
	}
	if e.tag&constructed == 0 {
		e.raw, e.content = data, data[start:]
		return e, !indefinite
	}
	for rest := data[start:]; ; {
		switch {
		case !indefinite && len(rest) == 0:
			e.raw = data
			return e, true
		case indefinite && len(rest) >= 2 && rest[0] == 0 && rest[1] == 0:
			e.raw = data[:len(data)-len(rest)+2]
			return e, true
		}
		child, ok := parseElement(rest, depth-1, budget)
		if !ok {
			return e, false
		}
		e.children, rest = append(e.children, child), rest[len(child.raw):]
	}
}

// at returns the descendant at a path of indexes.
func (e element) at(path ...int) element {
	for _, i := range path {
		if i >= len(e.children) {
			return element{}
		}
		e = e.children[i]
	}
	return e
}

// octets returns the content of a string, whose pieces it joins.
func (e element) octets() (out []byte) {
	if e.tag&constructed == 0 {
		return e.content
	}
	for _, piece := range e.children {
		out = append(out, piece.octets()...)
	}
	return out
}

// oid returns an object identifier in dotted form, or "".
func (e element) oid() string {
	var id asn1.ObjectIdentifier
	if _, err := asn1.Unmarshal(e.raw, &id); err != nil || len(id) > 20 {
		return ""
	}
	return id.String()
}

// count returns a positive integer, at most math.MaxInt32, or 0.
func (e element) count() int {
	if e.tag != tagInteger || len(e.content) == 0 || e.content[0] >= 0x80 {
		return 0
	}
	var n int64
	for _, digit := range e.content {
		n = min(n<<8|int64(digit), math.MaxInt32)
	}
	return int(n)
}
