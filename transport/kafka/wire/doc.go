// Package wire holds what the Kafka edge does with bytes: the bound on its receive buffers (actors/buffer), the cutting of a byte
// stream into frames, and the collecting of replies into few writes.
//
// It decides how much a peer may make us allocate (no more than it sent,
// plus one step). It does not know what a frame means.
//
// A frame of the Kafka protocol:
//
//	int32 size      big endian, of what follows; negative or beyond the limit ends the connection before anything is allocated
//	byte[size]      request header and body, or response header and body
//
// # Invariants
//
// Frames of one Cutter never overlap.
package wire
