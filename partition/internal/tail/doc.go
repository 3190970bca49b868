// Package tail holds the newest bytes of segment files in memory, within one budget per node.
//
// A Buffer mirrors the end of one file. A replica appends to it, an I/O thread writes it to the file, and readers on
// any goroutine copy from it:
//
//	file position   0            start            written            end
//	                | only on disk |     cached     |    unwritten    |
//
// The bytes lie in chunks that begin at block boundaries of both the file and the memory, as direct I/O requires.
// A chunk with unwritten bytes is dirty, and counts against the share of its log directory (Account). The others are a
// cache, from which the Pool evicts the oldest when it needs memory.
//
// The package does no I/O and never waits. An append always succeeds, so callers ask Account.Admits first.
package tail
