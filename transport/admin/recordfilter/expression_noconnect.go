//go:build noconnect

package recordfilter

import (
	"context"
	"errors"
)

// Expression is not available with the build tag noconnect, which leaves out CEL.
type Expression struct {
	Outcome
	ReadsKey, ReadsValue bool
}

// Compile returns an error that names the build tag.
func Compile(context.Context, string) (*Expression, error) {
	return nil, errors.New("this binary was built with the tag noconnect, which leaves out CEL")
}

// Match is false.
func (*Expression) Match(*Record) bool { return false }
