package env

import (
	"errors"
	"time"
)

// ErrArchived is wrapped by the error of a read of an object that is in an offline storage class, such as Glacier.
var ErrArchived = errors.New("the object is archived")

// ObjectStore is a bucket of immutable objects, such as S3. Keys are slash-separated and relative to its prefix.
//
// No method blocks. Each calls done exactly once, later and from outside any actor, so done may only send messages.
// Errors wrap fs.ErrNotExist for a missing object, fs.ErrExist for a taken key and fs.ErrPermission for a denied
// request. After any other error, a write may have taken effect or may still do so. Reads and listings see every
// completed write.
type ObjectStore interface {
	// Create stores an object if its key is free. Success means that the store has verified a checksum of the data and
	// holds it durably. fs.ErrExist can also be the result of a retry whose first attempt succeeded. The caller leaves
	// data unchanged until done is called.
	Create(key string, data []byte, done func(error))
	// Read returns a whole object, or an error if it is larger than limit bytes.
	Read(key string, limit int64, done func([]byte, error))
	// ReadAt fills into from an offset of an object. The error wraps io.ErrUnexpectedEOF if the object is too short.
	ReadAt(key string, offset int64, into []byte, done func(error))
	// List returns the first objects whose keys begin with prefix and are greater than after, in byte order. Fewer than
	// limit means that there are no more.
	List(prefix, after string, limit int, done func([]Object, error))
	// Delete removes objects. A missing object is no error. After an error, any of them may remain.
	Delete(keys []string, done func(error))
}

// Object describes an object in a listing.
type Object struct {
	Key      string
	Size     int64 // bytes
	Modified time.Time
	// Archived says that its storage class is offline. A read fails unless the store has a temporary copy.
	Archived bool
}
