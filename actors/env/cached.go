package env

// CachedFile is implemented by files that can be read without waiting for the disk, and so within an actor's turn.
type CachedFile interface {
	// ReadCached fills p from off and returns true if all of it is in the page cache. Otherwise the content of p is
	// undefined, and ReadAt tells what the file has.
	ReadCached(p []byte, off int64) bool
}
