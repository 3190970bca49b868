package fuzztest

import (
	"reflect"
	"sync"
	"testing"
)

var kept []byte

func TestWhoBelievesALengthIsOverTheBudget(t *testing.T) {
	var once sync.Once
	pool := sync.Pool{New: func() any { return new([8 << 20]byte) }}
	for name, c := range map[string]struct {
		target func([]byte)
		ok     bool
	}{
		"a struct of every byte": {func(b []byte) { kept = make([]byte, 500*len(b)) }, true},
		"a table made once":      {func([]byte) { once.Do(func() { kept = make([]byte, 8<<20) }) }, true},
		"a length believed":      {func(b []byte) { kept = make([]byte, int(b[0])<<20) }, false},
		"and then wiped out":     {func(b []byte) { kept, b[0] = make([]byte, int(b[0])<<20), 0 }, false},
		"memory of a pool":       {func([]byte) { pool.Put(pool.Get()) }, false},
	} {
		input := append([]byte{8}, make([]byte, 4095)...)
		if took, size, ok := Usual.holds(reflect.ValueOf(c.target), []reflect.Value{reflect.ValueOf(input)}); ok != c.ok || size != 4096 {
			t.Errorf("%s: took %d for %d: within the budget is %v", name, took, size, ok)
		}
	}
}
