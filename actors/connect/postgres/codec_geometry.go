package postgres

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

var (
	lineSchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.data.geometry.Line", Version: 1, Doc: "Geometry (LINE)", Fields: []connect.Field{
		{Name: "a", Schema: connect.Float64Schema}, {Name: "b", Schema: connect.Float64Schema}, {Name: "c", Schema: connect.Float64Schema},
	}}
	circleSchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.data.geometry.Circle", Version: 1, Doc: "Geometry (CIRCLE)", Fields: []connect.Field{
		{Name: "center", Schema: debezium.PointSchema}, {Name: "radius", Schema: connect.Float64Schema},
	}}
)

// shapes are the types of figures in the plane.
var shapes = map[string]debezium.Codec{
	"point":   debezium.NewCodec(debezium.PointSchema, ofNumbers(2, newPoint), newPoint([]float64{0, 0})),
	"line":    debezium.NewCodec(lineSchema, ofNumbers(3, newLine), newLine([]float64{0, 0, 0})),
	"circle":  debezium.NewCodec(circleSchema, ofNumbers(3, newCircle), newCircle([]float64{0, 0, 0})),
	"lseg":    debezium.NewCodec(debezium.GeometrySchema, geometry("lseg"), nil),
	"box":     debezium.NewCodec(debezium.GeometrySchema, geometry("box"), nil),
	"path":    debezium.NewCodec(debezium.GeometrySchema, geometry("path"), nil),
	"polygon": debezium.NewCodec(debezium.GeometrySchema, geometry("polygon"), nil),
}

func ofNumbers(count int, build func([]float64) any) func(string) (any, error) {
	return func(text string) (any, error) {
		n, err := coordinates(text)
		if err == nil && len(n) != count {
			err = fmt.Errorf("%s has %d numbers instead of %d", text, len(n), count)
		}
		if err != nil {
			return nil, err
		}
		return build(n), nil
	}
}

func newPoint(n []float64) any {
	return &connect.Struct{Schema: debezium.PointSchema, Values: []any{n[0], n[1], wellKnown(wkbPoint, n), nil}}
}
func newLine(n []float64) any {
	return &connect.Struct{Schema: lineSchema, Values: []any{n[0], n[1], n[2]}}
}
func newCircle(n []float64) any {
	return &connect.Struct{Schema: circleSchema, Values: []any{newPoint(n[:2]), n[2]}}
}

// coordinates are the numbers in what the server writes of a figure.
func coordinates(text string) ([]float64, error) {
	parts := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("()[]{}<>,", r) })
	out := make([]float64, len(parts))
	for i, part := range parts {
		var err error
		if out[i], err = strconv.ParseFloat(part, 64); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// geometry has a figure of points in a standard format, and its type beside it, since boxes and polygons look alike there.
func geometry(kind string) func(string) (any, error) {
	return func(text string) (any, error) {
		n, err := coordinates(text)
		if err != nil || len(n) < 2 || kind == "box" && len(n) != 4 {
			return nil, fmt.Errorf("%s is not a valid %s", text, kind)
		}
		shape, extensions := uint32(wkbLine), map[string]any{"type": kind}
		switch kind {
		case "path":
			extensions["closed"] = strconv.FormatBool(text[0] == '(')
			if text[0] == '(' {
				n = append(n, n[:2]...)
			}
		case "polygon":
			shape, n = wkbPolygon, append(n, n[:2]...)
		case "box": // of the upper right corner and the lower left one
			shape, n = wkbPolygon, []float64{n[0], n[1], n[0], n[3], n[2], n[3], n[2], n[1], n[0], n[1]}
		}
		return &connect.Struct{Schema: debezium.GeometrySchema, Values: []any{wellKnown(shape, n), nil, extensions}}, nil
	}
}

// Kinds of figures in the Well-Known Binary format of the Open Geospatial Consortium.
const (
	wkbPoint   = 1
	wkbLine    = 2
	wkbPolygon = 3
)

// wellKnown is that format: 1 for the lowest byte first, the kind, and of all but a point how many points there are, of a polygon for each of its rings.
func wellKnown(kind uint32, n []float64) []byte {
	b := binary.LittleEndian.AppendUint32([]byte{1}, kind)
	if kind == wkbPolygon {
		b = binary.LittleEndian.AppendUint32(b, 1)
	}
	if kind != wkbPoint {
		b = binary.LittleEndian.AppendUint32(b, uint32(len(n)/2))
	}
	for _, f := range n {
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(f))
	}
	return b
}
