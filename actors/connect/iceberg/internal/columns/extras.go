package columns

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// The columns that a table gets when it needs them. They are not in RowShape, so that their values never decide whether
// a record fits.
const (
	// Overflow has the parts of a value that no other column has, as JSON.
	Overflow   = ReservedPrefix + "overflow"
	DecodedKey = ReservedPrefix + "key_decoded"
)

// Partial is the error of a Decoder that also returns a shape and a value, which lack something of the payload.
type Partial struct {
	Overflow string // what they lack
	Cause    error
}

func (p *Partial) Error() string { return p.Cause.Error() }

// WithOverflow is RowShape with the column Overflow, for Evolve. That column is older than the others that it adds.
func WithOverflow(value *Shape) *Shape {
	row := RowShape(value)
	overflow := &Member{Name: Overflow, Shape: Text(), Get: func(any) any { return nil }}
	row.Members = slices.Insert(row.Members, len(recordMembers()), overflow)
	row.Inferred = value == nil || value.Inferred
	return row
}

// KeyRow returns the shape of rows that are only the column DecodedKey.
func KeyRow(key *Shape) *Shape {
	member := &Member{Name: DecodedKey, Shape: key, Get: func(v any) any { return v }}
	return &Shape{Kind: format.Struct, Members: []*Member{member}, Inferred: true}
}

// ProjectColumn is Project for one of the fields. Its rows have only that.
func ProjectColumn(row *Shape, fields []format.Field, file *connect.Schema, at int) Projection {
	return Project(row, fields[at:at+1], &connect.Schema{Type: connect.TypeStruct, Fields: file.Fields[at : at+1]})
}
