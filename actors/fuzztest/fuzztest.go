// Package fuzztest holds fuzz targets to a budget of memory. Go's fuzzer notices a panic and a hang; that twelve bytes made a decoder ask for a
// gigabyte it does not notice, since memory that is never touched costs the test nothing. Every target of the project is run through this package
// (simulations/tidy sees to it).
//
// What is behind a decoder and remembers is given a Script: whole conversations, which an input says how to spoil.
package fuzztest

import (
	"bytes"
	"reflect"
	"runtime"
	"runtime/metrics"
	"testing"
)

// Budget is how many bytes a target may allocate for one input, garbage and its own scaffolding included.
type Budget struct {
	Fixed   uint64 // whatever the input
	PerByte uint64 // for each byte of its slices and strings
}

// Usual is enough for who makes a struct of every byte, and too little for who believes a length.
var Usual = Budget{Fixed: 1 << 20, PerByte: 1 << 10}

// Unpacking is for who reaches the codecs of record batches. Their coders come from pools, and have tables, blocks of 4 MiB or a window of 8 whatever the input.
var Unpacking = Usual.Plus(24 << 20)

// Run is f.Fuzz(target) within the Usual budget.
func Run(f *testing.F, target any) {
	f.Helper()
	Usual.Run(f, target)
}

// Plus is a budget with so many bytes more for every input.
func (b Budget) Plus(fixed uint64) Budget { return Budget{b.Fixed + fixed, b.PerByte} }

// Run is f.Fuzz(target); an input fails if the process allocates more than b while target has it. Target may be called twice for one input. Under the race
// detector there is no budget.
func (b Budget) Run(f *testing.F, target any) {
	f.Helper()
	fn := reflect.ValueOf(target)
	f.Fuzz(reflect.MakeFunc(fn.Type(), func(args []reflect.Value) []reflect.Value {
		if took, size, ok := b.holds(fn, args); !ok && !raced {
			args[0].Interface().(*testing.T).Fatalf("%d bytes of input took %d of memory; the budget is %d and %d for each", size, took, b.Fixed, b.PerByte)
		}
		return nil
	}).Interface())
}

// holds calls fn. Who is over the budget gets a second call: tables that are made once in a process are no cost of an input. Pools are emptied
// before it, or the gigabyte of the first call would be found there.
func (b Budget) holds(fn reflect.Value, args []reflect.Value) (took, size uint64, ok bool) {
	first, size := copied(args)
	limit := b.Fixed + size*b.PerByte
	if took = cost(fn, first); took > limit {
		runtime.GC()
		runtime.GC() // a sync.Pool outlives one
		took = cost(fn, args)
	}
	return took, size, took <= limit
}

// copied are arguments that a target may write to, and how many bytes they have.
func copied(args []reflect.Value) (out []reflect.Value, size uint64) {
	for _, arg := range args {
		switch arg.Kind() {
		case reflect.Slice:
			arg = reflect.ValueOf(bytes.Clone(arg.Bytes()))
			fallthrough
		case reflect.String:
			size += uint64(arg.Len())
		}
		out = append(out, arg)
	}
	return out, size
}

// cost is what a call allocates, in bytes. Small objects are counted a span at a time, which is near enough; runtime.ReadMemStats, which is exact,
// stops the world and takes longer than most targets.
func cost(fn reflect.Value, args []reflect.Value) uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	before := sample[0].Value.Uint64()
	fn.Call(args)
	metrics.Read(sample)
	return sample[0].Value.Uint64() - before
}
